import { byteString } from '../../base/bytes.ts';
import { utf8Decode } from '../../base/utf8.ts';
import { type Address, formatAddress } from '../address.ts';
import { nameOf } from '../context/arguments.ts';
import { Cancellation } from '../context/cancellation.ts';
import { ReplyError, UnavailableError } from '../errors.ts';
import { pause } from '../pause.ts';
import type { Argument } from '../requests/argument.ts';
import type { Transport } from '../transport.ts';
import { CutOffWatch } from './cut-off-watch.ts';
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

/** The pause after all nodes have failed. */
const PAUSE_MS = 200;
/** For this long, elections and restarts aren't reported as an outage. */
const OUTAGE_MS = 5000;

const shown = ({ name }: Listener): string => (typeof name === 'string' ? name : utf8Decode(name));

/**
 * All subscriptions of a client, over one connection. When its node fails or is cut off, they continue
 * at another.
 */
export class MessageHub {
  private readonly transport: Transport;
  private readonly clientAddresses: () => readonly Address[];
  /** The members that the last node has named. */
  private members: readonly Address[] = [];
  /** The node to try first, because it has a leader; null: any. */
  private preferred: Address | null = null;
  /** When the current outage began; null if a node delivers messages, and infinite once the outage was
   *  reported. */
  private outageSinceMs: number | null = null;
  private readonly subscribed = new Set<Subscribed>();
  /** The listeners that have paused the connection. */
  private readonly slow = new Set<Listener>();
  /** The current connection; null while there is none. */
  private stream: MessageStream | null = null;
  private isRunning = false;
  /** Why the last node has failed, for error messages. */
  private trouble = '';
  private stop: () => void = () => {};

  constructor(transport: Transport, addresses: () => readonly Address[]) {
    this.transport = transport;
    this.clientAddresses = addresses;
  }

  private addresses(): readonly Address[] {
    const all = [
      ...(this.preferred ? [this.preferred] : []),
      ...this.clientAddresses(),
      ...this.members,
    ];
    return [...new Map(all.map((address) => [formatAddress(address), address])).values()];
  }

  /**
   * Subscribes a listener. It resolves once no later message can be missed.
   * @throws ReplyError if the nodes refuse; UnavailableError after the deadline
   */
  async add(listener: Listener, deadlineMs: number): Promise<void> {
    const { clock } = this.transport;
    const failure = await new Promise<Failure | null>((resolve) => {
      const timer = clock.timer(clock.now() + deadlineMs, () => {
        this.remove(listener);
        const why = this.trouble === '' ? '' : ` (${this.trouble})`;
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
      if (!this.isRunning) void this.run();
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

  /** Listens at one node after the other, until no reader is left. */
  private async run(): Promise<void> {
    this.isRunning = true;
    const tried = new Set<string>();
    while (this.subscribed.size > 0) {
      const address = this.addresses().find((one) => !tried.has(formatAddress(one)));
      if (address === undefined) {
        tried.clear();
        const stopped = new Cancellation();
        this.stop = () => stopped.cancel(null);
        await pause(this.transport.clock, PAUSE_MS, stopped);
        continue;
      }
      tried.add(formatAddress(address));
      const end = await this.listen(address, () => tried.clear());
      this.stream = null;
      const node = formatAddress(address);
      if (end?.kind === 'lost') this.noteTrouble(`${node}: ${end.reason}`);
      for (const one of this.subscribed) {
        if (one.ready === null && !one.hasGap && end?.kind === 'lost') {
          one.hasGap = true;
          one.listener.lost?.(node, end.reason);
        }
        if (end?.kind === 'refused') this.refuse(one, end.text);
      }
    }
    this.isRunning = false;
    this.outageSinceMs = null;
  }

  private noteTrouble(trouble: string): void {
    const nowMs = this.transport.clock.now();
    this.trouble = trouble;
    this.outageSinceMs ??= nowMs;
    if (nowMs - this.outageSinceMs < OUTAGE_MS) return;
    this.outageSinceMs = Number.POSITIVE_INFINITY;
    for (const { listener, ready } of this.subscribed)
      if (ready === null) listener.outage?.(trouble);
  }

  /** Listens at one node. @returns how the stream ended; null if no reader is left */
  private listen(address: Address, answered: () => void): Promise<StreamEnd | null> {
    return new Promise((resolve) => {
      let watch: CutOffWatch | null = null;
      const ended = (end: StreamEnd | null) => {
        watch?.close();
        resolve(end);
      };
      const stream = new MessageStream(this.transport, address, {
        ready: () => {
          answered();
          this.stream = stream;
          this.preferred = null;
          this.outageSinceMs = null;
          for (const one of this.subscribed) this.subscribe(stream, one);
          if (this.slow.size > 0) stream.pause();
          watch = this.watch(stream);
        },
        message: (message) => {
          watch?.heard();
          this.deliver(message);
        },
        ended,
      });
      this.stop = () => {
        stream.close();
        ended(null);
      };
    });
  }

  private watch(stream: MessageStream): CutOffWatch {
    return new CutOffWatch(this.transport, stream.address, {
      addresses: () => this.addresses(),
      members: (members) => {
        if (members.length > 0) this.members = members;
      },
      leaderless: () =>
        this.noteTrouble(`${formatAddress(stream.address)}: the node has no leader`),
      healthy: () => {
        this.outageSinceMs = null;
      },
      cutOff: (better) => {
        this.preferred = better;
        stream.abandon('the node is cut off from the leader');
      },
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
