import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { PendingCall } from '../calls/answer.ts';
import { nameOf } from '../checks/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { aborted, Cancellation } from '../context/cancellation.ts';
import { isOutage } from '../context/outage.ts';
import { UnavailableError, UnknownOutcomeError, withKey } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { Keeper, VALUE_BYTES_MAX } from './keeper.ts';
import { BATCH_BYTES_MAX } from './renewal-batches.ts';

/** The size of a change without its key and value, roughly. */
const CHANGE_BYTES = 256;
/** A change gets priority once it has held up a renewal for this share of the TTL. */
const HURRY = 0.1;

export type Send = (request: readonly Argument[]) => Promise<RespValue>;
/** Whether a change has taken effect, or why it has failed. */
export type Result = boolean | Error;
/** Makes the changes of a batch. @returns a result for each text */
export type Write = (send: Send, texts: readonly string[]) => Promise<readonly Result[]>;

export interface Change {
  /** The value as JSON; empty for a deletion. */
  readonly text: string;
  /** When the program has made the call. */
  readonly sinceMs: number;
  /** It isn't sent before this promise has resolved. */
  readonly after?: Promise<unknown> | undefined;
  /** It joins the last batch if that has one of these functions. A new batch gets the first. */
  readonly writes: readonly [Write, ...Write[]];
}

class Batch {
  /** The changes whose calls still wait, each with its result once there is one. */
  readonly changes = new Map<Change, Result | null>();
  /** Aborted when later calls on the key may be sent. */
  readonly sent = new Cancellation();
  /** Aborted with the error of the whole batch, if it has one. */
  readonly ended = new Cancellation();
  bytes = 0;
  /** The client's last write before these changes, if that was pending. */
  earlier: Promise<unknown> | null = null;
  /** The pending command; null if it has ended, and undefined before it begins. */
  call: PendingCall | null | undefined;
}

/** Runs steps one after the other. The first starts immediately. */
class Sequence {
  /** Resolves when all steps so far have ended; null if they have. */
  private last: Promise<void> | null = null;

  run<T>(step: () => Promise<T>, onError?: (error: unknown) => void): Promise<T> {
    const result = this.last?.then(step) ?? step();
    const end = () => {
      if (this.last === last) this.last = null;
    };
    const last: Promise<void> = result.then(end, (error: unknown) => {
      onError?.(error);
      end();
    });
    this.last = last;
    return result;
  }
}

/**
 * Lets a held key have one command in flight. The changes that are called meanwhile share the next one.
 *
 * A change is an ordinary command, so it keeps its place among the program's calls. But it holds up the
 * key's renewals until it is answered. If more bytes are pending than a batch of renewals has, it
 * therefore stays here until the earlier writes have ended, and is then sent with priority.
 */
export class ChangeQueue {
  readonly deadlineMs: number;
  private readonly caller: Caller;
  private readonly key: string;
  private readonly ttlMs: number;
  private readonly batches = new Sequence();
  private readonly commands = new Sequence();
  /** The last batch, until its turn has come. */
  private open: { readonly batch: Batch; readonly write: Write } | null = null;
  /** The last batch that was sent, unless it is too long for the priority connection. */
  private hurriable: Batch | null = null;
  /** When the cluster last answered a command of this key. */
  private answeredAtMs = Number.NEGATIVE_INFINITY;

  constructor(caller: Caller, key: string, ttlMs: number) {
    this.caller = caller;
    this.key = key;
    this.ttlMs = ttlMs;
    this.deadlineMs = caller.timeoutMs + ttlMs;
  }

  /** Runs a step after the one in flight, and before the changes that wait. */
  inOrder<T>(step: () => Promise<T>): Promise<T> {
    return this.commands.run(step, this.noteError);
  }

  /** Restarts the timeout of the changes that wait, because the cluster has answered. */
  noteAnswer(): void {
    this.answeredAtMs = this.caller.nowMs;
  }

  /** Tells that a renewal is due, which the change in flight must not hold up for long. */
  async hurry(): Promise<void> {
    const { caller, hurriable: batch } = this;
    while (batch?.ended.aborted === false && !caller.client.isClosed) {
      await caller.timers.pause(HURRY * this.ttlMs, batch.ended);
      batch.call?.hurry?.();
    }
  }

  /** Makes a change. It fails after a timeout without an answer, although its command may continue. */
  async add(change: Change): Promise<boolean> {
    const { releases, unsent } = this.caller;
    const batch = this.join(change);
    const outcome = this.outcomeOf(change, batch);
    if (!batch.sent.aborted) {
      unsent.queue(nameOf(this.key), Promise.race([aborted(batch.sent), outcome]));
      releases.follow(outcome, change.text !== '');
    }
    const result = await outcome;
    if (typeof result === 'boolean') return result;
    this.noteError(result);
    throw result;
  }

  private readonly noteError = (error: unknown): void => {
    if (isOutage(error)) this.caller.unsent.noteOutage();
  };

  private join(change: Change): Batch {
    const { open } = this;
    const bytes = this.key.length + change.text.length + CHANGE_BYTES;
    const fits =
      open && change.writes.includes(open.write) && open.batch.bytes + bytes <= VALUE_BYTES_MAX;
    const batch = fits ? open.batch : new Batch();
    batch.changes.set(change, null);
    batch.bytes += bytes;
    batch.earlier = this.caller.client.pendingWrite;
    if (fits) return batch;
    this.open = { batch, write: change.writes[0] };
    const end = (error: unknown) => batch.ended.cancel(error);
    this.batches.run(() => this.send(batch, change)).then(end, end);
    return batch;
  }

  /** Waits for a change. At its timeout it is withdrawn, unless it may have reached a leader. */
  private async outcomeOf(change: Change, batch: Batch): Promise<Result> {
    const { caller, key } = this;
    const { client, timeoutMs, timers, unsent } = caller;
    const { changes, ended } = batch;
    const untilMs = caller.nowMs + (unsent.timeLeftMs(change.sinceMs) ?? timeoutMs);
    const leftMs = () => Math.max(untilMs, this.answeredAtMs + timeoutMs) - caller.nowMs;
    do await timers.pause(Math.max(0, leftMs()), ended);
    while (!ended.aborted && leftMs() >= 1 && !client.isClosed);
    // Its command has just ended, as when another change of its batch has withdrawn it.
    if (batch.call === null) await aborted(ended);
    if (ended.aborted) return changes.get(change) ?? (ended.reason as Error);
    changes.delete(change);
    const message = `${key}: the cluster hasn't answered in time`;
    if (batch.call?.mayBeApplied) return withKey(key, new UnknownOutcomeError(message));
    batch.call?.giveUp('the call has timed out');
    return withKey(key, new UnavailableError(message));
  }

  private async send(batch: Batch, { after, text, writes }: Change): Promise<void> {
    const { caller, key } = this;
    if (this.open?.batch === batch) this.open = null;
    // A longer value would delay the renewals of all leases, so it gets no priority.
    const isShort = text.length <= VALUE_BYTES_MAX;
    const attempt = (hasWaited: boolean) => {
      const step = () =>
        this.inOrder(async () => {
          const isBurst = caller.client.backlogBytes > BATCH_BYTES_MAX;
          if (isBurst && !hasWaited) return false;
          if (!isBurst) batch.sent.cancel(null);
          this.hurriable = isShort ? batch : null;
          await this.write(batch, writes[0], isShort && isBurst);
          return true;
        });
      return isShort ? Keeper.of(caller).values.run(batch.bytes, step) : step();
    };
    if (after !== undefined) await after;
    // A write never follows a read on its key. It waits here, where it holds up no renewal.
    const onKey = caller.client.pendingOn(key);
    if (onKey !== null) await onKey;
    if (await attempt(false)) return;
    await (isShort ? batch.earlier : this.afterCalls());
    await attempt(true);
  }

  /** Waits for the client's pending calls, by sending a read after them. Never rejects. */
  async afterCalls(): Promise<void> {
    await this.caller.askDirectly(['KEYREV', this.key], { reads: 'log' }).catch(() => {});
  }

  private async write(batch: Batch, write: Write, hasPriority: boolean): Promise<void> {
    const { caller, deadlineMs } = this;
    const changes = [...batch.changes.keys()];
    if (changes.length === 0) return;
    const onPending = (call: PendingCall | null) => {
      batch.call = call;
    };
    const send: Send = (request) =>
      caller.askDirectly(request, { deadlineMs, hasPriority, onPending }).then((reply) => {
        this.noteAnswer();
        return reply;
      });
    const texts = changes.map(({ text }) => text);
    batch.call = null;
    // Changes that have only joined use their own function if the others were withdrawn.
    const { writes } = changes.find((one) => one.writes[0] === write) ?? changes[0]!;
    const results = await writes[0](send, texts);
    for (const [i, change] of changes.entries()) batch.changes.set(change, results[i]!);
  }
}
