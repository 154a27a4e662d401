import { bytesOf } from '../../base/bytes/bytes.ts';
import {
  FORGOTTEN,
  type Position,
  parseDelivery,
  parseNotice,
  SUBSCRIPTION_COMMANDS,
  type SubscriptionChange,
  type SubscriptionKind,
} from '../../protocol/deliveries.ts';
import { EXPELLED, STATE_PREFIX } from '../../protocol/gateway.ts';
import { Type } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { LeaderTracker } from '../cluster/leader-tracker.ts';
import type { Link, LinkedNode } from '../cluster/link.ts';
import {
  codeOf,
  decode,
  isError,
  isTemporary,
  type RawReply,
  stringsIn,
  textOf,
} from '../cluster/replies.ts';
import { OBJECT_BYTES, RETRY_BUDGET_MS } from '../constants.ts';
import type { PinnedSubscribers } from './pinned-subscribers.ts';

/** The names to resubscribe to are split into commands of about this size, so that every node accepts
 *  them. */
const RESUBSCRIBE_BYTES = 16 * 1024;

const isState = (reply: RawReply): boolean =>
  reply[0] === Type.Simple && textOf(reply).startsWith(STATE_PREFIX);

const bytesOfName = (name: string): number => OBJECT_BYTES + name.length;

/**
 * A client's subscriptions, and the log position up to which it has received their messages. Both change
 * only when the confirmation or message is sent to the client. Therefore a new link can always continue
 * from them (protocol/deliveries.ts).
 */
export class Subscriptions {
  /** Null while there is no subscription, and if the client is relayed. */
  private position: Position | null = null;
  private readonly names: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  private namesBytes = 0;
  private readonly pinned: PinnedSubscribers;
  private readonly send: (reply: RawReply) => void;
  private link: Link | null = null;
  /** Why the client can't continue; null if it may. */
  private refusal: string | null = null;
  /** The nodes that have said that they lack the messages after `position`. */
  private forgetful: readonly LinkedNode[] = [];
  /** For how long new links have failed, or ended without progress. */
  private failingMs = 0;
  /** Whether commands are in flight that two GATEWAY STATE commands enclose (commands/subscribing.ts). */
  isAsking = false;
  /** The input since the reply to the first GATEWAY STATE; null before that reply and after the
   *  second. */
  private held: RawReply[] | null = null;
  private heldRepliesBytes = 0;

  constructor(pinned: PinnedSubscribers, send: (reply: RawReply) => void) {
    this.pinned = pinned;
    this.send = send;
  }

  get isEmpty(): boolean {
    return this.namesBytes === 0;
  }

  get heldBytes(): number {
    return this.namesBytes + this.heldRepliesBytes;
  }

  /** Why the client has missed messages, or will; null if it hasn't. */
  get whyLost(): string | null {
    return this.refusal;
  }

  // Moving.

  /** The node for the client's link. That is the cluster's destination, unless it is full or lacks the
   *  messages that the client needs, and a different node can serve the client. */
  nodeIn(tracker: LeaderTracker): LinkedNode | null {
    const { destination } = tracker;
    const { link, position } = this;
    if (destination === null || this.isEmpty || this.whyLost !== null) return destination;
    const remembers = ({ report }: LinkedNode) =>
      position !== null &&
      (report?.messagesSinceMs ?? Number.POSITIVE_INFINITY) <= position.clockMs;
    const suits = (node: LinkedNode) =>
      remembers(node) && !node.report?.isFull && !this.forgetful.includes(node);
    if (suits(destination)) return destination;
    if (link?.takesRequests && tracker.isCurrent(link.node)) return link.node;
    const others = tracker.nodes.filter((node) => node.answers && suits(node));
    // The gateway may hear of a new leader before its followers have reported the new term.
    const mayFollow = ({ report }: LinkedNode) => !report?.lacksMajority;
    const best = others.find((node) => tracker.isCurrent(node)) ?? others.find(mayFollow);
    return (
      best ?? (this.forgetful.includes(destination) ? this.unasked(tracker) : null) ?? destination
    );
  }

  /** A node that may still have the missed messages, whatever it last reported. */
  private unasked({ nodes }: LeaderTracker): LinkedNode | undefined {
    // A node that is cut off accepts any position, and then sends nothing.
    const mayHave = ({ answers, report }: LinkedNode) => answers && report?.lacksMajority === false;
    return nodes.find((node) => mayHave(node) && !this.forgetful.includes(node));
  }

  /** The commands that restore the subscriptions on a new link and replay missed messages. Each has one
   *  reply. */
  get commands(): readonly Uint8Array[] {
    if (this.position === null || this.isEmpty) return [];
    const commands = SUBSCRIPTION_COMMANDS.flatMap(({ begin, kind }) =>
      inGroups(this.names[kind]).map((names) => ['GATEWAY', 'RESUBSCRIBE', begin, ...names]),
    );
    commands.push(['GATEWAY', 'REPLAY', `${this.position.index}`]);
    return commands.map((words) => encodeRequest(words.map(bytesOf)));
  }

  /** Records the first error among the replies to `commands`. */
  refusedWith(reply: RawReply, node: LinkedNode, tracker: LeaderTracker): void {
    if (textOf(reply) === FORGOTTEN) {
      this.forgetful = [...this.forgetful, node];
      if (this.unasked(tracker) === undefined)
        this.refusal = 'no node has the messages that it has missed';
    } else this.refusal = 'it may no longer subscribe to one of its channels';
  }

  /** Called for the time during which the cluster works, but the client has no link. */
  failedFor(elapsedMs: number): void {
    this.failingMs += elapsedMs;
    if (this.failingMs > RETRY_BUDGET_MS)
      this.refusal = 'no node has continued its messages in time';
  }

  /** Takes the messages from this link, and from no earlier one. */
  listenTo(link: Link): void {
    this.stopListening();
    this.link = link;
    link.listener = (reply) => this.take(reply);
    if (this.isEmpty) this.position = null;
  }

  stopListening(): void {
    const { link } = this;
    if (link !== null) {
      link.listener = null;
      this.pinned.update(link.node, this.names, false);
    }
    this.held = null;
    this.heldRepliesBytes = 0;
  }

  /** Makes a relayed client stay on its current link. */
  pin(): void {
    const { link, names, pinned } = this;
    if (link === null) return;
    link.isPinned = true;
    pinned.update(link.node, names, !this.isEmpty);
  }

  // Receiving.

  /** @returns false if this is the reply to a command of a batch */
  take(reply: RawReply): boolean {
    const { held } = this;
    if (this.isAsking && isState(reply)) {
      if (held === null) this.held = [];
      else this.conclude(held);
      return false;
    }
    if (held === null) {
      const isMessage = reply[0] === Type.BulkError || reply[0] === Type.Push;
      if (isMessage) this.pass(reply);
      return isMessage;
    }
    if (codeOf(reply) === EXPELLED) return false;
    // A new link has the subscriptions from before these commands, so they can all be sent again.
    if (isError(reply) && isTemporary(codeOf(reply))) this.link?.close();
    else held.push(reply);
    this.heldRepliesBytes += reply.length;
    return true;
  }

  private conclude(held: readonly RawReply[]): void {
    this.isAsking = false;
    this.held = null;
    this.heldRepliesBytes = 0;
    for (const reply of held) {
      this.pass(reply);
      if (reply[0] === Type.Array || reply[0] === Type.Push) this.noteConfirmation(reply);
    }
    // No other node could continue these subscriptions.
    if (this.position === null && !this.isEmpty) this.refusal = 'its cluster is still forming';
  }

  private pass(reply: RawReply): void {
    if (reply[0] !== Type.BulkError) return void this.send(reply);
    const delivery = parseDelivery(reply);
    if (delivery === null) {
      this.change(parseNotice(reply));
      this.pin();
      return;
    }
    if (delivery.clockMs > 0 || delivery.index !== this.position?.index) this.failingMs = 0;
    if (this.forgetful.length > 0 && delivery.index !== this.position?.index) this.forgetful = [];
    const clockMs = Math.max(delivery.clockMs, this.position?.clockMs ?? 0);
    this.position = { index: delivery.index, clockMs };
    this.send(delivery.messages);
  }

  private noteConfirmation(reply: RawReply): void {
    const [word, name] = stringsIn(decode(reply));
    const command = SUBSCRIPTION_COMMANDS.find(({ begin, end }) => word === begin || word === end);
    if (command === undefined || name === undefined) return;
    this.change({ step: word === command.begin ? 1 : -1, kind: command.kind, name });
  }

  private change({ kind, name, step }: SubscriptionChange): void {
    const names = this.names[kind];
    if (names.has(name) === step > 0) return;
    if (step > 0) names.add(name);
    else names.delete(name);
    this.namesBytes += step * bytesOfName(name);
  }
}

function inGroups(names: Iterable<string>): string[][] {
  const groups: string[][] = [];
  let bytes = RESUBSCRIBE_BYTES;
  for (const name of names) {
    bytes += bytesOfName(name);
    if (bytes > RESUBSCRIBE_BYTES) {
      groups.push([]);
      bytes = bytesOfName(name);
    }
    groups.at(-1)?.push(name);
  }
  return groups;
}
