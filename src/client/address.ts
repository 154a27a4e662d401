import type { Address } from '../platform/network.ts';

export { formatAddress } from '../platform/network.ts';
export type { Address };

const PORT = /^\d{1,5}$/;
/**
 * Matches a complete IPv6 address, but not one whose last group was taken for a port, such as
 * `2001:db8:`.
 */
const IPV6 = /^(?=.*::|([^:]*:){7}|([^:]*:){6}[^:]*\.)[\da-f:.]*([\da-f.]|::)(%[\w.-]+)?$/i;

/**
 * Parses `host:port`. An IPv6 host may be in brackets, as people write it, `[::1]:7001`, or
 * without, as in MOVED and REDIRECT, `::1:7001`. The port follows the last colon.
 * @returns null if the text has another form or the port is not in 1..65535
 */
export function parseAddress(text: string): Address | null {
  const colon = text.lastIndexOf(':');
  if (colon <= 0) return null;
  const portText = text.slice(colon + 1);
  const port = Number(portText);
  if (!PORT.test(portText) || port < 1 || port > 65_535) return null;
  const host = text.slice(0, colon);
  if (host.startsWith('[') && host.endsWith(']') && host.length > 2) {
    return { host: host.slice(1, -1), port };
  }
  return /^[^\s:@,/[\]]+$/.test(host) || IPV6.test(host) ? { host, port } : null;
}

/** True for addresses that only this machine can reach. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);
}
