import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';
import { TOKEN_HEADER } from '../../page/delivery.ts';
import { HttpError } from './reply.ts';

/**
 * Refuses a request for an unknown host name, to prevent DNS rebinding. In that attack, another site
 * makes its own name point to this server, and then reads the replies in the visitor's browser.
 * @throws HttpError
 */
export function checkHost(request: IncomingMessage, names: readonly string[]): void {
  const host = hostOf(request.headers.host ?? '');
  const isKnown = isIP(host) !== 0 || host === 'localhost' || names.includes(host);
  if (isKnown) return;
  throw new HttpError(421, 'This server has another name. Use its IP address.');
}

/**
 * Requires a valid client certificate, which Node has already verified. Without `--tls-client-auth`, no
 * client is asked for one.
 * @throws HttpError
 */
export function checkCertificate({ socket }: IncomingMessage): void {
  if (socket instanceof TLSSocket && socket.authorized) return;
  throw new HttpError(403, 'You need a certificate from an authority that this node trusts.');
}

/**
 * Allows an action only from this server's own page, opened by the link with the token that `dkvs`
 * printed.
 * @throws HttpError
 */
export function checkAction(request: IncomingMessage, scheme: string, token: string): void {
  const { host, origin } = request.headers;
  if (origin !== `${scheme}://${host}`) {
    throw new HttpError(403, 'Only the page of this server may do this.');
  }
  if (!hasToken(request, token)) {
    throw new HttpError(
      403,
      'The token is missing or wrong. Open the link that `dkvs` has printed.',
    );
  }
}

/**
 * Refuses a request that a page of another site has caused, because the browser adds the visitor's login
 * to it. Such a page can't set the token's header, not even an empty one, since this server allows no
 * CORS. Unlike a comparison of `Origin` and `Host`, this also works behind a proxy.
 * @throws HttpError
 */
export function checkOwnPage({ headers }: IncomingMessage): void {
  const isOwn = (headers['sec-fetch-site'] ?? 'same-origin') === 'same-origin';
  if (isOwn && headers[TOKEN_HEADER] !== undefined) return;
  throw new HttpError(403, 'Only the page of this server may do this.');
}

/** Whether the request has the token from the link that `dkvs` printed. */
export function hasToken(request: IncomingMessage, token: string): boolean {
  const given = request.headers[TOKEN_HEADER];
  return typeof given === 'string' && isSame(given, token);
}

/** The host name in `name:port`, in lower case; an IPv6 address without brackets. */
function hostOf(text: string): string {
  const [, bracketed, plain] = /^(?:\[([^\]]*)\]|([^:]*))(?::\d{1,5})?$/.exec(text) ?? [];
  return (bracketed ?? plain ?? '').toLowerCase().replace(/\.$/, '');
}

function isSame(a: string, b: string): boolean {
  const [first, second] = [Buffer.from(a), Buffer.from(b)];
  return first.length === second.length && timingSafeEqual(first, second);
}
