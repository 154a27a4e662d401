import { error } from '../../base/replies/reply.ts';
import {
  asLoading,
  errorCode,
  NO_ROOM_CODES,
  reasonIn,
  transactionRefused,
  tryAgain,
  unknownOutcome,
} from '../../protocol/errors.ts';
import {
  codeOf,
  errorReply,
  isError,
  isNull,
  lengthOf,
  NULL_ARRAY,
  OK,
  QUEUED,
  type RawReply,
  textOf,
  unmarked,
} from '../cluster/replies.ts';
import { type Command, resultsOf } from '../commands/command.ts';
import type { Setup } from '../connections/setup.ts';
import type { Step } from './step.ts';

// The errors that the gateway itself gives. Closing the connection instead would make many clients repeat
// the command.

export const LOST_REPLY: RawReply = errorReply(
  error('ERR the command was applied, but its reply was too long to keep through a failover'),
);
const LOST_RESULTS: RawReply = errorReply(
  error('ERR the command was applied, but a part of its reply was lost in a failover'),
);
export const LOST_OUTCOME: RawReply = errorReply(
  unknownOutcome('the gateway has lost track of the command'),
);
export const ABANDONED: RawReply = errorReply(
  tryAgain('the connection was closed while this node could not serve it'),
);

const NO_FORWARDING =
  "the gateway doesn't reach the leader, and a follower can't forward this (users need a peer secret)";

/** Makes up the replies to a step's earlier commands, given the reply to its last command. */
export function repliesEndingIn({ before, command }: Step, last: RawReply): readonly RawReply[] {
  const isTransaction = command.kind === 'exec';
  return [...before.map((_, at) => (!isTransaction ? last : at === 0 ? OK : QUEUED)), last];
}

/** The reply to a command whose session has stored this outcome. For EXEC, that is the reply of
 *  TRANSACTION, which lacks the results of PING and of other commands that aren't replicated. */
export function replyFrom({ before, command }: Step, outcome: RawReply, setup: Setup): RawReply {
  if (command.kind !== 'exec') return outcome;
  const reply = unmarked(outcome);
  if (isNull(reply)) return NULL_ARRAY[setup.state.protocol];
  const length = lengthOf(reply);
  if (length !== null && length < setup.queuedResults + resultsOf(before)) return LOST_RESULTS;
  const lacksRoom = isError(reply) && NO_ROOM_CODES.has(errorCode(textOf(reply)));
  return lacksRoom ? errorReply(transactionRefused(error(textOf(reply)))) : outcome;
}

/** The error for a command that wasn't applied, as a node with `--follower standalone` would send it. */
export function refusalFor({ isTyped }: Command, reply: RawReply): RawReply {
  const isPlain = ['CLUSTERDOWN', 'TRYAGAIN', 'NOTAPPLIED'].includes(codeOf(reply));
  const isRedirect = ['MOVED', 'REDIRECT'].includes(codeOf(reply));
  const reason = isRedirect ? NO_FORWARDING : reasonIn(textOf(reply));
  const refusal = isPlain ? error(textOf(reply)) : tryAgain(reason);
  return errorReply(isTyped ? refusal : asLoading(refusal));
}
