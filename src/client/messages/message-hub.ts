import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { formatAddress } from '../address.ts';
import { nameOf } from '../checks/arguments.ts';
import { ReplyError, UnavailableError } from '../errors.ts';
import type { Line } from '../nodes/line.ts';
import { LineKeeper } from '../nodes/line-keeper.ts';
import type { Nodes } from '../nodes/nodes.ts';
import type { Argument } from '../requests/argument.ts';
import type { Transport } from '../transport.ts';
import { type Message, MessageStream, type StreamEnd } from './message-stream.ts';

/** A reader of one channel, or of the channels that match a pattern. */
export interface Listener {
  readonly name: Argument;
  readonly isPattern: boolean;
  message(message: Message): void;
  /** Called when the connection to a node is lost. */
  lost?(node: string, reason: string): void;
  /** Called when the subscription continues on a new connection, so that messages may be missing. */
  gap(node: string): void;
  /** Called once per outage, when no node has been able to deliver messages for some seconds. */
  outage?(reason: string): void;
  /** Called when the subscription is over: with an error if a node has refused it, or null if the client
   *  was closed. */
  ended(error: ReplyError | null): void;
}

/** A function that creates an error. It is called where the error is thrown, so that the error has the
 *  program's stack. */
type Failure = () => Error;

interface Subscribed {
  readonly listener: Listener;
  /**
   * Ends the caller's `add`: with null when a node confirms the subscription, or with the failure. Null
   * afterwards.
   */
  ready: ((failure: Failure | null) => void) | null;
  /** Whether the connection was lost since a node last confirmed this subscription. */
  hasGap: boolean;
}

const shown = ({ name }: Listener): string => (typeof name === 'string' ? name : utf8Decode(name));

/**
 * All subscriptions of a client, over one connection. When its node fails or is cut off, they continue
 * at another.
 */
export class MessageHub {
  private readonly transport: Transport;
  private readonly nodes: Nodes;
  private readonly subscribed = new Set<Subscribed>();
  /** The listeners that have paused the connection. */
  private readonly slow = new Set<Listener>();
  /** The current connection; null while there is none. */
  private stream: MessageStream | null = null;
  /** Null while there are no subscriptions. */
  private keeper: LineKeeper | null = null;

  constructor(transport: Transport, nodes: Nodes) {
    this.transport = transport;
    this.nodes = nodes;
  }

  /**
   * Subscribes a listener. It resolves once no later message can be missed.
   * @throws ReplyError if the nodes refuse; UnavailableError after the deadline
   */
  async add(listener: Listener, deadlineMs: number): Promise<void> {
    const { clock } = this.transport;
    const failure = await new Promise<Failure | null>((resolve) => {
      const timer = clock.timer(clock.now() + deadlineMs, () => {
        const why = this.keeper?.lastError ? ` (${this.keeper.lastError})` : '';
        this.remove(listener);
        const reason = `no node accepted the subscription to ${shown(listener)}${why}`;
        resolve(() => new UnavailableError(reason));
      });
      const ready: Subscribed['ready'] = (reason) => {
        timer.cancel();
        resolve(reason);
      };
      const one: Subscribed = { listener, ready, hasGap: false };
      this.subscribed.add(one);
      if (this.stream !== null) this.subscribe(this.stream, one);
      if (this.keeper === null) void this.run();
    });
    if (failure !== null) throw failure();
  }

  remove(listener: Listener): void {
    for (const one of this.subscribed) if (one.listener === listener) this.subscribed.delete(one);
    this.resume(listener);
    if (this.subscribed.size === 0) this.stop();
    else if (!this.hasReader(listener)) {
      this.stream?.remove(listener.name, listener.isPattern);
    }
  }

  /** Pauses the connection for a slow reader. Messages for all readers wait in the network until it has
   *  caught up. */
  pause(listener: Listener): void {
    this.slow.add(listener);
    this.stream?.pause();
  }

  resume(listener: Listener): void {
    if (this.slow.delete(listener) && this.slow.size === 0) this.stream?.resume();
  }

  close(): void {
    for (const { listener, ready } of this.subscribed) {
      if (ready === null) listener.ended(null);
      else ready(() => new UnavailableError('the client was closed'));
    }
    this.subscribed.clear();
    this.stop();
  }

  private hasReader({ isPattern, name }: Listener): boolean {
    return [...this.subscribed].some(({ listener }) => {
      return nameOf(listener.name) === nameOf(name) && listener.isPattern === isPattern;
    });
  }

  private stop(): void {
    this.keeper?.close();
    this.keeper = null;
    this.stream = null;
  }

  /** Listens at one node after the other, until no reader is left. */
  private async run(): Promise<void> {
    const keeper = new LineKeeper(this.nodes, this.transport, (reason) => {
      for (const { listener, ready } of this.subscribed) {
        if (reason !== null && ready === null) listener.outage?.(reason);
      }
    });
    this.keeper = keeper;
    for (let line = await keeper.next(); line !== null; line = await keeper.next()) {
      const end = await this.listen(line, keeper);
      if (this.keeper !== keeper) return;
      this.stream = null;
      for (const one of this.subscribed) {
        if (end.kind === 'refused') this.refuse(one, end.text);
        else if (one.ready === null && !one.hasGap) {
          one.hasGap = true;
          one.listener.lost?.(line.node.name, end.reason);
        }
      }
    }
  }

  /** Listens at one node. @returns how the stream ended */
  private listen(line: Line, keeper: LineKeeper): Promise<StreamEnd> {
    return new Promise((ended) => {
      const stream = new MessageStream(line, {
        ready: () => {
          keeper.served();
          this.stream = stream;
          for (const one of this.subscribed) this.subscribe(stream, one);
          if (this.slow.size > 0) stream.pause();
        },
        message: (message) => this.deliver(message),
        ended,
      });
    });
  }

  private subscribe(stream: MessageStream, one: Subscribed): void {
    const { isPattern, name } = one.listener;
    stream.add(name, isPattern, (refusal) => {
      if (!this.subscribed.has(one)) return;
      if (refusal !== null) {
        this.refuse(one, refusal, ` (subscription to ${shown(one.listener)})`);
        return;
      }
      one.ready?.(null);
      one.ready = null;
      if (one.hasGap) one.listener.gap(formatAddress(stream.address));
      one.hasGap = false;
    });
  }

  /**
   * Ends a subscription that a node has refused.
   * @param about names the subscription; empty if the login was refused
   */
  private refuse(one: Subscribed, text: string, about = ''): void {
    this.subscribed.delete(one);
    const { listener, ready } = one;
    if (ready === null) listener.ended(new ReplyError(text));
    else ready(() => new ReplyError(text + about));
    if (this.subscribed.size === 0) this.stop();
  }

  private deliver(message: Message): void {
    const isPattern = message.pattern !== null;
    const name = byteString(message.pattern ?? message.channel);
    for (const { listener, ready } of this.subscribed) {
      const isMeant = listener.isPattern === isPattern && ready === null;
      if (isMeant && nameOf(listener.name) === name) listener.message(message);
    }
  }
}
