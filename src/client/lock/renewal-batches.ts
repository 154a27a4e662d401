import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { sizeOfWords } from '../../protocol/resp/request-writer.ts';
import { type Caller, checkReplies } from '../context/caller.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { type Guard, repliesOf, transactionRequest } from '../requests/transaction.ts';

/** A batch stays so short that the client doesn't mistake a silent node for a slow upload. */
const BATCH_BYTES_MAX = 20_000;
/** Nodes allow 1,024 guards in a transaction. */
const BATCH_SIZE_MAX = 250;

/** The commands that extend or end one lease. */
export interface Renewal {
  /** The same object for all renewals of a lease. */
  readonly lease: object;
  /** Only renewals of one kind share a batch, because they tend to be refused together. */
  readonly kind: 'lock' | 'job' | 'held key' | 'release';
  readonly commands: readonly (readonly Argument[])[];
  readonly guards?: readonly Guard[];
  /** The least time for which the client tries. Default: its timeout. */
  readonly deadlineMs?: number;
}

interface Pending {
  readonly renewal: Renewal;
  resolve(replies: readonly RespValue[]): void;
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

  /** @returns the replies to its commands; none if a guard didn't hold. Throws as a command does */
  async send(renewal: Renewal): Promise<readonly RespValue[]> {
    const replies = await new Promise<readonly RespValue[]>((resolve, reject) => {
      if (this.refused.has(renewal.lease)) void this.run([{ renewal, resolve, reject }]);
      else this.add({ renewal, resolve, reject });
    });
    this.refused.delete(renewal.lease);
    checkReplies(renewal.commands, replies);
    return replies;
  }

  private add(pending: Pending): void {
    const { commands, guards, kind } = pending.renewal;
    const bytes = sizeOfWords(transactionRequest(commands, guards));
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
    const rest = [...(replies ?? [])];
    for (const pending of batch) {
      if (replies === null && !isAlone) void this.run([pending]);
      else pending.resolve(rest.splice(0, pending.renewal.commands.length));
    }
  }

  /** @returns null if a guard didn't hold */
  private async ask(renewals: readonly Renewal[]): Promise<readonly RespValue[] | null> {
    const { caller } = this;
    const commands = renewals.flatMap((one) => one.commands);
    const guards = renewals.flatMap((one) => one.guards ?? []);
    const deadlineMs = Math.max(...renewals.map((one) => one.deadlineMs ?? caller.timeoutMs));
    const isPlain = commands.length === 1 && guards.length === 0;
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
