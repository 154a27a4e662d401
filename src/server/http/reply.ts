import type { IncomingMessage, ServerResponse } from 'node:http';
import { CONTENT_SECURITY_POLICY } from '../../page/delivery.ts';
import { httpLimits } from './limits.ts';

/** The headers of every response. */
const HEADERS = {
  'Content-Security-Policy': CONTENT_SECURITY_POLICY,
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cache-Control': 'no-store',
} as const;

export type Handler = (request: IncomingMessage, response: ServerResponse) => Promise<void> | void;

export interface Route {
  readonly method: 'GET' | 'POST';
  /** Marks a health check. Any client may request it, under any host name, because the reply isn't
   *  sensitive. */
  readonly isHealth?: boolean;
  readonly handle: Handler;
}

/** A request that ends with an error. The text is for the visitor. */
export class HttpError extends Error {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

/** The path of a request, also if it has an absolute URL, as proxies send it. */
export const pathOf = ({ url = '' }: IncomingMessage): string =>
  url.replace(/^https?:\/\/[^/?]*/i, '').replace(/\?.*$/s, '') || '/';

/** Aborts when the response ends, or the browser no longer waits for it. */
export function untilClosed(response: ServerResponse): AbortSignal {
  const controller = new AbortController();
  if (response.closed) controller.abort();
  else response.once('close', () => controller.abort());
  return controller.signal;
}

export function setCommonHeaders(response: ServerResponse): void {
  for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
}

export function send(
  response: ServerResponse,
  type: string,
  body: string | Uint8Array,
  status = 200,
): void {
  const bytes = Buffer.from(body as string);
  response.writeHead(status, { 'Content-Type': type, 'Content-Length': bytes.length });
  response.end(bytes);
}

export const sendText = (response: ServerResponse, text: string, status = 200): void =>
  send(response, 'text/plain; charset=utf-8', `${text}\n`, status);

export const sendJson = (response: ServerResponse, value: unknown): void =>
  send(response, 'application/json', JSON.stringify(value));

/**
 * Reads the body of a request.
 * @throws HttpError if the body is too long
 */
export async function bodyOf(
  request: IncomingMessage,
  bytesMax: number = httpLimits.bodyBytesMax,
): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > bytesMax) {
      const message = `The body may have at most ${bytesMax} bytes.`;
      throw new HttpError(413, message, { Connection: 'close' });
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
