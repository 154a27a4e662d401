import { present } from '../../base/assert.ts';
import { parseNotice, STATE_PREFIX, type SubscriptionChange } from '../../protocol/gateway.ts';
import { Type } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest, encodeRequests } from '../../protocol/resp/request-writer.ts';
import type { Link } from '../cluster/link.ts';
import { type RawReply, textOf } from '../cluster/replies.ts';
import type { Command } from '../commands/command.ts';
import { OBJECT_BYTES } from '../constants.ts';
import type { Audiences } from './audiences.ts';

const CATCH_UP = encodeRequest(['GATEWAY', 'STATE', 'CURRENT']);
const END_MARK = encodeRequest(['GATEWAY', 'STATE']);

/** The gateway's three maps and their keys. */
const SUBSCRIPTION_BYTES = 4 * OBJECT_BYTES;

/**
 * A client's subscriptions, on a link of their own at a follower. They can't move, because the client
 * would miss messages without knowing it. So the client is disconnected if that link ends.
 */
export class Subscriptions {
  readonly link: Link;
  private readonly node: string;
  private readonly audiences: Audiences;
  private readonly send: (reply: RawReply) => void;
  private readonly names = new Map<string, SubscriptionChange>();
  private namesBytes = 0;
  private missingMarks = 0;

  constructor(link: Link, audiences: Audiences, send: (reply: RawReply) => void) {
    this.link = link;
    this.node = present(link.node.name, 'the name of a node that has answered');
    this.audiences = audiences;
    this.send = send;
    link.onMessage = (reply) => this.received(reply);
  }

  get isEmpty(): boolean {
    return this.names.size === 0;
  }

  /** Until the client has got something from the link, a different one can replace it. */
  get isLost(): boolean {
    return this.link.isPinned && this.link.isClosed;
  }

  get isAnswered(): boolean {
    return this.missingMarks === 0;
  }

  get heldBytes(): number {
    return this.namesBytes + this.link.receivedBytes;
  }

  /** A command has any number of replies, so a mark follows the last. A subscription changes only when
   *  the follower has delivered the messages that were published before. */
  ask(commands: readonly Command[]): void {
    const before = commands[0]?.kind === 'subscription' ? [CATCH_UP] : [];
    this.missingMarks = before.length + 1;
    this.link.tell(encodeRequests([...before, ...commands.map(({ bytes }) => bytes), END_MARK]), 0);
  }

  private received(reply: RawReply): void {
    const isMark =
      !this.isAnswered && reply[0] === Type.Simple && textOf(reply).startsWith(STATE_PREFIX);
    if (isMark) this.missingMarks--;
    else if (reply[0] === Type.BulkError) this.change(parseNotice(reply));
    else {
      this.link.isPinned = true;
      this.send(reply);
    }
  }

  private change(change: SubscriptionChange): void {
    const { kind, name, step } = change;
    if (step > 0) this.names.set(`${kind} ${name}`, change);
    else this.names.delete(`${kind} ${name}`);
    this.namesBytes += step * (SUBSCRIPTION_BYTES + 2 * name.length);
    this.audiences.change(change, this.node);
  }

  /** Stops counting the subscriptions. */
  forget(): void {
    for (const one of this.names.values()) this.change({ ...one, step: -1 });
  }
}
