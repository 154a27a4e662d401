import { present } from '../../base/assert.ts';
import { EARLY, SUBSCRIBING } from '../../protocol/deliveries.ts';
import { encodeRequests } from '../../protocol/resp/request-writer.ts';
import { ask } from '../batches/batch.ts';
import { refusalFor } from '../batches/refusals.ts';
import { Step } from '../batches/step.ts';
import { isError, type RawReply } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { nap } from '../connections/links.ts';
import { Subscriptions } from '../connections/subscriptions.ts';
import type { Task } from '../tasks.ts';
import { type Command, ownCommand } from './command.ts';
import { answer } from './replying.ts';

const STATE = ownCommand('local', ['GATEWAY', 'STATE']);
/** Waits until the link has got the messages of all committed entries. */
export const AWAIT_MESSAGES: Command = ownCommand('local', ['GATEWAY', 'STATE', SUBSCRIBING]);
/** The same, but a leader asks its majority while the subscriptions already count. */
const BEGIN_CHANGE = ownCommand('local', ['GATEWAY', 'STATE', SUBSCRIBING, EARLY]);

/**
 * Runs commands that change subscriptions, or any commands of a subscriber with RESP2. These have any
 * number of replies, so they are sent between two commands with one reply each. The client gets all that
 * arrives between those two replies, or else the whole step is repeated on a new link.
 */
export function* subscribe(connection: Connection, commands: readonly Command[]): Task {
  const { tracker, counts } = connection.context;
  const subscriptions = subscriptionsOf(connection);
  const isChange = present(commands[0], 'a command').kind === 'subscription';
  // Redis never refuses a change of subscriptions, so after an error, libraries crash or forget their
  // subscriptions. A change therefore waits for a majority. Only a new subscriber gets an error, and only
  // if no node answers at all.
  const mustWait = () =>
    isChange &&
    connection.state === 'open' &&
    (tracker.destination !== null || !subscriptions.isEmpty);
  let refusal: RawReply | null;
  do {
    while (tracker.isRefusing && mustWait()) yield* nap(connection);
    refusal = yield* enclosed(connection, isChange ? BEGIN_CHANGE : STATE, commands);
  } while (refusal !== null && mustWait());
  if (refusal === null) counts.commands += commands.length;
  else for (const command of commands) answer(connection, command, refusalFor(command, refusal));
  if (refusal !== null && isChange) connection.finish();
  if (subscriptions.isEmpty) forgetSubscriptions(connection);
}

/** @returns the error if the cluster couldn't serve the commands; otherwise null */
function* enclosed(
  connection: Connection,
  first: Command,
  commands: readonly Command[],
): Task<RawReply | null> {
  const subscriptions = subscriptionsOf(connection);
  const bytes = encodeRequests([...commands, STATE].map((command) => command.bytes));
  // With `isTyped`, a refusal keeps its error code instead of becoming LOADING.
  const step = new Step({ ...STATE, bytes, isTyped: true }, 'local', [first]);
  subscriptions.isAsking = true;
  const last = yield* ask(connection, step);
  subscriptions.isAsking = false;
  return last !== null && isError(last) ? last : null;
}

export function subscriptionsOf(connection: Connection): Subscriptions {
  const { context, deliver, link } = connection;
  if (connection.subscriptions !== null) return connection.subscriptions;
  connection.subscriptions = new Subscriptions(context.pinned, deliver);
  if (link !== null) connection.subscriptions.listenTo(link);
  return connection.subscriptions;
}

export function forgetSubscriptions(connection: Connection): void {
  connection.subscriptions?.stopListening();
  connection.subscriptions = null;
}
