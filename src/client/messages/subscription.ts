import { limitArguments } from '../checks/argument-counts.ts';
import { withText } from '../context/codec.ts';
import type { Timers } from '../context/timers.ts';
import type { Inbox } from './inbox.ts';
import type { MessageHub } from './message-hub.ts';

export type { SubscribeOptions } from './inbox.ts';

export interface ReceivedMessage {
  readonly channel: string;
  /** Reading it throws `UsageError` if the message isn't UTF-8. */
  readonly text: string;
  readonly bytes: Uint8Array;
}

/**
 * The messages of a channel:
 *
 *     await using news = await db.subscribe('news');
 *     for await (const message of news) console.log(message);
 *
 * It collects messages until it is closed, also before a loop and after a `break`. It keeps up to 4 MiB
 * of unread ones while no loop runs, and 40 MiB while one does. Beyond that, it drops them and calls
 * `onGap`.
 */
export class Subscription implements AsyncIterable<string> {
  readonly name: string;
  readonly isPattern: boolean;
  private readonly hub: MessageHub;
  private readonly timers: Timers;
  private readonly inbox: Inbox;

  constructor(hub: MessageHub, timers: Timers, inbox: Inbox) {
    this.hub = hub;
    this.timers = timers;
    this.inbox = inbox;
    this.name = inbox.name;
    this.isPattern = inbox.isPattern;
  }

  /** The text of each message. */
  async *[Symbol.asyncIterator](): AsyncGenerator<string, void, undefined> {
    for await (const { text } of this.messages()) yield text;
  }

  /** The messages with their channels, for patterns. */
  async *messages(): AsyncGenerator<ReceivedMessage, void, undefined> {
    const release = this.timers.keepRunning();
    try {
      for await (const { channel, text: bytes } of this.inbox.read()) {
        yield withText(withText({ bytes }, 'channel', channel, channel), 'text', bytes, channel);
      }
    } finally {
      release();
    }
  }

  /** Unsubscribes. A running loop gets the messages that have already arrived, and then ends. */
  close(): void {
    if (this.inbox.hasEnded) return;
    this.hub.remove(this.inbox);
    this.inbox.ended(null);
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}

limitArguments('subscription', Subscription.prototype, { messages: 0, close: 0 });
