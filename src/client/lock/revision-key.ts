import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { PendingCall } from '../calls/answer.ts';
import { type Caller, checkReplies } from '../context/caller.ts';
import { withoutDoubt } from '../context/outage.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { type Guard, repliesOf, transactionRequest } from '../requests/transaction.ts';
import { Keeper, VALUE_BYTES_MAX } from './keeper.ts';

/** The size of a change without its value, roughly. */
const CHANGE_BYTES = 256;

type Send = (request: readonly Argument[]) => Promise<RespValue>;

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
 * - One command is in flight at a time.
 * - A write is retried in its session for a whole TTL longer than other calls, so it gets its reply after
 *   any outage that the key survives. If it gets none, the next guard fails, and the key expires.
 *
 * A change or release in flight therefore holds up the renewals. So it has priority like them, and first
 * waits for the calls that it must not overtake, while the renewals go on.
 */
export class RevisionKey {
  private readonly caller: Caller;
  private readonly keeper: Keeper;
  private readonly key: string;
  private readonly ttlMs: number;
  /** The value with which a lost key returns. */
  private text: string;
  /** The revision of this holder's last write; null once the key is known to be another's, or gone. */
  private revision: number | null = null;
  private last: Promise<unknown> = Promise.resolve();
  /** The pending command that changes the value; null if there is none. */
  private writing: PendingCall | null = null;
  /** Whether the deletion has begun. No renewal follows it, even if it fails. */
  private isDeleting = false;

  constructor(caller: Caller, key: string, text: string, ttlMs: number) {
    this.caller = caller;
    this.keeper = Keeper.of(caller);
    this.key = key;
    this.text = text;
    this.ttlMs = Math.ceil(ttlMs);
  }

  /** The holder's last write; null if the key is known to be lost. */
  get written(): Written | null {
    const { revision, text } = this;
    return revision === null ? null : { revision, text };
  }

  /** Writes the key, whoever has it. It is the first command. */
  async take(check: Promise<unknown> | undefined): Promise<void> {
    await this.write('map.hold', this.setting(this.text), async (request) => {
      return (await this.caller.ask(request, undefined, check)).take().value;
    });
  }

  /** Extends the TTL. @returns false if the key is lost */
  renew(): Promise<boolean> {
    return this.inOrder(async () => {
      const { deadlineMs, keeper, key } = this;
      if (this.revision === null || this.isDeleting) return false;
      const command = ['PEXPIRE', key, String(this.ttlMs)];
      const guard = { key, revision: this.revision };
      const renewal = { lease: this, kind: 'held key', command, guard, deadlineMs } as const;
      const { reply, revision } = await keeper.batches.send(renewal);
      this.revision = revisionAfter(reply, revision);
      return this.revision !== null;
    });
  }

  /** Writes a lost key again, unless `replace` has just done that. @returns false if it is another's */
  restore(): Promise<boolean> {
    return this.inOrder(
      async () => this.revision !== null || (await this.writeIfAbsent(this.text)),
    );
  }

  /**
   * Changes the value. A lost key returns with it.
   * @param beforeWrite called before the write is sent. It throws to prevent that
   * @returns false if the key is lost
   */
  set(text: string, beforeWrite: () => void): Promise<boolean> {
    return this.changing(text, async () => {
      beforeWrite();
      const isWritten = await this.writeIfOwn(text);
      this.text = text;
      return isWritten;
    });
  }

  /**
   * Like `set`, but it also writes an absent key, and has no later effect if it returns false.
   * @param allows null to write in any case, which takes a lost key back as `take` would
   */
  replace(text: string, beforeWrite: () => void, allows: Condition | null): Promise<boolean> {
    return this.changing(text, async () => {
      beforeWrite();
      const isWritten =
        allows === null
          ? await this.write('map.set', this.setting(text), this.sender(isShort(text)))
          : (allows(this.written) && (await this.writeIfOwn(text))) ||
            (allows(null) && (await this.writeIfAbsent(text)));
      if (isWritten) this.text = text;
      return isWritten;
    });
  }

  /** Ends the pending change, if it hasn't reached a leader. @returns whether it will never be applied */
  withdraw(): boolean {
    if (this.writing?.mayBeApplied !== false) return false;
    this.writing.giveUp('the call has timed out');
    return true;
  }

  /** Deletes the key, after the client's earlier writes. @returns false if it was lost */
  async release(): Promise<boolean> {
    // If this fails, the deletion is tried all the same, and has its own error.
    if (this.revision !== null) await this.afterCalls().catch(() => {});
    return await this.inOrder(async () => {
      const { keeper, key, revision } = this;
      if (revision === null) return false;
      this.isDeleting = true;
      const command = ['DELEX', key, 'IFREV', String(revision)];
      const { reply: deleted } = await keeper.batches.send({
        lease: this,
        kind: 'release',
        command,
      });
      this.revision = null;
      return deleted?.kind === 'integer' && deleted.value === 1;
    });
  }

  /** Waits for the client's pending writes, and its calls on one key or on all, by sending a read after them. */
  private async afterCalls(onKey?: string): Promise<void> {
    const { caller, key } = this;
    if (!caller.client.hasPending(onKey)) return;
    await caller.askDirectly(['KEYREV', key], { reads: 'log' }).catch((error: unknown) => {
      throw withoutDoubt(error);
    });
  }

  /** Runs a step that writes a new value, once that won't hold up any renewal for long. */
  private async changing(text: string, step: () => Promise<boolean>): Promise<boolean> {
    await this.afterCalls(isShort(text) ? this.key : undefined);
    if (!isShort(text)) return await this.inOrder(step);
    const bytes = text.length + CHANGE_BYTES;
    return await this.keeper.values.run(bytes, () => this.inOrder(step));
  }

  private inOrder<T>(step: () => Promise<T>): Promise<T> {
    const result = this.last.then(step);
    this.last = result.catch(() => {});
    return result;
  }

  private setting(text: string, ...condition: readonly string[]): readonly Argument[] {
    return ['SET', this.key, text, 'PX', String(this.ttlMs), ...condition];
  }

  private get deadlineMs(): number {
    return this.caller.timeoutMs + this.ttlMs;
  }

  private async writeIfOwn(text: string): Promise<boolean> {
    if (this.revision === null) return false;
    const send = this.sender(isShort(text));
    const guards = [{ key: this.key, revision: this.revision }];
    const isWritten = await this.write('set', this.setting(text, 'XX'), send, guards);
    if (!isWritten) this.revision = null;
    return isWritten;
  }

  private writeIfAbsent(text: string): Promise<boolean> {
    return this.write('map.hold', this.setting(text, 'NX'), this.sender(false));
  }

  private sender(hasPriority: boolean): Send {
    const onPending = (call: PendingCall | null) => {
      this.writing = call;
    };
    return (request) =>
      this.caller.askDirectly(request, { deadlineMs: this.deadlineMs, hasPriority, onPending });
  }

  /** Sends a write, and notes its revision. @returns whether it has taken effect */
  private async write(
    method: string,
    command: readonly Argument[],
    send: Send,
    guards: readonly Guard[] = [],
  ): Promise<boolean> {
    const commands = [command, ['KEYREV', this.key]];
    const replies =
      repliesOf(await send(sentBy(method, transactionRequest(commands, guards)))) ?? [];
    checkReplies(commands, replies);
    const [written, revisions] = replies;
    const revision = revisionAfter(
      written,
      revisions?.kind === 'array' ? revisions.items[0] : undefined,
    );
    this.revision = revision ?? this.revision;
    return revision !== null;
  }
}

/** A longer value would delay the renewals of all leases, so it gets no priority. */
const isShort = (text: string): boolean => text.length <= VALUE_BYTES_MAX;

/** The key's revision after a write with this reply; null if it hasn't taken effect. */
function revisionAfter(
  written: RespValue | undefined,
  revision: RespValue | undefined,
): number | null {
  const isWritten = written?.kind === 'integer' ? written.value === 1 : written?.kind === 'simple';
  return isWritten && revision?.kind === 'integer' ? Number(revision.value) : null;
}

/** Whether a command is one that a holder sends periodically: a renewal, or an attempt to return. */
export const keepsHeldKey = (args: readonly Argument[]): boolean =>
  args[0] === 'TRANSACTION' &&
  args.includes('KEYREV') &&
  (args.includes('PEXPIRE') || args.at(-4) === 'NX');
