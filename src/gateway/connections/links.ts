import { present } from '../../base/assert.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { TOO_MANY_CLIENTS } from '../../protocol/errors.ts';
import {
  formatAge,
  type LinkKind,
  parseState,
  REPEATS_LOGIN,
  TIMES_CLIENT,
} from '../../protocol/gateway.ts';
import { programWords } from '../../protocol/gateway-introduction.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import { encodeRequest, encodeRequests } from '../../protocol/resp/request-writer.ts';
import { Link, type LinkedNode } from '../cluster/link.ts';
import { codeOf, isError, isTemporary, type RawReply, textOf } from '../cluster/replies.ts';
import type { Task } from '../tasks.ts';
import type { Connection } from './connection.ts';
import type { Subscriptions } from './subscriptions.ts';

// How a client gets a link, with its login and its state.

/** Thrown if the client can't have a link any more, as after a change of its password. */
export class Rejected extends Error {}

/** Sends a command, and waits. @returns its reply; null if the link has closed before that */
export function* exchange(link: Link, command: Uint8Array): Task<RawReply | null> {
  const replies: RawReply[] = [];
  link.ask(command, 1, (reply) => replies.push(reply));
  while (link.owesReplies) yield;
  return replies[0] ?? null;
}

/** Waits for the next tick, or a change of the cluster's destination. */
export function* nap(connection: Connection): Task {
  connection.context.tracker.sleep(connection);
  yield;
}

export function attachCommand(
  { connectedMs, context, id, lastArrival, link, remote, setup }: Connection,
  kind: LinkKind,
): Uint8Array {
  const nowMs = context.clock.now();
  const age = { ageMs: nowMs - connectedMs, idleMs: nowMs - lastArrival.atMs };
  const words = [
    'GATEWAY',
    'ATTACH',
    present(context.tracker.id, "the cluster's id"),
    `${id}`,
    kind,
    ...programWords(remote),
    ...(kind === 'commands' ? [TIMES_CLIENT] : []),
    ...(link === null ? [] : [formatAge(age)]),
  ];
  return encodeRequest(setup.login.length > 0 ? [...words, REPEATS_LOGIN] : words);
}

/** Tells the node that the next commands have been counted already, with their errors. */
const repetitionOf = (commands: number, { report }: LinkedNode): readonly Uint8Array[] =>
  commands > 0 && report?.takesReports === true
    ? [encodeRequest(['GATEWAY', 'AGAIN', Copy.Failed, `${commands}`])]
    : [];

/** Gives a link the client's setup, or closes it. @throws Rejected */
function* setUp(
  connection: Connection,
  link: Link,
  kind: LinkKind,
  subscriptions: Subscriptions | null,
): Task {
  const { setup } = connection;
  const commands = [attachCommand(connection, kind), ...setup.commands];
  const replies: RawReply[] = [];
  const resuming = subscriptions?.commands ?? [];
  const required = commands.length + resuming.length;
  const notice = repetitionOf(setup.queuedCommands, link.node);
  const count = required + notice.length + setup.queuedCommands;
  const requests = encodeRequests([...commands, ...resuming, ...notice, ...setup.queue]);
  link.ask(requests, count, (reply) => {
    // Messages may follow this reply immediately.
    if (replies.push(reply) === required && !replies.some(isError)) subscriptions?.listenTo(link);
  });
  while (link.owesReplies) yield;
  const [first = EMPTY_BYTES] = replies;
  const state = first.length === 0 ? null : parseState(textOf(first));
  const hasFailed =
    state === null || replies.length < count || replies.some((reply) => isTemporary(codeOf(reply)));
  // The error of a queued command only aborts the transaction.
  const isRejected = !hasFailed && replies.slice(0, commands.length).some(isError);
  const refusal = hasFailed ? undefined : replies.slice(commands.length, required).find(isError);
  if (refusal !== undefined && !isRejected)
    subscriptions?.refusedWith(refusal, link.node, connection.context.tracker);
  if (hasFailed || isRejected || refusal !== undefined) link.close();
  else if (state.isLoggedIn || setup.login.length > 0) admit(connection);
  if (isRejected) throw new Rejected('its password or its permission for its database has changed');
  if (connection.isAdmitted || !isError(first) || textOf(first) !== TOO_MANY_CLIENTS) return;
  connection.send(first);
  throw new Rejected('the node has too many clients');
}

/** Called when a node has accepted the client's login, or needs none. */
export function admit(connection: Connection): void {
  connection.isAdmitted = true;
  connection.context.tracker.loggedIn(connection.setup.login);
}

/**
 * Opens a link, when it is the client's turn.
 * @param choose returns the node, which may change during the wait
 * @param subscriptions the subscriptions to restore on the link
 * @returns null if that has failed
 * @throws Rejected
 */
export function* openLink(
  connection: Connection,
  choose: () => LinkedNode | null,
  kind: LinkKind,
  subscriptions: Subscriptions | null = null,
): Task<Link | null> {
  const { openings } = connection.context;
  try {
    while (!openings.acquire(connection)) yield;
    const node = choose();
    if (node === null) return null;
    const link = new Link(node, connection);
    yield* setUp(connection, link, kind, subscriptions);
    return link.isClosed ? null : link;
  } finally {
    openings.release(connection);
  }
}

/** The client's link, if its next commands can use it. A transaction stays where it has begun, because a
 *  move makes EXEC fail after WATCH. */
export function usableLink({ context, destination, link, setup }: Connection): Link | null {
  if (link === null || !link.takesRequests) return null;
  const mayStay = setup.isInTransaction && context.tracker.isCurrent(link.node);
  return link.node === destination || mayStay ? link : null;
}

/** Replaces the client's link by one to its destination. @returns false if that has failed */
export function* move(connection: Connection): Task<boolean> {
  const { isGone, subscriptions } = connection;
  connection.link?.retire();
  const resumed = isGone || subscriptions?.whyLost ? null : subscriptions;
  const link = yield* openLink(connection, () => connection.destination, 'commands', resumed);
  connection.link = link ?? connection.link;
  return link !== null;
}
