import { byteString } from '../../../base/bytes/bytes.ts';
import { loopStep } from '../../../base/long-loops.ts';
import { parseDigits } from '../../../base/numbers/digits.ts';
import { error, OK, type Reply } from '../../../base/replies/reply.ts';
import { findCommand } from '../../../protocol/commands/command-table.ts';
import { isWord } from '../../../protocol/commands/word-hash.ts';
import { FORGOTTEN, SUBSCRIPTION_COMMANDS } from '../../../protocol/deliveries.ts';
import { syntaxError } from '../../../protocol/errors.ts';
import type { ConnectedClient, ConnectionHandler, Services } from '../../caller/client.ts';
import { AwaitedReply } from '../../requests/awaited-reply.ts';
import type { Deferred } from '../../requests/deferred-reply.ts';

// The subcommands of GATEWAY that protocol/deliveries.ts describes.

type Handler = ConnectionHandler<'subscriptions', ConnectedClient>;

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Waits until the client has received the messages of all committed entries. Even a leader asks a
 * majority first: from the position of a deposed leader, the next node would replay messages from before
 * SUBSCRIBE. If no majority answers, the link is closed, because the commands that follow must not run.
 */
export function awaitMessages(
  client: ConnectedClient,
  services: Services<'router' | 'subscriptions'>,
  reply: () => Reply,
): Deferred {
  const { router, subscriptions } = services;
  const hasCaughtUp = router.reads.beginCatchUp();
  const sinceMs = services.now();
  const lateAtMs = (): number => (hasCaughtUp === null ? sinceMs : router.reads.lateAtMs(sinceMs));
  let isCurrent = false;
  return new AwaitedReply(
    () => (isCurrent ? NEVER : lateAtMs()),
    (_nowMs, isLate) => {
      if (!isCurrent && !hasCaughtUp?.()) {
        if (isLate) client.shed();
        return isLate ? reply() : null;
      }
      isCurrent = true;
      if (client.cursor?.state === 'behind') return null;
      subscriptions.cursors.open(client, 'live');
      subscriptions.cursors.sendAside(client, null);
      return reply();
    },
  );
}

/**
 * Does the same without waiting for the majority, so that a PUBLISH that arrives just afterwards finds
 * the subscription. A leader that has applied an entry of its term knows all committed entries, unless it
 * was deposed. `awaitConfirmation` rules that out before the gateway passes anything on.
 * @returns null if this node can't do that
 */
export function subscribeEarly(
  client: ConnectedClient,
  services: Services<'router' | 'subscriptions'>,
  reply: () => Reply,
): Reply | Deferred | null {
  const { router, subscriptions, view } = services;
  const { commitIndex, term } = view;
  const leads = () => view.role === 'leader' && view.term === term;
  if (!leads() || !view.isSettled || client.cursor?.state === 'behind') return null;
  const hasCaughtUp = router.reads.beginCatchUp();
  if (hasCaughtUp === null) return null;
  const begin = (): Reply | null => {
    if (view.lastApplied < commitIndex) return null;
    subscriptions.cursors.open(client, 'live').confirmation = () =>
      !leads() ? 'failed' : hasCaughtUp() ? 'confirmed' : 'pending';
    subscriptions.cursors.sendAside(client, null);
    return reply();
  };
  subscriptions.pauseAfter(commitIndex);
  return begin() ?? new AwaitedReply(NEVER, begin);
}

/** Ends what `subscribeEarly` has begun, or closes the link. @returns null if nothing has begun */
export function awaitConfirmation(
  client: ConnectedClient,
  services: Services<'router'>,
  reply: () => Reply,
): Deferred | null {
  const { cursor } = client;
  const confirmation = cursor?.confirmation ?? null;
  if (cursor === null || confirmation === null) return null;
  cursor.confirmation = null;
  const sinceMs = services.now();
  return new AwaitedReply(
    () => services.router.reads.lateAtMs(sinceMs),
    (_nowMs, isLate) => {
      const outcome = confirmation();
      if (outcome === 'pending' && !isLate) return null;
      if (outcome !== 'confirmed') client.shed();
      return reply();
    },
  );
}

export const resubscribe: Handler = (client, { subscriptions }, args) => {
  const [word, ...names] = args;
  const command = word && SUBSCRIPTION_COMMANDS.find(({ begin }) => isWord(word, begin));
  const isNew = client.cursor?.state === 'returning' || client.subscribed.isEmpty;
  if (!command || !isNew || client.gateway === null) return syntaxError;
  const refusal = client.identity.refusalTo(findCommand(word)!, args);
  if (refusal !== null) return refusal;
  subscriptions.cursors.open(client, 'returning');
  for (const name of names) {
    loopStep();
    subscriptions.subscribe(client, command.kind, byteString(name));
    // One command can have enough names to fill the heap.
    client.socket.account();
    if (client.socket.isClosed) break;
  }
  return OK;
};

export const replay: Handler = (client, { subscriptions }, [position]) => {
  const { audiences, cursors } = subscriptions;
  const index = position === undefined ? null : parseDigits(position);
  if (index === null || client.cursor?.state !== 'returning') return syntaxError;
  if (!subscriptions.mayReplay(client, client.identity.name, index)) return error(FORGOTTEN);
  return cursors.beginReplay(client, index, audiences.reserved) ? OK : error(FORGOTTEN);
};
