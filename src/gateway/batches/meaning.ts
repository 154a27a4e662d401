import { isAboutCluster } from '../../protocol/error-kinds.ts';
import { NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import {
  codeOf,
  decode,
  isError,
  isTemporary,
  lengthOf,
  type RawReply,
  unmarked,
} from '../cluster/replies.ts';
import type { Step } from './step.ts';

/** The meaning of the replies to one *copy* of a step. Each retry sends a new copy. */
export type Meaning =
  /** The command has run, as this copy or an earlier one. An error of the command itself is a result. */
  | 'result'
  /** The command has run, but its session hasn't stored the result. */
  | 'lostResult'
  /** This copy is invalid or forbidden. An earlier copy may still have been applied. */
  | 'rejected'
  /** This copy hasn't run, but a later one may. */
  | 'temporary'
  | 'unknown'
  /** No copy with this number has run, or ever will. */
  | 'cancelled'
  /** The cluster has forgotten the session, and with it the outcome of earlier copies. */
  | 'noSession';

/** The errors that only a numbered command can get. */
const OF_SESSIONS: ReadonlyMap<string, Meaning> = new Map([
  ['UNKNOWN', 'unknown'],
  ['ONCEFULL', 'temporary'],
  ['CANCELLED', 'cancelled'],
  ['NOSESSION', 'noSession'],
  ['REPLYTOOLONG', 'lostResult'],
]);

/** The error codes after which a numbered command may have run. A result has the empty code. */
const MAY_HAVE_RUN: ReadonlySet<string> = new Set(['', 'UNKNOWN', 'REPLYTOOLONG', 'EXECABORT']);

/** The codes of errors that depend only on the command, its user and the settings. */
const INVALID: ReadonlySet<string> = new Set(['ERR', 'NOPERM']);

/** @param last the last of the replies */
export function meaningOf(step: Step, replies: readonly RawReply[], last: RawReply): Meaning {
  if (!replies.some(isError)) return 'result';
  const code = codeOf(last);
  const ofSession = step.sequence === 0 ? undefined : OF_SESSIONS.get(code);
  if (ofSession !== undefined) return ofSession;
  if (code === 'UNKNOWN' && step.effect === 'unrepeatable') return 'unknown';
  if (replies.some((reply) => isTemporary(codeOf(reply)))) return 'temporary';
  return code === '' ? 'result' : 'rejected';
}

/** Whether this reply is a temporary error, so that a retry may succeed. */
export const mayPass = (reply: RawReply): boolean =>
  isTemporary(codeOf(reply)) || codeOf(reply) === 'ONCEFULL';

/** Whether the copy that got this reply may have changed something. */
export function mayHaveRun({ effect, sequence }: Step, last: RawReply): boolean {
  if (effect === 'unrepeatable') return !NOT_APPLIED_CODES.has(codeOf(last));
  return sequence !== 0 && MAY_HAVE_RUN.has(codeOf(last));
}

/** Whether these replies reject a step whatever the data is, so that it needn't be sent again. */
export function isInvalid(replies: readonly RawReply[], last: RawReply): boolean {
  const cause = codeOf(last) === 'EXECABORT' ? replies.find(isError) : last;
  return cause !== undefined && INVALID.has(codeOf(cause));
}

/** What a node has counted of the copy that got these replies. */
export function copyWith(replies: readonly RawReply[], last: RawReply): Copy {
  if (isAboutCluster(codeOf(last))) return Copy.Sent;
  const results = lengthOf(last) !== null && replies.length > 1 ? decode(last) : null;
  const hasFailed = results?.kind === 'array' && results.items.some(({ kind }) => kind === 'error');
  return hasFailed || replies.some((reply) => isError(unmarked(reply))) ? Copy.Failed : Copy.Ran;
}
