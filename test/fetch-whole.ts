export interface WholeResponse extends Pick<Response, 'ok' | 'status' | 'headers' | 'url'> {
  readonly text: string;
}

/** `fetch`, but it reads the whole body. An unread body would keep its socket open after the test. */
export async function fetchWhole(address: string, request?: RequestInit): Promise<WholeResponse> {
  // biome-ignore lint/style/noRestrictedGlobals: the body is read below.
  const response = await fetch(address, request);
  const { ok, status, headers, url } = response;
  return { ok, status, headers, url, text: await response.text() };
}

/** For a `catch` while a server may be down: null if no response came. A truncated body stays an error. */
export function unanswered(error: Error): null {
  if (error.message !== 'fetch failed') throw error;
  return null;
}
