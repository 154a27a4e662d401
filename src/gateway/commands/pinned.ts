import { present } from '../../base/assert.ts';
import { clusterDown } from '../../protocol/errors.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { refusalFor } from '../batches/refusals.ts';
import { retry } from '../batches/retry.ts';
import type { Link } from '../cluster/link.ts';
import { errorReply } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { attachCommand, exchange, nap, openLink, setUp, usableLink } from '../connections/links.ts';
import { Subscriptions } from '../connections/subscriptions.ts';
import { SHORT_OUTAGE_MS, SMALL_BYTES } from '../constants.ts';
import type { Outcome } from '../patience.ts';
import type { Task } from '../tasks.ts';
import type { Command } from './command.ts';

// Subscribers and relayed clients stay at one follower, and are disconnected if it fails.

const CATCH_UP = encodeRequest(['GATEWAY', 'STATE', 'CURRENT']);

/**
 * Opens a link at a follower, or ends the connection with an error for this command.
 * @param use returns false if a different link must replace this one
 */
function atFollower(
  connection: Connection,
  command: Command,
  use: (link: Link) => Task<boolean>,
): Task {
  const { cluster } = connection.context;
  return retry(connection, {
    graceMs: SHORT_OUTAGE_MS,
    *attempt(patience): Task<Outcome> {
      if (connection.mustEnd) return 'done';
      const isAbandoned = connection.state === 'abandoned';
      if (cluster.destination !== null && !isAbandoned) {
        const link = yield* openLink(connection, () => cluster.follower, 'relayed');
        if (link !== null && (yield* use(link))) return 'done';
      }
      if (!patience.hasRunOut && !isAbandoned)
        return cluster.destination === null ? 'leaderless' : 'failed';
      const why = cluster.whyNotReady ?? 'no node has accepted the connection in time';
      connection.send(refusalFor(command, errorReply(clusterDown(why))));
      connection.finish();
      return 'done';
    },
  });
}

/** Passes all that the link receives on to the client. */
function listenTo(connection: Connection, link: Link): Subscriptions {
  const { context, send } = connection;
  connection.subscriptions ??= new Subscriptions(link, context.audiences, send);
  return connection.subscriptions;
}

/** Runs commands on the link of the client's subscriptions. */
export function* subscribe(connection: Connection, commands: readonly Command[]): Task {
  function* use(link: Link): Task<boolean> {
    const subscriptions = listenTo(connection, link);
    subscriptions.ask(commands);
    while (!subscriptions.isAnswered && !link.isClosed && !connection.isGone) {
      if (!connection.hasInputEnded) yield;
      // The writers may be waiting for this client (connections/departures.ts).
      else if (link.node.answers) yield* nap(connection);
      else link.close();
    }
    if (!link.isPinned || (subscriptions.isAnswered && subscriptions.isEmpty))
      unsubscribe(connection);
    return link.isPinned;
  }
  if (connection.subscriptions !== null) return void (yield* use(connection.subscriptions.link));
  connection.acknowledge();
  // Most subscribers send no other commands, and shouldn't take two of the nodes' connections.
  if (!connection.setup.isInTransaction) connection.link?.retire();
  yield* atFollower(connection, present(commands[0], 'a command'), use);
}

export function unsubscribe(connection: Connection): void {
  connection.subscriptions?.forget();
  connection.subscriptions?.link.close();
  connection.subscriptions = null;
}

/** Copies bytes in both directions, as a load balancer does, from the client's next command on. */
export function* relay(connection: Connection): Task {
  const { input, setup, subscriptions } = connection;
  const current = setup.state.isWatching ? usableLink(connection) : null;
  connection.activity = 'relayed';
  if (subscriptions !== null) {
    yield* setUp(connection, subscriptions.link, 'relayed');
    yield* copy(connection, subscriptions.link);
  } else if (current !== null) {
    current.tell(attachCommand(connection, 'relayed'), 1);
    yield* copy(connection, current);
  } else yield* atFollower(connection, input.next, (link) => copy(connection, link));
  connection.finish();
}

/** @returns false if the link has closed before it got any of the client's bytes */
function* copy(connection: Connection, link: Link): Task<boolean> {
  const { input, setup } = connection;
  if (setup.capabilities.length > 0 && setup.state.transaction === 'none')
    link.tell(setup.capabilities, 1);
  if ((yield* exchange(link, CATCH_UP)) === null) return false;
  if (connection.link !== link) connection.link?.retire();
  connection.link = link;
  const parsed = input.unparse();
  if (parsed === null) return true;
  setup.update({ ...setup.state, isWatching: false, transaction: 'none' });
  link.isPinned = true;
  listenTo(connection, link);
  for (const bytes of parsed) link.tell(bytes, 0);
  while (!link.isClosed && !connection.isGone) {
    while (link.takesRequests && link.unsentBytes < SMALL_BYTES && !input.isExhausted)
      link.tell(present(input.takeChunk(), 'a chunk'), 0);
    if (connection.mustEnd || (connection.hasInputEnded && input.isExhausted)) link.end();
    yield;
  }
  return true;
}
