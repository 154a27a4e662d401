import { settlable } from '../../base/settlable.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { PendingCall } from '../calls/answer.ts';
import { nameOf } from '../context/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { aborted, Cancellation } from '../context/cancellation.ts';
import { isOutage, withoutDoubt } from '../context/outage.ts';
import { UnavailableError, UnknownOutcomeError, withKey } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { Keeper, VALUE_BYTES_MAX } from './keeper.ts';

/** The size of a change without its key and value, roughly. */
const CHANGE_BYTES = 256;
/** A change follows this many pending bytes for each ms of the TTL. More count as a burst. */
const BACKLOG_BYTES_PER_MS = 25;
/** After more than this, a change may come to need priority, so no call on its key may follow it. */
const FOLLOWED_BYTES_PER_MS = 2;
/** A change gets priority once it has held up a renewal for this share of the TTL. */
const HURRY = 0.1;

export type Send = (request: readonly Argument[]) => Promise<RespValue>;
/** Whether a change has taken effect, or why it has failed. */
export type Result = boolean | Error;

export interface Change {
  /** The value as JSON; empty for a deletion. */
  readonly text: string;
  /** When the program has made the call. */
  readonly sinceMs: number;
  /** It isn't sent before this promise has resolved. */
  readonly after?: Promise<unknown> | undefined;
  /** Adjacent changes with the same function share one call of it. @returns a result for each text */
  write(send: Send, texts: readonly string[]): Promise<readonly Result[]>;
}

interface Queued {
  readonly change: Change;
  /** The client's last write before this change, if that was pending. */
  readonly earlier: Promise<unknown> | null;
  /** Aborted when later calls on the key may be sent. */
  readonly sent: Cancellation;
  /** Aborted with the `Result`. */
  readonly ended: Cancellation;
}

/**
 * Lets a held key have one command in flight.
 *
 * A change is an ordinary command, which is sent at once if the key is idle. So it keeps its place among
 * the program's calls. But it holds up the renewals until it is answered. In a burst it therefore stays
 * here until the earlier writes have ended, and is then sent with priority.
 */
export class ChangeQueue {
  private readonly caller: Caller;
  private readonly key: string;
  private readonly ttlMs: number;
  private readonly waiting = new Set<Queued>();
  private isDraining = false;
  /** Resolves when all steps so far have ended; null if they have. */
  private last: Promise<void> | null = null;
  /** The pending command of a change; null if there is none. */
  private writing: PendingCall | null = null;
  /** Whether that command is short enough for the priority connection. */
  private mayHurry = false;
  /** When the cluster last answered a command of this key. */
  private answeredAtMs = Number.NEGATIVE_INFINITY;

  constructor(caller: Caller, key: string, ttlMs: number) {
    this.caller = caller;
    this.key = key;
    this.ttlMs = ttlMs;
  }

  get deadlineMs(): number {
    return this.caller.timeoutMs + this.ttlMs;
  }

  noteAnswer(): void {
    this.answeredAtMs = this.caller.nowMs;
  }

  /** Runs a step after the one in flight, and before the changes that wait. */
  inOrder<T>(step: () => Promise<T>): Promise<T> {
    const result = this.last?.then(step) ?? step();
    const end = () => {
      if (this.last === last) this.last = null;
    };
    const last: Promise<void> = result.then(end, (error: unknown) => {
      if (isOutage(error)) this.caller.unsent.noteOutage();
      end();
    });
    this.last = last;
    return result;
  }

  /** Tells that a renewal is due, which the change in flight must not hold up for long. */
  async hurry(): Promise<void> {
    const { caller, last, writing } = this;
    if (writing === null || !this.mayHurry) return;
    const ended = new Cancellation();
    void last?.then(() => ended.cancel(null));
    while (!ended.aborted && !caller.client.isClosed) {
      await caller.timers.pause(HURRY * this.ttlMs, ended);
      if (!ended.aborted) this.writing?.hurry?.();
    }
  }

  /** Makes a change. It fails after a timeout without an answer, although its command may go on. */
  async add(change: Change): Promise<boolean> {
    const { caller, key, waiting } = this;
    const { client, releases, timeoutMs, timers, unsent } = caller;
    const [sent, ended] = [new Cancellation(), new Cancellation()];
    const one = { change, earlier: client.pendingWrite, sent, ended };
    waiting.add(one);
    if (!this.isDraining) void this.drain();
    if (!sent.aborted) unsent.queue(nameOf(key), aborted(sent));
    const over = settlable();
    if (waiting.has(one)) releases.follow(over.promise, change.text !== '');
    const untilMs = caller.nowMs + (unsent.timeLeftMs(change.sinceMs) ?? timeoutMs);
    const leftMs = () => Math.max(untilMs, this.answeredAtMs + timeoutMs) - caller.nowMs;
    do await timers.pause(Math.max(0, leftMs()), ended);
    while (!ended.aborted && leftMs() >= 1 && !client.isClosed);
    // Its command has just ended, as when another change of its batch has withdrawn it.
    if (!ended.aborted && !waiting.has(one) && this.writing === null) await aborted(ended);
    const result = ended.aborted ? (ended.reason as Result) : this.giveUp(one);
    if (isOutage(result)) unsent.noteOutage();
    waiting.delete(one);
    sent.cancel(null);
    over.resolve();
    if (typeof result === 'boolean') return result;
    throw result;
  }

  /** Waits for the client's pending calls, by sending a read after them. */
  async afterCalls(): Promise<void> {
    await this.caller.askDirectly(['KEYREV', this.key], { reads: 'log' }).catch((error) => {
      throw withoutDoubt(error);
    });
  }

  /** Withdraws a change, unless it may have reached a leader. */
  private giveUp(one: Queued): Error {
    const { key, writing } = this;
    const message = `${key}: the cluster hasn't answered in time`;
    if (!this.waiting.has(one)) {
      if (writing?.mayBeApplied !== false) return withKey(key, new UnknownOutcomeError(message));
      writing.giveUp('the call has timed out');
    }
    return withKey(key, new UnavailableError(message));
  }

  /** Sends the changes that wait. Never rejects. */
  private async drain(): Promise<void> {
    this.isDraining = true;
    while (this.waiting.size > 0) {
      const batch = this.nextBatch();
      const results = await this.send(batch).catch((error: Error) => batch.map(() => error));
      for (const [i, one] of batch.entries()) {
        this.waiting.delete(one);
        one.ended.cancel(results[i]);
      }
    }
    this.isDraining = false;
  }

  private nextBatch(): readonly Queued[] {
    const batch: Queued[] = [];
    let bytes = 0;
    for (const one of this.waiting) {
      bytes += this.sizeOf(one);
      const fits = bytes <= VALUE_BYTES_MAX && one.change.write === batch[0]?.change.write;
      if (batch.length > 0 && !fits) break;
      batch.push(one);
    }
    return batch;
  }

  private async send(batch: readonly Queued[]): Promise<readonly Result[]> {
    const { client } = this.caller;
    const { change, earlier } = batch.at(-1)!;
    // A longer value would delay the renewals of all leases, so it gets no priority.
    const isShort = change.text.length <= VALUE_BYTES_MAX;
    const bytes = batch.reduce((sum, one) => sum + this.sizeOf(one), 0);
    const attempt = (hasWaited: boolean) => {
      const step = () =>
        this.inOrder(async () => {
          const isBurst = client.backlogBytes > BACKLOG_BYTES_PER_MS * this.ttlMs;
          return isBurst && !hasWaited ? null : await this.write(batch, isShort, isBurst);
        });
      return isShort ? Keeper.of(this.caller).values.run(bytes, step) : step();
    };
    if (change.after !== undefined) await change.after;
    // A write never follows a read on its key. It waits here, where it holds up no renewal.
    const onKey = client.pendingOn(this.key);
    if (onKey !== null) await onKey;
    const results = await attempt(false);
    if (results !== null) return results;
    await (isShort ? earlier : this.afterCalls());
    return (await attempt(true))!;
  }

  private async write(
    batch: readonly Queued[],
    isShort: boolean,
    isBurst: boolean,
  ): Promise<readonly Result[]> {
    const { caller, deadlineMs } = this;
    const live = batch.filter((one) => this.waiting.delete(one));
    if (live.length === 0) return [];
    const hasPriority = isShort && isBurst;
    const onPending = (call: PendingCall | null) => {
      this.writing = call;
      this.mayHurry = isShort;
    };
    const send: Send = async (request) => {
      const reply = await caller.askDirectly(request, { deadlineMs, hasPriority, onPending });
      this.noteAnswer();
      return reply;
    };
    if (caller.client.backlogBytes <= FOLLOWED_BYTES_PER_MS * this.ttlMs)
      for (const { sent } of live) sent.cancel(null);
    const texts = live.map(({ change }) => change.text);
    const results = await live[0]!.change.write(send, texts);
    return batch.map((one) => results[live.indexOf(one)] ?? false);
  }

  private sizeOf({ change }: Queued): number {
    return this.key.length + change.text.length + CHANGE_BYTES;
  }
}
