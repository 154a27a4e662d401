import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, checkReplies, commandError } from '../context/caller.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { type Guard, repliesOf, transactionRequest } from '../requests/transaction.ts';
import { ChangeQueue, type Result, type Send } from './change-queue.ts';
import { Keeper } from './keeper.ts';
import { writeLease } from './lease-write.ts';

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
  private readonly caller: Caller;
  private readonly keeper: Keeper;
  private readonly queue: ChangeQueue;
  private readonly key: string;
  /** The value with which a lost key returns. */
  private text: string;
  /** The revision of this holder's last write; null once the key is known to be another's, or gone. */
  private revision: number | null = null;
  /** Whether the deletion has begun. No renewal follows it, even if it fails. */
  private isDeleting = false;

  constructor(caller: Caller, key: string, text: string, ttlMs: number) {
    this.caller = caller;
    this.keeper = Keeper.of(caller);
    this.key = key;
    this.text = text;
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
    await this.write('map.hold', this.setting(this.text), async (request) => {
      return (await this.caller.ask(request, undefined, check)).take().value;
    });
  }

  /** Extends the TTL. @returns false if the key is lost */
  renew(): Promise<boolean> {
    void this.queue.hurry();
    return this.queue.inOrder(async () => {
      const { keeper, key } = this;
      const { deadlineMs } = this.queue;
      if (this.revision === null || this.isDeleting) return false;
      const command = ['PEXPIRE', key, String(this.ttlMs)];
      const guard = { key, revision: this.revision };
      const renewal = { lease: this, kind: 'held key', command, guard, deadlineMs } as const;
      const { reply, revision } = await keeper.batches.send(renewal);
      this.queue.noteAnswer();
      this.revision = revisionAfter(reply, revision);
      return this.revision !== null;
    });
  }

  /** Writes a lost key again, unless `replace` has just done that. @returns false if it is another's */
  restore(): Promise<boolean> {
    const { caller, queue } = this;
    const send: Send = (request) => caller.askDirectly(request, { deadlineMs: queue.deadlineMs });
    return queue.inOrder(
      async () =>
        this.revision !== null || (!this.isDeleting && (await this.writeIfAbsent(this.text, send))),
    );
  }

  /** Changes the value. A lost key returns with it. @returns false if the key is lost */
  set(text: string, sinceMs: number): Promise<boolean> {
    const write = async (send: Send) => {
      const isWritten = await this.writeIfOwn(text, send);
      this.text = text;
      return [isWritten];
    };
    return this.queue.add({ text, sinceMs, write });
  }

  /**
   * Like `set`, but it also writes an absent key, and has no later effect if it returns false.
   * @param allows null to write in any case, which takes a lost key back as `take` would
   */
  replace(text: string, sinceMs: number, allows: Condition | null): Promise<boolean> {
    if (allows === null) return this.queue.add({ text, sinceMs, write: this.writeAll });
    const write = async (send: Send) => {
      const isWritten =
        (allows(this.written) && (await this.writeIfOwn(text, send))) ||
        (allows(null) && (await this.writeIfAbsent(text, send)));
      if (isWritten) this.text = text;
      return [isWritten];
    };
    return this.queue.add({ text, sinceMs, write });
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
      return [deleted.kind === 'integer' && deleted.value === 1];
    };
    return this.queue.add({ text: '', sinceMs, after, write });
  }

  /** Deletes the key, after the client's earlier writes. @returns false if it was lost */
  async release(): Promise<boolean> {
    const { client } = this.caller;
    // If this fails, the deletion is tried all the same, and has its own error.
    if (this.revision !== null && client.hasPending) await this.queue.afterCalls().catch(() => {});
    return await this.queue.inOrder(async () => {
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

  /** Writes each value in one transaction, so that a change feed shows them all. */
  private readonly writeAll = async (send: Send, texts: readonly string[]): Promise<Result[]> => {
    const replies = await writeLease(async (mark) => {
      const commands = [...texts.map((text) => this.setting(text, ...mark)), ['KEYREV', this.key]];
      return repliesOf(await send(sentBy('map.set', transactionRequest(commands)))) ?? [];
    });
    return texts.map((text, i) => {
      const reply = replies[i];
      if (reply?.kind === 'error') return commandError(this.setting(text), reply.text, '');
      this.revision = revisionAfter(reply, firstOf(replies.at(-1)));
      this.text = text;
      return true;
    });
  };

  private setting(text: string, ...condition: readonly string[]): readonly Argument[] {
    return ['SET', this.key, text, 'PX', String(this.ttlMs), ...condition];
  }

  private async writeIfOwn(text: string, send: Send): Promise<boolean> {
    if (this.revision === null) return false;
    const guards = [{ key: this.key, revision: this.revision }];
    const isWritten = await this.write('set', this.setting(text, 'XX'), send, guards);
    if (!isWritten) this.revision = null;
    return isWritten;
  }

  private writeIfAbsent(text: string, send: Send): Promise<boolean> {
    return this.write('map.hold', this.setting(text, 'NX'), send);
  }

  /** Sends a write, and notes its revision. @returns whether it has taken effect */
  private async write(
    method: string,
    command: readonly Argument[],
    send: Send,
    guards: readonly Guard[] = [],
  ): Promise<boolean> {
    const [written, revisions] = await writeLease(async (mark) => {
      const commands = [
        [...command, ...mark],
        ['KEYREV', this.key],
      ];
      const replies =
        repliesOf(await send(sentBy(method, transactionRequest(commands, guards)))) ?? [];
      checkReplies(commands, replies);
      return replies;
    });
    const revision = revisionAfter(written, firstOf(revisions));
    this.revision = revision ?? this.revision;
    return revision !== null;
  }
}

const firstOf = (reply: RespValue | undefined): RespValue | undefined =>
  reply?.kind === 'array' ? reply.items[0] : undefined;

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
  (args.includes('PEXPIRE') || args.at(args.at(-4) === 'LEASE' ? -5 : -4) === 'NX');
