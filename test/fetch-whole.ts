/** `fetch`, but it reads the whole body first. An unread body would keep its socket open after the test. */
export async function fetchWhole(url: string, request?: RequestInit): Promise<Response> {
  // biome-ignore lint/style/noRestrictedGlobals: the one use in the tests.
  const response = await fetch(url, request);
  await response.clone().arrayBuffer();
  return response;
}
