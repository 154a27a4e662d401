import { present } from '../../base/assert.ts';
import { byteString, bytesOf, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { BlockingRequest } from '../../client/requests/blocking.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import { findCommand } from '../../protocol/commands/command-table.ts';
import { NOT_RUN } from '../../protocol/errors.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import { encodeRequest, type RequestWords } from '../../protocol/resp/request-writer.ts';
import { ask, Batch } from '../batches/batch.ts';
import { Step } from '../batches/step.ts';
import type { Receiver } from '../batches/steps.ts';
import {
  decode,
  isError,
  isInteger,
  isNull,
  NULL_ARRAY,
  type RawReply,
  stringsIn,
  textOf,
} from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import type { Task } from '../tasks.ts';
import { type Command, nameIn, ownCommand } from './command.ts';

const DOLLAR = 0x24;

/** Serves a command that waits for a key. @returns null if the connection must end without a reply */
export function* block(connection: Connection, lent: Command): Task<RawReply | null> {
  // The wait may be long, and the command shares its memory with those of other clients.
  const args = lent.args.map((arg) => arg.slice());
  const command = { ...lent, args, bytes: lent.bytes.slice() };
  const reply = yield* command.name === 'xread'
    ? readStreams(connection, command, args)
    : pop(connection, command);
  if (reply !== null && isNull(reply)) dropRestIfLeft(connection);
  return reply;
}

/** Serves WAIT. */
export function* awaitReplicas(connection: Connection, command: Command): Task<RawReply | null> {
  const reply = yield* ask(connection, new Step(command, 'local'), 'blocked');
  const wanted = Number(byteString(command.args[1] ?? EMPTY_BYTES));
  if (reply !== null && isInteger(reply) && Number(textOf(reply)) < wanted)
    dropRestIfLeft(connection);
  return reply;
}

/** The end of a client's input cuts its wait short. The commands after the blocked one must not run then,
 *  because they may rely on what it was waiting for. */
function dropRestIfLeft({ hasInputEnded, input }: Connection): void {
  if (hasInputEnded) input.clear();
}

function* readStreams(
  connection: Connection,
  command: Command,
  args: Uint8Array[],
): Task<RawReply | null> {
  const refusal = yield* replaceLastIds(connection, command, args);
  return refusal ?? (yield* wait(connection, command, wordsOf(connection, command)));
}

/** A function that returns the command with the rest of its timeout. */
function wordsOf({ context }: Connection, { args, name }: Command): () => RequestWords {
  const request = BlockingRequest.of(name, args, context.clock);
  return () => request?.words() ?? args;
}

/** Waits at a node. Each attempt encodes the words again, so that a move doesn't restart the timeout. */
function wait(
  connection: Connection,
  command: Command,
  words: () => RequestWords,
): Task<RawReply | null> {
  const waiting: Command = {
    ...command,
    get bytes() {
      return encodeRequest(words());
    },
  };
  return ask(connection, new Step(waiting, 'read'), 'blocked');
}

/**
 * A pop alternates between an attempt, which is an ordinary write, and a wait that takes nothing. So a
 * node takes no element for a gateway that is dead or cut off. The node keeps the client's position among
 * the waiting clients throughout (service/waiting/tickets.ts).
 */
function* pop(connection: Connection, command: Command): Task<RawReply | null> {
  const words = wordsOf(connection, command);
  const timedOut = NULL_ARRAY[connection.setup.state.protocol];
  for (;;) {
    const reply = yield* ask(connection, new Step(command, 'write'));
    if (reply === null || !isNull(reply)) return reply;
    if (connection.hasInputEnded) return timedOut;
    const woken = yield* wait(connection, command, () => ['ONCE', 'WAIT', ...words()]);
    if (woken === null || !isInteger(woken)) return woken;
    // No element is taken for a client that may be gone.
    if (textOf(woken) === '0' || connection.hasInputEnded) return timedOut;
  }
}

/**
 * Replaces each `$` of XREAD by its stream's last id, so that it means the same at the next node.
 * @returns an error if the cluster couldn't tell the ids, or has rejected the first question in place of
 *   the client's command. XREAD itself will report any other error.
 */
function* replaceLastIds(
  connection: Connection,
  { isTyped }: Command,
  args: Uint8Array[],
): Task<RawReply | null> {
  const keys = keyPlaces(present(findCommand(nameIn(args)), 'XREAD').keys, args);
  const isLastId = (id: Uint8Array | undefined) => id?.length === 1 && id[0] === DOLLAR;
  const asked = keys.filter((at) => isLastId(args[at + keys.length]));
  if (asked.length === 0) return null;
  const steps = asked.map((at) =>
    new Step(
      { ...ownCommand('read', ['XREAD', 'STREAMS', present(args[at], 'a key'), '+']), isTyped },
      'read',
      // The statistics count the client's own XREAD.
    ).noteCopy(Copy.Failed),
  );
  let answered = 0;
  let failure: RawReply | null = null;
  let rejection: RawReply | null = null;
  const replace: Receiver = (_command, reply) => {
    const at = present(asked[answered++], 'a key') + keys.length;
    if (!isError(reply)) args[at] = bytesOf(stringsIn(decode(reply))[1] ?? '0-0');
    else if (textOf(reply).startsWith(NOT_RUN)) rejection = reply;
    else failure = reply;
  };
  const batch = new Batch(connection, steps, replace, 'plain');
  yield* batch.run();
  return rejection ?? (batch.wasRefused ? failure : null);
}
