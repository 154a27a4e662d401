import { byteString } from '../base/bytes.ts';
import { errorCode, NOT_APPLIED_CODES, revisionToContinueFrom } from '../protocol/errors.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import { ReplyError } from './errors.ts';
import { type Line, NodeGone } from './nodes/line.ts';
import { LineKeeper } from './nodes/line-keeper.ts';
import type { Nodes } from './nodes/nodes.ts';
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

/** How long a node waits for a change. Its empty reply shows that the connection still works. */
const BLOCK_MS = 2000;
/** A node counts as failed if it is silent for this much longer than BLOCK_MS. */
const GRACE_MS = 500;

/** The nodes to ask, and how to reach them. */
export interface ChangesHost {
  readonly transport: Transport;
  readonly nodes: Nodes;
  /** Fetches the revision of the next change, for a caller that gives no `from`. */
  readonly start: () => Promise<number>;
}

/**
 * Follows the changes of keys at one node, and at the next when that fails. The nodes have the same
 * changes in the same order, so a revision is all that it must remember.
 */
export class ChangeFollower {
  private readonly host: ChangesHost;
  private readonly prefix: string | Uint8Array;
  private readonly options: ChangesOptions;
  private readonly keeper: LineKeeper;
  private line: Line | null = null;
  /** The nodes that can't answer CHANGES, such as those of an old build. */
  private readonly refusing = new Set<string>();
  private isOver = false;
  /** What `onTrouble` has thrown. It ends the iteration. */
  private thrown: { readonly error: unknown } | null = null;

  constructor(host: ChangesHost, prefix: string | Uint8Array, options: ChangesOptions) {
    this.host = host;
    this.prefix = typeof prefix === 'string' ? prefix : new Uint8Array(prefix);
    this.options = options;
    this.keeper = new LineKeeper(host.nodes, host.transport, (reason) => {
      try {
        options.onTrouble?.(reason);
      } catch (error) {
        this.thrown = { error };
        this.end();
      }
    });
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
      if (this.thrown !== null) throw this.thrown.error;
      if (signal?.aborted) throw signal.reason;
    } finally {
      signal?.removeEventListener('abort', onAbort);
      this.end();
    }
  }

  /** Ends the iteration, even while it waits. */
  end(): void {
    this.isOver = true;
    this.keeper.close();
  }

  /** Asks one node. @returns null if it couldn't answer. @throws ReplyError */
  private async ask(from: number): Promise<Reply | null> {
    if (this.line === null || this.line.connection.isClosed) this.line = await this.keeper.next();
    const { line } = this;
    if (line === null) return null;
    const args = ['CHANGES', this.prefix, 'FROM', String(from), 'BLOCK', String(BLOCK_MS)];
    const value = await line.ask(args, BLOCK_MS + GRACE_MS).catch((error: unknown) => {
      if (error instanceof NodeGone) return null;
      throw error;
    });
    if (value === null || this.isOver) return null;
    if (value.kind === 'error') {
      this.refused(line, value.text);
      return null;
    }
    this.refusing.clear();
    this.keeper.served();
    return replyOf(value);
  }

  private refused(line: Line, text: string): void {
    if (errorCode(text) === 'TOOOLD') throw new TooOldError(text);
    line.close(text);
    if (NOT_APPLIED_CODES.has(errorCode(text))) return;
    // A node that has just started may not know the cluster's feature level yet, so the others are tried.
    this.refusing.add(line.node.name);
    const reachable = this.host.nodes.all.filter(
      (node) => node.wasReached || node.trouble === null,
    );
    if (reachable.every(({ name }) => this.refusing.has(name))) throw new ReplyError(text);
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
