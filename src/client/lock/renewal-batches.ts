import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { sizeOfWords } from '../../protocol/resp/request-writer.ts';
import { type Caller, commandError } from '../context/caller.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { type Guard, repliesOf, transactionRequest } from '../requests/transaction.ts';

/** A batch stays so short that the client doesn't mistake a silent node for a slow upload. */
const BATCH_BYTES_MAX = 20_000;
/** Nodes allow 1,024 guards in a transaction. */
const BATCH_SIZE_MAX = 250;

/** The command that extends or ends one lease. */
export interface Renewal {
  /** The same object for all renewals of a lease. */
  readonly lease: object;
  /** Only renewals of one kind share a batch, because they tend to be refused together. */
  readonly kind: 'lock' | 'job' | 'held key' | 'release';
  readonly command: readonly Argument[];
  /** The revision that the key must have. Either all renewals of a kind have one, or none. */
  readonly guard?: Guard;
  /** The least time for which the client tries. Default: its timeout. */
  readonly deadlineMs?: number;
}

export interface Renewed {
  /** The reply to the command; undefined if the guard didn't hold. */
  readonly reply: RespValue | undefined;
  /** With a guard, the new revision of its key. */
  readonly revision: RespValue | undefined;
}

interface Pending {
  readonly renewal: Renewal;
  resolve(renewed: Renewed): void;
  reject(error: unknown): void;
}

/**
 * Sends the renewals of one moment in a few transactions, with priority over the program's calls.
 *
 * One stale revision or forbidden key fails a whole transaction, and so can a limit of the node. Each of
 * its renewals is then sent alone, which costs the healthy ones a single round trip.
 */
export class RenewalBatches {
  private readonly caller: Caller;
  /** For each kind, the batch that is being filled. */
  private readonly open = new Map<Renewal['kind'], { members: Pending[]; bytes: number }>();
  /** The leases whose last renewal was refused. They stay alone until one succeeds. */
  private readonly refused = new WeakSet<object>();

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Rejects as a command does. */
  send(renewal: Renewal): Promise<Renewed> {
    return new Promise((resolve, reject) => {
      if (this.refused.has(renewal.lease)) void this.run([{ renewal, resolve, reject }]);
      else this.add({ renewal, resolve, reject });
    });
  }

  private add(pending: Pending): void {
    const { command, guard, kind } = pending.renewal;
    const bytes = sizeOfWords(command) + 2 * (guard?.key.length ?? 0);
    const batch = this.open.get(kind);
    if (batch && batch.members.length < BATCH_SIZE_MAX && batch.bytes + bytes <= BATCH_BYTES_MAX) {
      batch.members.push(pending);
      batch.bytes += bytes;
      return;
    }
    const next = { members: [pending], bytes };
    this.open.set(kind, next);
    void Promise.resolve().then(() => {
      if (this.open.get(kind) === next) this.open.delete(kind);
      return this.run(next.members);
    });
  }

  /** Settles all renewals of a batch. Never rejects. */
  private async run(batch: readonly Pending[]): Promise<void> {
    const isAlone = batch.length === 1;
    let replies: readonly RespValue[] | null = null;
    try {
      replies = await this.ask(batch.map(({ renewal }) => renewal));
    } catch (error) {
      const isRefusal = error instanceof ReplyError;
      if (isRefusal && isAlone) this.refused.add(batch[0]!.renewal.lease);
      if (!isRefusal || isAlone) {
        for (const { reject } of batch) reject(error);
        return;
      }
    }
    if (replies !== null || isAlone) this.settle(batch, replies ?? []);
    else for (const pending of batch) void this.run([pending]);
  }

  private settle(batch: readonly Pending[], replies: readonly RespValue[]): void {
    const last = replies[batch.length];
    const revisions = last?.kind === 'array' ? last.items : [];
    batch.forEach(({ reject, renewal, resolve }, i) => {
      const reply = replies[i];
      this.refused.delete(renewal.lease);
      if (reply?.kind === 'error') reject(commandError(renewal.command, reply.text, ''));
      else resolve({ reply, revision: revisions[i] });
    });
  }

  /** @returns null if a guard didn't hold */
  private async ask(renewals: readonly Renewal[]): Promise<readonly RespValue[] | null> {
    const { caller } = this;
    const commands = renewals.map((one) => one.command);
    const guards = renewals.map((one) => one.guard).filter((guard) => guard !== undefined);
    if (guards.length > 0) commands.push(['KEYREV', ...guards.map(({ key }) => key)]);
    const deadlineMs = Math.max(...renewals.map((one) => one.deadlineMs ?? caller.timeoutMs));
    const isPlain = commands.length === 1;
    const request = isPlain ? commands[0]! : transactionRequest(commands, guards);
    const action = renewals[0]!.kind === 'release' ? 'release' : 'renewal';
    const name =
      renewals.length === 1 ? `the ${action} of` : `${renewals.length} ${action}s, first of`;
    const reply = await caller.askDirectly(sentBy(name, request), {
      deadlineMs,
      hasPriority: true,
    });
    return isPlain ? [reply] : repliesOf(reply);
  }
}
