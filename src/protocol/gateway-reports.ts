import { byteString } from '../base/bytes/bytes.ts';
import { parseDigits } from '../base/numbers/digits.ts';
import type { Address } from '../platform/network.ts';
import { plainCodeOf } from './error-kinds.ts';
import { parseProgram, programWords } from './gateway-introduction.ts';

/*
 * What a gateway tells a node, so that the node's statistics show what programs send and get. These are
 * requests of the command GATEWAY (gateway.ts), for nodes that report `takesReports`:
 *
 *     AGAIN copies [count]           one `Copy` for each of the next requests on this link; the first
 *                                    one holds for `count` requests
 *     ANSWERED ageMs (user profile host port command code count)…      see `OwnAnswers`
 *     BUFFERS (id input output)…     the clients of this trunk for which the gateway holds many bytes
 */

/** What earlier copies of a request have done. A node counts each of these things only once. */
export const Copy = {
  First: '0',
  /** An earlier copy was sent. */
  Sent: '1',
  /** An earlier copy has run. */
  Ran: '2',
  /** An earlier copy has returned an error. */
  Failed: '3',
} as const;
export type Copy = (typeof Copy)[keyof typeof Copy];

/** Further requests count as first copies. */
export const COPIES_MAX = 16_384;

/** Commands of one program that no node has seen, or errors that the gateway has made for it. */
export interface OwnAnswers {
  readonly user: string;
  /** See `ConnectionState`. */
  readonly profile: string;
  readonly program: Address;
  /** As in the table of commands; empty if it isn't there. */
  readonly command: string;
  /** Empty if the row counts commands. */
  readonly code: string;
  count: number;
}

export const ANSWER_ROWS_MAX = 64;
const ANSWER_WORDS = 7;
const WORD_BYTES_MAX = 1024;

export const answerWords = (row: OwnAnswers): readonly string[] => [
  row.user,
  row.profile,
  ...programWords(row.program),
  row.command,
  row.code,
  `${row.count}`,
];

/** Leaves out malformed rows. */
export function parseAnswers(args: readonly Uint8Array[]): readonly OwnAnswers[] {
  return rowsIn(args, ANSWER_WORDS, ANSWER_ROWS_MAX).flatMap((words) => {
    const [user = '', profile = '', , , command = '', code = ''] = words.map((word) =>
      byteString(word.subarray(0, WORD_BYTES_MAX)),
    );
    const program = parseProgram(words.slice(2));
    const count = parseDigits(words[6]!);
    const isValid = /^[a-z_|-]{0,40}$/.test(command) && (code === '' || code === plainCodeOf(code));
    return isValid && program && count ? { user, profile, program, command, code, count } : [];
  });
}

/** The bytes that a gateway holds for one client. */
export interface Buffers {
  readonly inputBytes: number;
  readonly outputBytes: number;
}

export const BUFFER_ROWS_MAX = 256;

/** @returns the buffers by the ids of their clients */
export function parseBuffers(args: readonly Uint8Array[]): ReadonlyMap<number, Buffers> {
  const rows = rowsIn(args, 3, BUFFER_ROWS_MAX).map((words) => {
    const [id = 0, inputBytes = 0, outputBytes = 0] = words.map((word) => parseDigits(word) ?? 0);
    return [id, { inputBytes, outputBytes }] as const;
  });
  return new Map(rows);
}

const rowsIn = (args: readonly Uint8Array[], width: number, rowsMax: number): Uint8Array[][] =>
  Array.from({ length: Math.min(rowsMax, Math.floor(args.length / width)) }, (_, row) =>
    args.slice(row * width, (row + 1) * width),
  );
