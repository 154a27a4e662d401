import { byteString } from '../base/bytes/bytes.ts';
import { OLDEST_LIVE_VERSION } from '../base/log/feature-level.ts';
import type { Address } from '../platform/network.ts';

/*
 * What a gateway says about itself and its clients, as further arguments of two requests (gateway.ts):
 *
 *     PROBE id host listen version clients
 *     ATTACH cluster id kind host port          the address of the program
 *
 * Neither request needs a login, so a node accepts only short words that need no quoting in INFO,
 * CLIENT LIST, metrics or a terminal. It ignores all others, and answers as usual.
 */

export interface GatewayIdentity {
  /** Random hexadecimal digits, new at each start. */
  readonly id: string;
  /** The name of the gateway's machine. */
  readonly host: string;
  /** Where programs connect: an address or a path. */
  readonly listen: string;
  readonly version: string;
}

export interface Introduction extends GatewayIdentity {
  readonly clients: number;
}

const WORD_BYTES_MAX = 108;
const UNSAFE = /[^\w.:/[\]%+-]/g;

const safeWord = (text: string): string =>
  text.slice(0, WORD_BYTES_MAX).replaceAll(UNSAFE, '_') || '_';

/** @returns null unless the argument is a safe word */
function wordIn(arg: Uint8Array | undefined): string | null {
  if (arg === undefined || arg.length > WORD_BYTES_MAX) return null;
  const text = byteString(arg);
  return text === safeWord(text) ? text : null;
}

const countIn = (word: string | null | undefined): number | null =>
  /^\d{1,9}$/.test(word ?? '') ? Number(word) : null;

export const introductionWords = (
  { id, host, listen, version }: GatewayIdentity,
  clients: number,
): readonly string[] => [id, host, listen, version, `${clients}`].map(safeWord);

/** A later build may add arguments. @returns null if these are missing or wrong */
export function parseIntroduction(args: readonly Uint8Array[]): Introduction | null {
  const [id, host, listen, version, count] = args.slice(0, 5).map(wordIn);
  const clients = countIn(count);
  return id && /^[\da-f]+$/.test(id) && host && listen && version && clients !== null
    ? { id, host, listen, version, clients }
    : null;
}

function rankOf(version: string): number {
  const [major = 0, minor = 0] = version.split('.', 2).map(Number);
  return 1000 * major + minor;
}

export const isTooOld = ({ version }: GatewayIdentity): boolean =>
  rankOf(version) < rankOf(OLDEST_LIVE_VERSION);

/** The host of a program at a Unix socket, which has no address. */
export const UNIX_HOST = 'unix';

export const programWords = ({ host, port }: Address): readonly string[] => [
  safeWord(host || UNIX_HOST),
  `${port}`,
];

/** @returns null if the arguments are missing or wrong */
export function parseProgram(args: readonly Uint8Array[]): Address | null {
  const [host, digits] = args.slice(0, 2).map(wordIn);
  const port = countIn(digits);
  return host && port !== null && port <= 0xffff ? { host, port } : null;
}
