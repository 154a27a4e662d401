import { byteString } from '../../base/bytes/bytes.ts';
import type { Timer } from '../../platform/clock.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Address } from '../address.ts';
import type { AttemptOutcome } from '../nodes/connection.ts';
import type { Line } from '../nodes/line.ts';
import { isPassingRefusal } from '../nodes/login.ts';
import { CANT_CATCH_UP, CATCH_UP } from '../nodes/node-state.ts';
import type { Argument } from '../requests/argument.ts';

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
  /** Called exactly once, last. */
  ended(end: StreamEnd): void;
}

/** The interval between two PINGs, which show that the connection itself still works. */
const PING_MS = 1000;
/** A node that owes a reply and sends nothing for this long counts as lost. */
const SILENT_MS = 4000;

/** The messages of one node. Closing the line ends them. */
export class MessageStream {
  private readonly line: Line;
  private readonly handlers: MessageHandlers;
  private timer: Timer | null = null;

  constructor(line: Line, handlers: MessageHandlers) {
    this.line = line;
    this.handlers = handlers;
    // A node that lags behind would repeat messages to a reader that comes from another node.
    line.send(CATCH_UP, SILENT_MS, (outcome) => this.caughtUp(outcome));
  }

  get address(): Address {
    return this.line.node.address;
  }

  /** Subscribes to one more channel or pattern. @param done gets the node's refusal, or null */
  add(name: Argument, isPattern: boolean, done: (refusal: string | null) => void): void {
    this.line.send([isPattern ? 'PSUBSCRIBE' : 'SUBSCRIBE', name], SILENT_MS, (outcome) => {
      if (outcome.kind === 'reply')
        done(outcome.value.kind === 'error' ? outcome.value.text : null);
    });
  }

  remove(name: Argument, isPattern: boolean): void {
    this.line.send([isPattern ? 'PUNSUBSCRIBE' : 'UNSUBSCRIBE', name], SILENT_MS, () => {});
  }

  /** Stops the messages, which then wait in the network and at the node. */
  pause(): void {
    this.line.connection.pause();
  }

  resume(): void {
    this.line.connection.resume();
  }

  private caughtUp(outcome: AttemptOutcome): void {
    const { handlers, line } = this;
    const end = endOf(outcome);
    if (end !== null) {
      line.close(end.kind === 'lost' ? end.reason : end.text);
      handlers.ended(end);
      return;
    }
    line.connection.subscriber = {
      pushed: (reply) => {
        const message = messageIn(reply);
        if (message !== null) handlers.message(message);
        return message !== null;
      },
      closed: (reason) => {
        this.timer?.cancel();
        handlers.ended({ kind: 'lost', reason });
      },
    };
    this.pingLater();
    handlers.ready();
  }

  private pingLater(): void {
    this.timer = this.line.clock.timer(this.line.clock.now() + PING_MS, () => {
      this.line.send(['PING'], SILENT_MS, ({ kind }) => {
        if (kind === 'reply') this.pingLater();
      });
    });
  }
}

/** Why a stream can't begin after this outcome of its catch-up read; null if it can. */
function endOf(outcome: AttemptOutcome): StreamEnd | null {
  if (outcome.kind === 'refused') return { kind: 'refused', text: outcome.reason };
  if (outcome.kind !== 'reply') return { kind: 'lost', reason: outcome.reason };
  if (outcome.value.kind !== 'error' || CANT_CATCH_UP.test(outcome.value.text)) return null;
  const { text } = outcome.value;
  return isPassingRefusal(text) ? { kind: 'lost', reason: text } : { kind: 'refused', text };
}

/** Parses a message. @returns null for the reply to a command */
function messageIn(reply: RespValue): Message | null {
  if (reply.kind !== 'array') return null;
  const [kind, ...parts] = reply.items.map((item) => (item.kind === 'bulk' ? item.bytes : null));
  const word = kind == null ? '' : byteString(kind);
  if (word === 'message') return { channel: parts[0]!, pattern: null, text: parts[1]! };
  return word === 'pmessage' ? { channel: parts[1]!, pattern: parts[0]!, text: parts[2]! } : null;
}
