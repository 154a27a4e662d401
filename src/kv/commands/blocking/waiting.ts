import { type ErrorReply, error } from '../../../base/replies/reply.ts';
import type { ValueType } from '../../collections/value-type.ts';
import type { Parse } from '../definition.ts';
import { parseScore } from '../sorted-sets/scores.ts';

/*
 * The log holds only the non-blocking form of a blocking command. If that finds nothing, the client's
 * node waits until a key changes, and retries (service/waiting/). This file describes what each command
 * waits for.
 */

/** What a blocking command waits for. In a transaction or a script it doesn't wait. */
export interface Waiting {
  /** The command finds something as soon as one of its keys has an element of this type. */
  readonly type: ValueType;
  /** How many of the command's keys it waits for, from the first one on. */
  readonly keysMax: number;
  /** How long the command waits, in ms; Infinity: for ever; null: not at all. The result means nothing if
   *  the arguments are invalid. */
  timeoutMs(args: readonly Uint8Array[]): number | null;
}

const notATimeout = error('ERR timeout is not a float or out of range');
const tooLongTimeout = error('ERR timeout is out of range');
const negativeTimeout = error('ERR timeout is negative');

/** Parses a timeout in seconds, where 0 means for ever. @returns ms */
function parseTimeout(text: Uint8Array): number | ErrorReply {
  const seconds = parseScore(text);
  if (seconds === null) return notATimeout;
  const ms = Math.ceil(seconds * 1000);
  if (ms >= 2 ** 63) return tooLongTimeout;
  if (ms < 0) return negativeTimeout;
  return ms === 0 ? Number.POSITIVE_INFINITY : ms;
}

/** Where a command has its timeout: first, or last. */
type TimeoutPlace = 1 | -1;

/** Creates the parser of a blocking command. @param parse parses the arguments without the timeout */
export const parseBlocking =
  <C extends object>(parse: Parse<C>, place: TimeoutPlace): Parse<C> =>
  (args, limits) => {
    const command = parse(args.toSpliced(place, 1), limits);
    const timeout = parseTimeout(args.at(place)!);
    const isWrong = 'kind' in command && command.kind === 'error';
    return isWrong || typeof timeout === 'number' ? command : timeout;
  };

export const waitingFor = (
  type: ValueType,
  place: TimeoutPlace,
  keysMax = Number.POSITIVE_INFINITY,
): Waiting => ({
  type,
  keysMax,
  timeoutMs: (args) => parseTimeout(args.at(place)!) as number,
});
