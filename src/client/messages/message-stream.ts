import { byteString } from '../../base/bytes.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { withoutArguments } from '../../protocol/errors.ts';
import { RespReader, type RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Address, formatAddress } from '../address.ts';
import { isPassingRefusal, loginRequest } from '../nodes/login.ts';
import type { ConnectionReport } from '../reports.ts';
import type { Argument } from '../requests/argument.ts';
import type { Login, Transport } from '../transport.ts';

/** A message that was published on a channel. */
export interface Message {
  readonly channel: Uint8Array;
  /** The pattern that the channel matches; null: the channel itself was subscribed to. */
  readonly pattern: Uint8Array | null;
  readonly text: Uint8Array;
}

/** Why there are no more messages. `refused`: an error reply, with its text. */
export type StreamEnd =
  | { readonly kind: 'refused'; readonly text: string }
  | { readonly kind: 'lost'; readonly reason: string };

export interface MessageHandlers {
  /** Called when the node has caught up with the leader, so that subscriptions may be added. */
  ready(): void;
  message(message: Message): void;
  /** Called exactly once, last, unless this side has closed the stream. */
  ended(end: StreamEnd): void;
}

/** The interval between two PINGs. */
const PING_MS = 1000;
/** A node that has sent nothing for this long counts as lost. */
const SILENT_MS = 4000;
const PING = encodeRequest(['PING']);
/** A read that names no key, so that users with access to only some keys may run it. */
export const ANY_READ = ['SCAN', '0', 'COUNT', '1'] as const;
/**
 * A node answers this read when it has applied everything that was committed before. Without it, a node
 * that lags behind would repeat messages to a reader that comes from another node.
 */
const CATCH_UP = encodeRequest(['READS', 'index', ...ANY_READ]);
/** Matches the errors of a node that can't run the catch-up read: an old build doesn't know it, and some
 *  users have no permission for it. */
const CANT_CATCH_UP = /^(NOPERM |ERR unknown command )/;

/** The messages of one node, over a connection of their own. */
export class MessageStream implements StreamHandlers {
  private readonly transport: Transport;
  readonly address: Address;
  private readonly handlers: MessageHandlers;
  private readonly stream: Stream;
  private readonly replies = new RespReader();
  private heardAtMs: number;
  private timer: Timer | null = null;
  /** The login that the node checks; null: none. */
  private login: Login | null = null;
  private isReady = false;
  /** The callbacks that wait for the replies to `add` and `remove`, oldest first. */
  private readonly asked: ((refusal: string | null) => void)[] = [];
  private isPaused = false;
  private isClosed = false;

  constructor(transport: Transport, address: Address, handlers: MessageHandlers) {
    this.transport = transport;
    this.address = address;
    this.handlers = handlers;
    this.heardAtMs = transport.clock.now();
    this.stream = transport.network.connect(address, this, transport.connectMs);
  }

  /** Subscribes to one more channel or pattern. @param done gets the node's refusal, or null */
  add(name: Argument, isPattern: boolean, done: (refusal: string | null) => void): void {
    this.asked.push(done);
    this.stream.write(encodeRequest([isPattern ? 'PSUBSCRIBE' : 'SUBSCRIBE', name]));
  }

  remove(name: Argument, isPattern: boolean): void {
    this.asked.push(() => {});
    this.stream.write(encodeRequest([isPattern ? 'PUNSUBSCRIBE' : 'UNSUBSCRIBE', name]));
  }

  /** Stops the messages, which then wait in the network and at the node. */
  pause(): void {
    this.isPaused = true;
    this.stream.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.heardAtMs = this.transport.clock.now();
    if (!this.isClosed) this.stream.resume();
  }

  close(): void {
    this.shut('no longer needed');
  }

  /** Gives up the node, as if the connection were lost. */
  abandon(reason: string): void {
    this.end({ kind: 'lost', reason });
  }

  private shut(reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.timer?.cancel();
    this.stream.destroy();
    this.report(this.isReady ? 'closed' : 'failed', reason);
  }

  private report(state: ConnectionReport['state'], reason: string): void {
    const channel = this.transport.reports?.connection;
    if (!channel?.hasSubscribers) return;
    channel.publish({ node: formatAddress(this.address), state, reason });
  }

  onOpen(): void {
    const { login } = this.transport;
    if (login) this.logIn(login);
    else this.stream.write(CATCH_UP);
    this.watch();
  }

  private logIn(login: Login): void {
    this.login = login;
    this.stream.write(loginRequest(login));
  }

  onBytes(chunk: Uint8Array): void {
    this.heardAtMs = this.transport.clock.now();
    this.replies.feed(chunk);
    while (!this.isClosed) {
      const reply = this.replies.next();
      if (reply === 'more') break;
      if ('protocolError' in reply) this.end({ kind: 'lost', reason: reply.protocolError });
      else this.take(reply);
    }
    this.replies.keep();
  }

  onEnd(): void {
    this.end({ kind: 'lost', reason: 'the node closed the connection' });
  }

  onDrain(): void {}

  onClose(): void {
    const reason = this.isReady ? 'the connection was lost' : 'the node does not answer';
    this.end({ kind: 'lost', reason });
  }

  private take(reply: RespValue): void {
    if (this.login !== null) {
      const { otherwise } = this.login;
      this.login = null;
      if (reply.kind !== 'error') this.stream.write(CATCH_UP);
      else if (otherwise && !isPassingRefusal(reply.text)) this.logIn(otherwise);
      else this.refused(withoutArguments(reply.text));
      return;
    }
    if (reply.kind === 'error') {
      const done = this.isReady ? this.asked.shift() : undefined;
      if (done !== undefined) done(reply.text);
      else if (CANT_CATCH_UP.test(reply.text)) this.accepted();
      else this.refused(reply.text);
      return;
    }
    if (!this.isReady) {
      this.accepted();
      return;
    }
    if (reply.kind !== 'array') return;
    const [kind, ...parts] = reply.items.map((item) => (item.kind === 'bulk' ? item.bytes : null));
    const word = kind == null ? '' : byteString(kind);
    if (word === 'message') {
      const [channel, text] = parts;
      this.handlers.message({ channel: channel!, pattern: null, text: text! });
    } else if (word === 'pmessage') {
      const [pattern, channel, text] = parts;
      this.handlers.message({ channel: channel!, pattern: pattern!, text: text! });
    } else if (word.endsWith('subscribe')) {
      this.asked.shift()?.(null);
    }
  }

  private accepted(): void {
    if (this.isReady) return;
    this.isReady = true;
    this.report('open', '');
    this.handlers.ready();
  }

  private refused(text: string): void {
    if (isPassingRefusal(text)) this.end({ kind: 'lost', reason: text });
    else this.end({ kind: 'refused', text });
  }

  /** Sends PINGs, because a frozen or unreachable node doesn't close its connections. */
  private watch(): void {
    const { clock } = this.transport;
    this.timer = clock.timer(clock.now() + PING_MS, () => {
      if (!this.isPaused && clock.now() - this.heardAtMs > SILENT_MS) {
        this.end({ kind: 'lost', reason: 'the node does not answer' });
        return;
      }
      // Until the stream is ready, the reply to a PING could be mistaken for the reply to CATCH_UP.
      if (this.isReady) this.stream.write(PING);
      this.watch();
    });
  }

  private end(end: StreamEnd): void {
    if (this.isClosed) return;
    this.shut(end.kind === 'lost' ? end.reason : end.text);
    this.handlers.ended(end);
  }
}
