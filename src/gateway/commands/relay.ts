import { present } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes/bytes.ts';
import { clusterDown } from '../../protocol/errors.ts';
import { Type } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { ask } from '../batches/batch.ts';
import { refusalFor } from '../batches/refusals.ts';
import { retry } from '../batches/retry.ts';
import { Step } from '../batches/step.ts';
import type { Link } from '../cluster/link.ts';
import { errorReply, isError, type RawReply, textOf } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import type { Input } from '../connections/input.ts';
import { attachCommand, exchange, openLink, usableLink } from '../connections/links.ts';
import { SHORT_OUTAGE_MS, SMALL_BYTES } from '../constants.ts';
import type { Outcome } from '../retry-budget.ts';
import type { Task } from '../tasks.ts';
import { answer } from './replying.ts';
import { AWAIT_MESSAGES, subscriptionsOf } from './subscribing.ts';

// A relayed client stays at one node, usually a follower, and is disconnected if that node fails.

const CATCH_UP = encodeRequest(['GATEWAY', 'STATE', 'CURRENT']);

/** The gateway doesn't parse a relayed client's commands. Before a login, that client gets only errors
 *  and texts, as from GATEWAY PROBE. AUTH returns OK, and HELLO a list. */
const provesLogin = (reply: RawReply): boolean =>
  reply[0] === Type.Simple ? textOf(reply) === 'OK' : !isError(reply) && reply[0] !== Type.Bulk;

/** Copies bytes in both directions, as a load balancer does, from the client's next command on. */
export function* relay(connection: Connection): Task {
  const isSubscriber = connection.subscriptions !== null;
  if (isSubscriber) yield* ask(connection, new Step(AWAIT_MESSAGES, 'local'));
  const current = isSubscriber || connection.setup.state.isWatching ? usableLink(connection) : null;
  connection.activity = 'relayed';
  if (current !== null) {
    current.tell(attachCommand(connection, 'relayed'), 1);
    if (yield* prepare(connection, current)) yield* copy(connection, current);
  } else if (!isSubscriber) yield* copyAtFollower(connection);
  connection.finish();
}

/** If no follower accepts a link, the client's next command gets an error. */
function copyAtFollower(connection: Connection): Task {
  const { tracker } = connection.context;
  const command = connection.input.next;
  return retry(connection, {
    graceMs: SHORT_OUTAGE_MS,
    *attempt(retries): Task<Outcome> {
      if (connection.mustEnd) return 'done';
      const isAbandoned = connection.state === 'abandoned';
      if (tracker.destination !== null && !isAbandoned) {
        const link = yield* openLink(connection, () => tracker.follower, 'relayed');
        if (link !== null && (yield* prepare(connection, link))) {
          yield* copy(connection, link);
          return 'done';
        }
      }
      if (!retries.hasRunOut && !isAbandoned)
        return tracker.destination === null ? 'leaderless' : 'failed';
      const why = tracker.whyNotReady ?? 'no node has accepted the connection in time';
      connection.context.reports.unsent(connection, command.name);
      answer(connection, command, refusalFor(command, errorReply(clusterDown(why))));
      return 'done';
    },
  });
}

/** @returns false if the link has closed before it got any of the client's bytes */
function* prepare({ setup }: Connection, link: Link): Task<boolean> {
  if (setup.capabilities.length > 0 && setup.state.transaction === 'none')
    link.tell(setup.capabilities, 1);
  return (yield* exchange(link, CATCH_UP)) !== null;
}

/** Copies bytes between the client and the link, until one of them ends. */
export function* copy(connection: Connection, link: Link): Task {
  const { context, input, setup } = connection;
  if (connection.link !== link) connection.link?.retire();
  connection.link = link;
  let login = loginIn(input.commands);
  const parsed = input.unparse();
  if (parsed === null) return;
  setup.update({ ...setup.state, isWatching: false, transaction: 'none' });
  const subscriptions = subscriptionsOf(connection);
  subscriptions.pin();
  link.listener = (reply) => {
    connection.isAdmitted ||= provesLogin(reply);
    if (login !== null && login.repliesBefore-- === 0) {
      // The gateway needs a login to learn the members, and may have no other clients.
      if (!isError(reply)) context.tracker.loggedIn(login.bytes);
      login = null;
    }
    if (!subscriptions.take(reply)) connection.send(reply);
    return true;
  };
  // The node recognizes the library's handshake only in one piece.
  const isShort = parsed.reduce((sum, { length }) => sum + length, 0) <= SMALL_BYTES;
  for (const bytes of isShort ? [concatBytes(parsed)] : parsed) link.tell(bytes, 0);
  while (!link.isClosed && !connection.isGone) {
    while (link.takesRequests && link.unsentBytes < SMALL_BYTES && !input.isExhausted)
      link.tell(present(input.takeChunk(), 'a chunk'), 0);
    if (connection.mustEnd || (connection.hasInputEnded && input.isExhausted)) link.end();
    yield;
  }
}

/** The AUTH in the handshake of one of DKVS's own clients; null if there is none. */
function loginIn(commands: Input['commands']): { bytes: Uint8Array; repliesBefore: number } | null {
  for (let at = 0; at < commands.length; at++) {
    const { bytes, name } = commands.at(at)!;
    if (name === 'auth') return { bytes: bytes.slice(), repliesBefore: at };
  }
  return null;
}
