import { present } from '../../base/assert.ts';
import { SUBSCRIBING } from '../../protocol/deliveries.ts';
import { encodeRequests } from '../../protocol/resp/request-writer.ts';
import { ask } from '../batches/batch.ts';
import { refusalFor } from '../batches/refusals.ts';
import { Step } from '../batches/step.ts';
import { isError } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { Subscriptions } from '../connections/subscriptions.ts';
import type { Task } from '../tasks.ts';
import { type Command, ownCommand } from './command.ts';
import { answer } from './replying.ts';

const STATE = ownCommand('local', ['GATEWAY', 'STATE']);
/** Waits until the link has got the messages of all committed entries. */
export const AWAIT_MESSAGES: Command = ownCommand('local', ['GATEWAY', 'STATE', SUBSCRIBING]);

/**
 * Runs commands that change subscriptions, or any commands of a subscriber with RESP2. These have any
 * number of replies, so they are sent between two commands with one reply each. The client gets all that
 * arrives between those two replies, or else the whole step is repeated on a new link.
 */
export function* subscribe(connection: Connection, commands: readonly Command[]): Task {
  const subscriptions = subscriptionsOf(connection);
  const first = present(commands[0], 'a command').kind === 'subscription' ? AWAIT_MESSAGES : STATE;
  const bytes = encodeRequests([...commands, STATE].map((command) => command.bytes));
  subscriptions.isAsking = true;
  // As a typed command, the step gets a refusal with its code.
  const step = new Step({ ...STATE, bytes, isTyped: true }, 'local', [first]);
  const last = yield* ask(connection, step);
  subscriptions.isAsking = false;
  if (last !== null && isError(last))
    for (const command of commands) answer(connection, command, refusalFor(command, last));
  else if (last !== null) connection.context.counts.commands += commands.length;
  if (subscriptions.isEmpty) forgetSubscriptions(connection);
}

export function subscriptionsOf(connection: Connection): Subscriptions {
  const { context, link, send, setup } = connection;
  if (connection.subscriptions !== null) return connection.subscriptions;
  connection.subscriptions = new Subscriptions(setup, context.pinned, send);
  if (link !== null) connection.subscriptions.listenTo(link);
  return connection.subscriptions;
}

export function forgetSubscriptions(connection: Connection): void {
  connection.subscriptions?.stopListening();
  connection.subscriptions = null;
}
