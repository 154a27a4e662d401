import { byteString } from '../base/bytes.ts';
import type { Timer } from '../platform/clock.ts';
import { errorCode, NOT_APPLIED_CODES, revisionToContinueFrom } from '../protocol/errors.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../protocol/resp/request-writer.ts';
import { type Address, formatAddress } from './address.ts';
import { ReplyError } from './errors.ts';
import { LeaderQuestion } from './leader-question.ts';
import { type AttemptOutcome, Connection } from './nodes/connection.ts';
import { stateIn, stateRequest } from './nodes/node-state.ts';
import type { CancelSignal, Transport } from './transport.ts';

/**
 * What happened to a key. `expire`: only its TTL has changed. `expired`: it was removed because its TTL
 * ran out. `flushall`: all keys were deleted. `update`: elements of its hash or other collection have
 * changed.
 */
export type ChangeEvent = 'set' | 'expire' | 'del' | 'expired' | 'flushall' | 'update';

export interface Change {
  /** The revision of the change. Changes that one command or transaction made share a revision. */
  readonly revision: number;
  readonly event: ChangeEvent;
  /** The key that has changed; empty for `flushall`. */
  readonly key: Uint8Array;
  /** The new value for `set`, otherwise null. */
  readonly value: Uint8Array | null;
  /** For `update`, the type of the collection, such as "hash". Otherwise null. */
  readonly type: string | null;
  /**
   * Store this after you have handled the change, and pass it as `from` to continue after a restart.
   */
  readonly next: number;
}

export interface ChangesOptions {
  /** The first revision to return, such as `next` of the last change. Default: from now on. */
  readonly from?: number;
  /** Aborting it ends the iteration, which throws the signal's reason. */
  readonly signal?: CancelSignal;
  /**
   * Called with the reason when no node with a leader has answered for five seconds, and with null when
   * one answers again.
   */
  readonly onTrouble?: (reason: string | null) => void;
}

/** The cluster no longer has all changes since the requested revision. To go on without a gap, read
 *  the keys again, and then follow the changes from `continueFrom`. */
export class TooOldError extends ReplyError {
  static override readonly kind: string = 'TooOldError';
  readonly continueFrom: number;

  constructor(text: string) {
    super(text);
    this.continueFrom = revisionToContinueFrom(text);
  }
}

/** How long a node waits for a change. After it the client asks the next one, because a node that is
 *  cut off from the others has no news. */
const BLOCK_MS = 2000;
/** A node counts as failed if its answer is this much later than BLOCK_MS. */
const GRACE_MS = 500;
/** The pause after all nodes have failed. */
const PAUSE_MS = 100;
/** A shorter silence isn't reported, because an election or a restart can take this long. */
const TROUBLE_MS = 5000;

/** The nodes to ask, and how to reach them. */
export interface ChangesHost {
  readonly transport: Transport;
  /** The known nodes. */
  readonly addresses: () => readonly Address[];
  /** Fetches the revision of the next change, for a caller that gives no `from`. */
  readonly start: () => Promise<number>;
}

/**
 * Follows the changes of keys, one node at a time, and moves on to the next node when one fails or has
 * nothing new. The nodes have the same changes in the same order, so a revision is all that it must
 * remember.
 */
export class ChangeFollower {
  private readonly host: ChangesHost;
  private readonly prefix: string | Uint8Array;
  private readonly options: ChangesOptions;
  private readonly nodes = new Map<string, Address>();
  private readonly connections = new Map<string, Connection>();
  /** The node that gets the next request, as `host:port`. */
  private current = '';
  /** How many requests have failed since the last useful reply. */
  private failures = 0;
  /** The nodes that can't answer CHANGES, such as those of an old build. */
  private readonly refusing = new Set<string>();
  private readonly question = new LeaderQuestion();
  private answeredAtMs: number;
  private isInTrouble = false;
  private isOver = false;
  private wake: () => void = () => {};

  constructor(host: ChangesHost, prefix: string | Uint8Array, options: ChangesOptions) {
    this.host = host;
    this.prefix = typeof prefix === 'string' ? prefix : new Uint8Array(prefix);
    this.options = options;
    this.answeredAtMs = host.transport.clock.now();
  }

  async *changes(): AsyncGenerator<Change, void, undefined> {
    const { signal } = this.options;
    const onAbort = () => this.end();
    signal?.addEventListener('abort', onAbort);
    try {
      let from = this.options.from ?? (await this.host.start());
      while (!this.isOver && !signal?.aborted) {
        const reply = await this.ask(from);
        if (reply === null) continue;
        for (const change of reply.changes) {
          yield change;
          if (signal?.aborted) break;
        }
        from = reply.next;
      }
      if (signal?.aborted) throw signal.reason;
    } finally {
      signal?.removeEventListener('abort', onAbort);
      this.end();
    }
  }

  /** Ends the iteration, even while it waits. */
  end(): void {
    this.isOver = true;
    for (const connection of this.connections.values()) connection.destroy('no longer needed');
    this.connections.clear();
    this.wake();
  }

  /** Asks one node. @returns null if it couldn't answer. @throws ReplyError */
  private async ask(from: number): Promise<Reply | null> {
    if (this.current === '') this.chooseNext();
    const block = ['BLOCK', String(BLOCK_MS)];
    const outcome = await this.send(['CHANGES', this.prefix, 'FROM', String(from), ...block]);
    if (this.isOver) return null;
    if (outcome.kind === 'refused') throw new ReplyError(outcome.reason);
    if (outcome.kind !== 'reply') await this.failed(outcome.reason);
    else if (outcome.value.kind === 'error') await this.refused(outcome.value.text);
    else {
      const reply = replyOf(outcome.value);
      if (reply.changes.length > 0) this.answered();
      else await this.hadNoNews();
      return reply;
    }
    return null;
  }

  /** Handles an empty reply: either nothing has changed, or the node is cut off. */
  private async hadNoNews(): Promise<void> {
    const hasLeader = await this.question.ask((words) => this.send(words));
    if (this.isOver) return;
    if (hasLeader === false) this.noteTrouble(`${this.current}: the node has no leader`);
    else this.answered();
    this.chooseNext();
  }

  private noteTrouble(reason: string): void {
    const silentMs = this.host.transport.clock.now() - this.answeredAtMs;
    if (this.isInTrouble || silentMs <= TROUBLE_MS) return;
    this.isInTrouble = true;
    this.options.onTrouble?.(reason);
  }

  private send(args: readonly (string | Uint8Array)[]): Promise<AttemptOutcome> {
    const { clock } = this.host.transport;
    const connection = this.connections.get(this.current) ?? this.connect();
    return new Promise((resolve) => {
      const attempt = connection.send(encodeRequest(args), (outcome) => finish(outcome));
      const giveUp = () => {
        connection.withdraw(attempt);
        finish({ kind: 'lost', reason: 'no answer' });
      };
      const timer: Timer = clock.timer(clock.now() + BLOCK_MS + GRACE_MS, giveUp);
      const finish = (outcome: AttemptOutcome) => {
        timer.cancel();
        this.wake = () => {};
        resolve(outcome);
      };
      this.wake = giveUp;
    });
  }

  private connect(): Connection {
    const { nodes } = this;
    const connection = new Connection(this.host.transport, nodes.get(this.current)!, () => {});
    this.connections.set(this.current, connection);
    // Learn the other members, because the program may have named only one node.
    connection.send(stateRequest(this.host.transport), (outcome) => {
      const members = outcome.kind === 'reply' ? stateIn(outcome.value).members : [];
      for (const address of members) nodes.set(formatAddress(address), address);
    });
    return connection;
  }

  private chooseNext(): void {
    for (const address of this.host.addresses()) this.nodes.set(formatAddress(address), address);
    const names = [...this.nodes.keys()];
    this.current = names[(names.indexOf(this.current) + 1) % names.length]!;
  }

  private answered(): void {
    this.failures = 0;
    this.refusing.clear();
    this.answeredAtMs = this.host.transport.clock.now();
    if (this.isInTrouble) this.options.onTrouble?.(null);
    this.isInTrouble = false;
  }

  private async refused(text: string): Promise<void> {
    if (errorCode(text) === 'TOOOLD') throw new TooOldError(text);
    // A node that has just started may not know the cluster's feature level yet, so the others are tried.
    if (!NOT_APPLIED_CODES.has(errorCode(text))) this.refusing.add(this.current);
    if (this.refusing.size === this.nodes.size) throw new ReplyError(text);
    await this.failed(text);
  }

  /** Goes on with the next node, after a pause if all have failed. */
  private async failed(reason: string): Promise<void> {
    const { clock } = this.host.transport;
    const { current } = this;
    this.connections.get(current)?.destroy('it failed');
    this.connections.delete(current);
    this.failures++;
    this.chooseNext();
    this.noteTrouble(`${current}: ${reason}`);
    if (this.failures % this.nodes.size !== 0) return;
    await new Promise<void>((resolve) => {
      const timer = clock.timer(clock.now() + PAUSE_MS, resolve);
      this.wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

interface Reply {
  readonly next: number;
  readonly changes: readonly Change[];
}

/** Parses a reply to CHANGES: the revision to continue from, and the changes. @throws ReplyError */
export function replyOf(value: RespValue): Reply {
  const [next, changes] = value.kind === 'array' ? value.items : [];
  if (next?.kind !== 'integer' || changes?.kind !== 'array') {
    throw new ReplyError(`ERR CHANGES answered ${value.kind}`);
  }
  const revisions = changes.items.map(revisionOf);
  return {
    next: Number(next.value),
    changes: changes.items.map((item, i) => {
      const revision = revisions[i]!;
      const isLast = revisions[i + 1] !== revision;
      return changeOf(item, revision, isLast ? revision + 1 : revision);
    }),
  };
}

function revisionOf(item: RespValue): number {
  const [revision] = item.kind === 'array' ? item.items : [];
  return revision?.kind === 'integer' ? Number(revision.value) : Number.NaN;
}

function changeOf(item: RespValue, revision: number, next: number): Change {
  const [, event, key, value, type] = item.kind === 'array' ? item.items : [];
  if (event?.kind !== 'bulk' || key?.kind !== 'bulk') {
    throw new ReplyError(`ERR CHANGES answered a change that is ${item.kind}`);
  }
  return {
    revision,
    event: byteString(event.bytes) as ChangeEvent,
    key: key.bytes,
    value: value?.kind === 'bulk' ? value.bytes : null,
    type: type?.kind === 'bulk' ? byteString(type.bytes) : null,
    next,
  };
}
