import {
  checkedOptions,
  flag,
  listener,
  type OptionRules,
  orNull,
} from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import { type ReplyError, UnavailableError } from '../errors.ts';
import type { Listener } from './message-hub.ts';
import type { Message } from './message-stream.ts';

/** The options of `db.subscribe`. */
export interface SubscribeOptions {
  /** Whether the channel's name is a pattern, such as `news.*`. */
  readonly pattern?: boolean;
  /** Called when messages may be missing, because the connection was lost or too many were unread. Read
   *  the data that matters again. Default: a process warning. */
  readonly onGap?: () => void;
  /** Called when no node has been able to deliver messages for some seconds. The subscription goes on by
   *  itself. Default: a process warning. */
  readonly onProblem?: (error: Error) => void;
}

const OPTIONS: OptionRules<SubscribeOptions> = {
  pattern: orNull(flag),
  onGap: listener,
  onProblem: listener,
};

const MIB = 1024 * 1024;
/** How much may arrive while no loop reads the subscription. */
const UNREAD_BYTES_MAX = 4 * MIB;
/** How many bytes of messages a reading loop may fall behind. It is more than a node keeps for a slow
 *  client. */
const BEHIND_BYTES_MAX = 40 * MIB;
/** The limit on the number of messages, because short ones need much more memory than their bytes. */
const MESSAGES_MAX = 500_000;

/**
 * The messages of one subscription that the program hasn't read yet.
 *
 * All subscriptions of a client share a connection, so a slow one must not stop it. At its limit, an
 * inbox drops what it has and reports a gap. Every message after that report is delivered, or followed by
 * another report.
 */
export class Inbox implements Listener {
  readonly name: string;
  readonly isPattern: boolean;
  private readonly caller: Caller;
  private readonly options: SubscribeOptions;
  /** The oldest messages, in reverse order. */
  private front: Message[] = [];
  private back: Message[] = [];
  private bytes = 0;
  private readers = 0;
  /** The bytes of unread messages that the last `for await` loop has left for the next one. */
  private leftBytes = 0;
  private end: { readonly error: ReplyError | null } | null = null;
  private sleepers: (() => void)[] = [];

  constructor(caller: Caller, name: string, options: SubscribeOptions) {
    this.options = checkedOptions('subscribe', options, OPTIONS);
    this.caller = caller;
    this.name = name;
    this.isPattern = this.options.pattern ?? false;
  }

  get hasEnded(): boolean {
    return this.end !== null;
  }

  /** Takes one message at a time, so a loop that ends early leaves the others for the next one. */
  async *read(): AsyncGenerator<Message, void, undefined> {
    this.readers++;
    try {
      for (;;) {
        const message = this.take();
        if (message !== undefined) yield message;
        else if (this.end === null) await new Promise<void>((wake) => this.sleepers.push(wake));
        else if (this.end.error === null) return;
        else throw this.end.error;
      }
    } finally {
      this.readers--;
      this.leftBytes = this.bytes;
    }
  }

  message(message: Message): void {
    const unreadMax = Math.min(this.leftBytes + UNREAD_BYTES_MAX, BEHIND_BYTES_MAX);
    const isFull =
      this.bytes > (this.readers > 0 ? BEHIND_BYTES_MAX : unreadMax) ||
      this.front.length + this.back.length >= MESSAGES_MAX;
    if (isFull) {
      this.front = [];
      this.back = [];
      this.bytes = 0;
      this.leftBytes = 0;
    }
    // The bytes are copied, because another subscription may get the same ones.
    this.back.push({ ...message, text: new Uint8Array(message.text) });
    this.bytes += message.text.length;
    this.wake();
    if (isFull) this.reportGap('messages were dropped, because too many were unread');
  }

  gap(): void {
    this.reportGap('messages may be missing, because a connection was lost');
  }

  outage(reason: string): void {
    const error = new UnavailableError(`no node delivers messages: ${reason}`);
    this.caller.report(this.name, error, this.options.onProblem);
  }

  ended(error: ReplyError | null): void {
    this.end = { error };
    this.wake();
    if (error !== null && this.readers === 0)
      this.caller.report(this.name, error, this.options.onProblem);
  }

  private take(): Message | undefined {
    if (this.front.length === 0) [this.front, this.back] = [this.back.reverse(), this.front];
    const message = this.front.pop();
    this.bytes -= message?.text.length ?? 0;
    return message;
  }

  private wake(): void {
    if (this.sleepers.length > 0) for (const wake of this.sleepers.splice(0)) wake();
  }

  private reportGap(why: string): void {
    const { onGap } = this.options;
    this.caller.report(this.name, why, onGap && (() => onGap()));
  }
}
