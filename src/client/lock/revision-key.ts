import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, commandError } from '../context/caller.ts';
import { LatestValue, UNREAD } from '../context/latest-values.ts';
import { LockLostError, UnknownOutcomeError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { textOf } from '../requests/keys.ts';
import { sentBy } from '../requests/method-names.ts';
import { repliesOf, transactionRequest } from '../requests/transaction.ts';
import type { CancelSignal } from '../transport.ts';
import { ChangeQueue, type Result, type Send, type Write } from './change-queue.ts';
import { Keeper } from './keeper.ts';
import type { RenewalBatches, Renewed } from './renewal-batches.ts';

const CANT_RETURN =
  "can't return until you set it: a command has replaced its value, which was gone before it could be read";

/** A held key as its holder has last written it. */
export interface Written {
  readonly text: string;
  readonly revision: number;
}

/** Decides whether a write may replace the holder's own value, or an absent key (null). */
export type Condition = (present: Written | null) => boolean;

/**
 * A held key as the cluster stores it: plain JSON that expires.
 *
 * The value names no owner, and a successor may write the same one. So only the revision shows that the
 * key is still this holder's. Each write is guarded by it, and reads the next one in the same step. Two
 * rules keep the revision known:
 *
 * - One command is in flight at a time (change-queue.ts).
 * - A write is retried in its session for a whole TTL longer than other calls, so it gets its reply after
 *   any outage that the key survives. If it gets none, the next guard fails, and the key expires.
 */
export class RevisionKey {
  readonly ttlMs: number;
  readonly latest: LatestValue;
  private readonly caller: Caller;
  private readonly batches: RenewalBatches;
  private readonly queue: ChangeQueue;
  private readonly key: string;
  /** The value that the key has at `revision`. */
  private text: string;
  /** The revision of this holder's last write; null once the key is known to be another's, or gone. */
  private revision: number | null = null;
  /** Whether the deletion has begun. No renewal follows it, even if it fails. */
  private isDeleting = false;
  /** Whether `regain` waits for a renewal. */
  isReturning = false;

  constructor(caller: Caller, key: string, text: string, ttlMs: number) {
    this.caller = caller;
    this.batches = Keeper.of(caller).batches;
    this.key = key;
    this.text = text;
    this.latest = new LatestValue(text);
    this.ttlMs = Math.ceil(ttlMs);
    this.queue = new ChangeQueue(caller, key, this.ttlMs);
  }

  /** The holder's last write; null if the key is known to be lost. */
  get written(): Written | null {
    const { revision, text } = this;
    return revision === null ? null : { revision, text };
  }

  /** Writes the key, whoever has it. It is the first command. */
  async take(check: Promise<unknown> | undefined): Promise<void> {
    const send: Send = async (request) =>
      (await this.caller.ask(sentBy('map.hold', request), undefined, check)).take().value;
    const [result] = await this.overwrite(send, [this.text]);
    if (typeof result !== 'boolean') throw result;
  }

  /** Extends the TTL. @returns false if the key is lost */
  renew(): Promise<boolean> {
    void this.queue.hurry();
    return this.queue.inOrder(async () => {
      const { key, revision } = this;
      if (revision === null || this.isDeleting) return false;
      const command = ['PEXPIRE', key, String(this.ttlMs)];
      const { deadlineMs } = this.queue;
      const guard = { key, revision };
      const renewal = { lease: this, kind: 'held key', command, guard, deadlineMs } as const;
      const next = revisionAfter(await this.batches.send(renewal));
      this.queue.noteAnswer();
      // For a lost key, the guard that has failed may be that of a different key. `regain` finds out.
      if (next !== null || !this.isReturning) this.revision = next;
      return next !== null;
    });
  }

  /** Renews a lost key if it has outlasted the doubt about it, and writes it again if it is absent. */
  async regain(leaving: CancelSignal): Promise<boolean> {
    this.isReturning = true;
    const isRenewed = await this.renew().finally(() => {
      this.isReturning = false;
    });
    if (isRenewed) return true;
    const { revision: before } = this;
    const { settled } = this.latest;
    if (settled !== null) await settled;
    return await this.queue.inOrder(async () => {
      if (leaving.aborted || this.isDeleting) return false;
      // A change has just written it.
      if (this.revision !== null && this.revision !== before) return true;
      if (this.caller.latestValues.isReplaced(this.key, this.latest)) return false;
      const { deadlineMs } = this.queue;
      const { value } = this.latest;
      if (value === UNREAD) throw new LockLostError(`${this.key} ${CANT_RETURN}`);
      const command = this.setting(value, ['NX', 'LEASE']);
      const found = await this.batches.send({ lease: this, kind: 'return', command, deadlineMs });
      if (numberIn(found.revision) !== this.revision) this.revision = revisionAfter(found);
      if (revisionAfter(found) === null) return false;
      this.text = textOf(value);
      return true;
    });
  }

  /** Changes the value. A lost key returns with it. @returns false if the key is lost */
  set(text: string, sinceMs: number): Promise<boolean> {
    return this.queue.add({ text, sinceMs, writes: [this.change, this.overwrite] });
  }

  /**
   * Like `set`, but it also writes an absent key, and has no later effect if it returns false.
   * @param allows null to write in any case, which takes a lost key back as `take` would
   * @param ttlMs with `allows`, a TTL that is longer than the holder's takes the key from it
   */
  replace(text: string, sinceMs: number, allows: Condition | null, ttlMs = 0): Promise<boolean> {
    if (allows === null) return this.queue.add({ text, sinceMs, writes: [this.overwrite] });
    const write: Write = async (send, texts) => {
      const [own] = allows(this.written) ? await this.write(send, texts, ['XX'], ttlMs) : [];
      return own || !allows(null) ? [own ?? false] : await this.write(send, texts, ['NX'], ttlMs);
    };
    return this.queue.add({ text, sinceMs, writes: [write] });
  }

  /**
   * Deletes the key, even if another client holds it. Unlike `release`, a refusal is final.
   * @param after the writes that it must not overtake
   * @returns whether the key existed
   */
  delete(sinceMs: number, after: Promise<unknown> | undefined): Promise<boolean> {
    const write = async (send: Send) => {
      const deleted = await send(['DEL', this.key]);
      this.revision = null;
      this.isDeleting = true;
      return [numberIn(deleted) === 1];
    };
    return this.queue.add({ text: '', sinceMs, after, writes: [write] });
  }

  /** Deletes the key, after the client's earlier writes. @returns false if it was lost */
  async release(): Promise<boolean> {
    if (this.revision !== null && this.caller.client.hasPending) await this.queue.afterCalls();
    return await this.queue.inOrder(async () => {
      if (this.revision === null) return false;
      this.isDeleting = true;
      const command = ['DELEX', this.key, 'IFREV', String(this.revision)];
      const { reply } = await this.batches.send({ lease: this, kind: 'release', command });
      this.revision = null;
      return numberIn(reply) === 1;
    });
  }

  private readonly overwrite: Write = (send, texts) => this.write(send, texts, []);

  private readonly change: Write = (send, texts) =>
    this.write((request) => send(sentBy('set', request)), texts, ['XX'], 0, true);

  private setting(text: Argument, words: readonly string[], ttlMs = 0): readonly Argument[] {
    return ['SET', this.key, text, 'PX', String(Math.max(ttlMs, this.ttlMs)), ...words];
  }

  /** Stores values, and notes the last one for a return. @param evenIfLost although it isn't stored */
  private async write(
    send: Send,
    texts: readonly string[],
    condition: readonly ('NX' | 'XX')[],
    ttlMs = 0,
    evenIfLost = false,
  ): Promise<Result[]> {
    const end = this.latest.begin();
    try {
      const results = await this.store(send, texts, condition, ttlMs);
      const isLost = results.at(-1) === false;
      end((isLost && evenIfLost ? texts.at(-1) : texts[results.lastIndexOf(true)]) ?? null);
      return results;
    } catch (error) {
      // The old value may be replaced, and a write with an unknown outcome may take effect late.
      const mayReplace = error instanceof UnknownOutcomeError && !condition.includes('NX');
      end(mayReplace ? texts.at(-1)! : null);
      throw error;
    }
  }

  /** Writes all values in one transaction, so a feed shows each. The revision guards XX. */
  private async store(
    send: Send,
    texts: readonly string[],
    condition: readonly ('NX' | 'XX')[],
    ttlMs: number,
  ): Promise<Result[]> {
    const { key, revision } = this;
    const isGuarded = condition.includes('XX');
    if (isGuarded && revision === null) return texts.map(() => false);
    const guards = isGuarded ? [{ key, revision: revision! }] : [];
    const sets = texts.map((text) => this.setting(text, [...condition, 'LEASE'], ttlMs));
    const request = transactionRequest([...sets, ['KEYREV', key]], guards);
    const replies = repliesOf(await send(sentBy('map.set', request))) ?? [];
    return texts.map((text, i) => {
      const reply = replies[i];
      if (reply?.kind === 'error') return commandError(['SET', key], reply.text, '');
      const next = revisionAfter({ reply, revision: replies.at(-1) });
      if (next === null && isGuarded) this.revision = null;
      // The holder never learns the revision of a value that outlasts it, so it can't delete that value.
      if (next !== null && ttlMs <= this.ttlMs) [this.revision, this.text] = [next, text];
      return next !== null;
    });
  }
}

/** The number in a reply, or the first of a list; null if there is none. */
function numberIn(reply: RespValue | undefined): number | null {
  if (reply?.kind === 'array') return numberIn(reply.items[0]);
  return reply?.kind === 'integer' ? Number(reply.value) : null;
}

/** The key's revision after a write; null if it hasn't taken effect. */
const revisionAfter = ({ reply, revision }: Renewed): number | null =>
  reply?.kind === 'simple' || numberIn(reply) === 1 ? numberIn(revision) : null;

/** Whether a command is one that a holder sends periodically: a renewal, or an attempt to return. */
export const keepsHeldKey = (args: readonly Argument[]): boolean =>
  args[0] === 'TRANSACTION' &&
  args.includes('KEYREV') &&
  (args.includes('PEXPIRE') || args[7] === 'NX');
