import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { sizeOfWords } from '../../protocol/resp/request-writer.ts';
import { type Caller, commandError } from '../context/caller.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { type Guard, repliesOf, transactionRequest } from '../requests/transaction.ts';

/** A batch stays so short that the client doesn't mistake a silent node for a slow upload. */
export const BATCH_BYTES_MAX = 20_000;
/** Nodes allow 1,024 guards in a transaction. */
const BATCH_SIZE_MAX = 250;

/** The command that extends, restores or ends one lease. */
export interface Renewal {
  /** The same object for all renewals of a lease. A lost key isn't renewed alone after a failed guard. */
  readonly lease: object & { readonly isReturning?: boolean };
  /** Only renewals of one kind share a batch, because they tend to be refused together. */
  readonly kind: 'lock' | 'job' | 'held key' | 'return' | 'release';
  readonly command: readonly Argument[];
  /** The revision that the key must have. Either all renewals of a kind have one, or none. */
  readonly guard?: Guard;
  /** The least time for which the client tries. Default: its timeout. */
  readonly deadlineMs?: number;
}

export interface Renewed {
  /** The reply to the command; undefined if a guard didn't hold. */
  readonly reply: RespValue | undefined;
  /** The revision of a held key after its renewal or return. */
  readonly revision: RespValue | undefined;
}

interface Batch {
  readonly members: Renewal[];
  bytes: number;
  /** The result of each member; null if a guard didn't hold. */
  readonly results: Promise<readonly Renewed[] | null>;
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
  private readonly open = new Map<Renewal['kind'], Batch>();
  /** The leases whose last renewal was refused. They stay alone until one succeeds. */
  private readonly refused = new WeakSet<object>();

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Rejects as a command does. */
  async send(renewal: Renewal, isAlone = this.refused.has(renewal.lease)): Promise<Renewed> {
    const { members, results } = isAlone ? this.newBatch(renewal) : this.batchFor(renewal);
    const place = members.push(renewal) - 1;
    let renewed: Renewed | undefined;
    try {
      renewed = (await results)?.[place];
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      if (members.length > 1) return await this.send(renewal, true);
      this.refused.add(renewal.lease);
      throw error;
    }
    if (!renewed && members.length > 1 && !renewal.lease.isReturning)
      return this.send(renewal, true);
    this.refused.delete(renewal.lease);
    const { reply, revision } = renewed ?? {};
    if (reply?.kind === 'error') throw commandError(renewal.command, reply.text, '');
    return { reply, revision };
  }

  private batchFor(renewal: Renewal): Batch {
    const { command, guard, kind } = renewal;
    const bytes = sizeOfWords(command) + 2 * (guard?.key.length ?? 0);
    let batch = this.open.get(kind);
    if (!batch || batch.members.length >= BATCH_SIZE_MAX || batch.bytes + bytes > BATCH_BYTES_MAX) {
      batch = this.newBatch(renewal);
      this.open.set(kind, batch);
    }
    batch.bytes += bytes;
    return batch;
  }

  private newBatch({ kind }: Renewal): Batch {
    const members: Renewal[] = [];
    return { members, bytes: 0, results: Promise.resolve().then(() => this.ask(kind, members)) };
  }

  private async ask(kind: Renewal['kind'], members: readonly Renewal[]): Batch['results'] {
    const { caller, open } = this;
    if (open.get(kind)?.members === members) open.delete(kind);
    const commands = members.map((one) => one.command);
    const guards = members.map((one) => one.guard).filter((guard) => guard !== undefined);
    if (kind === 'held key' || kind === 'return')
      commands.push(['KEYREV', ...commands.map(([, key]) => key!)]);
    const deadlineMs = Math.max(...members.map((one) => one.deadlineMs ?? caller.timeoutMs));
    const isPlain = commands.length === 1;
    const request = isPlain ? commands[0]! : transactionRequest(commands, guards);
    const action = kind === 'release' || kind === 'return' ? kind : 'renewal';
    const name = members.length > 1 ? `${members.length} ${action}s, first of` : `the ${action} of`;
    // Returns have values, which would delay the renewals.
    const hasPriority = kind !== 'return';
    const reply = await caller.askDirectly(sentBy(name, request), { deadlineMs, hasPriority });
    const replies = isPlain ? [reply] : repliesOf(reply);
    const last = replies?.[members.length];
    const revisions = last?.kind === 'array' ? last.items : [];
    return replies && members.map((_, i) => ({ reply: replies[i], revision: revisions[i] }));
  }
}
