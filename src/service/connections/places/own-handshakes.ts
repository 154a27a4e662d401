import { byteString } from '../../../base/bytes/bytes.ts';
import type { Extra } from './places.ts';

const PING = '*1\r\n$4\r\nPING\r\n';
const GATEWAY = '$7\r\nGATEWAY\r\n$5\r\n';

/** How DKVS's own connections begin. */
const BEGINNINGS: readonly (readonly [string, Extra])[] = [
  [`*5\r\n${GATEWAY}TRUNK`, 'gateway'],
  [`*7\r\n${GATEWAY}PROBE`, 'gateway'],
  [`${PING}*3\r\n$4\r\nAUTH`, 'library'],
  ['*6\r\n$6\r\nCLIENT\r\n$4\r\nCAPA\r\n$8\r\nredirect\r\n$7\r\ndetails', 'library'],
];

/** The extra places that a connection may take; null if it isn't one of DKVS's own. */
export const extraFor = (firstBytes: string): Extra | null =>
  BEGINNINGS.find(([text]) => firstBytes.startsWith(text))?.[1] ?? null;

const BEGINNING_BYTES_MAX = Math.max(...BEGINNINGS.map(([text]) => text.length));

export const beginsAsLibrary = (bytes: Uint8Array): boolean =>
  extraFor(byteString(bytes.subarray(0, BEGINNING_BYTES_MAX))) === 'library';

/** Whether more bytes are needed to tell. A whole PING doesn't count, because clients wait for its
 *  reply. */
export const mayBecomeOwn = (firstBytes: string): boolean =>
  firstBytes !== PING &&
  BEGINNINGS.some(([text]) => text.length > firstBytes.length && text.startsWith(firstBytes));
