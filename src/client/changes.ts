import { byteString } from '../base/bytes/bytes.ts';
import { clusterIdOf } from '../base/log/cluster-id.ts';
import { errorCode, NOT_APPLIED_CODES, revisionToContinueFrom } from '../protocol/errors.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import { ReplyError } from './errors.ts';
import { type Line, NodeGone } from './nodes/line.ts';
import { LineKeeper } from './nodes/line-keeper.ts';
import { CANT_CATCH_UP, CATCH_UP } from './nodes/node-state.ts';
import type { Nodes } from './nodes/nodes.ts';
import type { Argument } from './requests/argument.ts';
import type { CancelSignal, Transport } from './transport.ts';

/**
 * What happened to a key. `expire`: only its TTL has changed. `expired`: it was removed because its TTL
 * ran out. `flushall`: all keys were deleted. `update`: elements of its hash or other collection have
 * changed.
 */
export type ChangeEvent = 'set' | 'expire' | 'del' | 'expired' | 'flushall' | 'update';

/** What happened to a key, with the key and its value as bytes. */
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

/** The options of `changes`. */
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

/** The options of the library's own readers. */
export interface FollowOptions extends ChangesOptions {
  /** While `isWanted`, the follower finds out when the reader has got all changes so far, and calls
   *  `done` then. */
  readonly catchUp?: { isWanted(): boolean; done(): void };
}

/** The cluster no longer has all changes since the requested revision, that revision is another
 *  cluster's, or the keys that the user may read have changed since. To go on without a gap, read the
 *  keys again, and then follow the changes from `continueFrom`. */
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

const BEHIND = "the node doesn't have the feed's position yet";

/** The cluster that a reader's position belongs to. A restored cluster may reuse its revisions. */
export interface PositionOrigin {
  /** Null while it is unknown. `ChangeFollower` then sets it to that of the first node that it reads. */
  clusterId: string | null;
}

/** The nodes to ask, and how to reach them. */
export interface ChangesHost {
  readonly transport: Transport;
  readonly nodes: Nodes;
  readonly origin: PositionOrigin;
  /** Fetches the revision of the next change, for a caller that gives no `from`. */
  readonly start: () => Promise<number>;
}

/**
 * Follows the changes of keys at one node, and at the next when that fails. The nodes have the same
 * changes in the same order, so it must remember only a revision and its cluster.
 */
export class ChangeFollower {
  private readonly host: ChangesHost;
  private readonly prefix: string | Uint8Array;
  private readonly options: FollowOptions;
  private readonly keeper: LineKeeper;
  private line: Line | null = null;
  /** The nodes that have refused CHANGES, or lack the position. */
  private readonly refusing = new Set<string>();
  private isOver = false;
  /** The position at which the reader has caught up; null if that isn't being checked. */
  private caughtUpAt: number | null = null;
  /** What `onTrouble` has thrown. It ends the iteration. */
  private thrown: { readonly error: unknown } | null = null;

  constructor(host: ChangesHost, prefix: string | Uint8Array, options: FollowOptions) {
    this.host = host;
    this.prefix = typeof prefix === 'string' ? prefix : new Uint8Array(prefix);
    this.options = options;
    this.keeper = new LineKeeper(host.nodes, host.transport, (reason) => {
      if (reason !== null) this.caughtUpAt = null;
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
      let from = this.options.from ?? (await this.start());
      while (!this.isOver && !signal?.aborted) {
        const reply = await this.ask(from);
        if (reply === null) continue;
        for (const change of reply.changes) {
          yield change;
          if (signal?.aborted) break;
        }
        from = reply.next;
        if (this.caughtUpAt === null || from < this.caughtUpAt) continue;
        this.caughtUpAt = null;
        this.options.catchUp?.done();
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

  private async start(): Promise<number> {
    const from = await this.host.start();
    this.host.origin.clusterId ??= this.host.nodes.clusterId;
    return from;
  }

  /** Asks one node. @returns null if it couldn't answer. @throws ReplyError */
  private async ask(from: number): Promise<Reply | null> {
    try {
      if (this.line === null || this.line.connection.isClosed) {
        this.caughtUpAt = null;
        this.line = await this.keeper.next();
        if (this.line === null) return null;
        await this.checkPosition(this.line, from);
      }
      if (this.caughtUpAt === null && this.options.catchUp?.isWanted()) {
        await this.send(this.line, CATCH_UP, CANT_CATCH_UP);
        this.caughtUpAt = await this.nextRevision(this.line);
      }
      const args = ['CHANGES', this.prefix, 'FROM', String(from)];
      if (this.caughtUpAt === null) args.push('BLOCK', String(BLOCK_MS));
      const value = await this.send(this.line, args);
      if (this.isOver) return null;
      this.refusing.clear();
      this.keeper.served();
      return replyOf(value);
    } catch (error) {
      if (error instanceof NodeGone || this.isOver) return null;
      throw error;
    }
  }

  /** Checks that the position belongs to the cluster of a new line. @throws TooOldError, NodeGone */
  private async checkPosition(line: Line, from: number): Promise<void> {
    const { origin } = this.host;
    const seemsAhead = from > (await this.nextRevision(line));
    const clusterId = clusterIdOf(line.connection.nodeId ?? '');
    const isOther = clusterId !== null && clusterId !== (origin.clusterId ?? clusterId);
    if (isOther || seemsAhead) {
      // The node may only lag, or be left over from a replaced cluster. This read rules that out.
      const isCurrent = (await this.send(line, CATCH_UP, CANT_CATCH_UP)).kind !== 'error';
      const next = await this.nextRevision(line);
      const tooOld = (why: string) =>
        new TooOldError(
          `TOOOLD revision ${from} ${why}: read the keys again and continue FROM ${next}`,
        );
      if (isOther) throw tooOld('belongs to another cluster');
      // Without that read, a position that this cluster has given only shows that the node lags. For any
      // other position, the other nodes get one round to show that.
      const isOwn = clusterId !== null && clusterId === origin.clusterId;
      if (from > next && (isCurrent || !isOwn)) {
        if (isCurrent || this.refusing.has(line.node.name))
          throw tooOld("is in this cluster's future");
        this.refusing.add(line.node.name);
        line.close(BEHIND);
        throw new NodeGone(BEHIND);
      }
    }
    origin.clusterId ??= clusterId;
  }

  private async nextRevision(line: Line): Promise<number> {
    return replyOf(await this.send(line, ['CHANGES', this.prefix, 'FROM', 'NOW'])).next;
  }

  /**
   * @param expected matches errors that are returned like any reply
   * @throws NodeGone if another node should be asked; ReplyError
   */
  private async send(line: Line, args: readonly Argument[], expected?: RegExp): Promise<RespValue> {
    if (line.connection.isClosed) throw new NodeGone(line.connection.closeReason);
    const value = await line.ask(args, BLOCK_MS + GRACE_MS);
    if (value.kind !== 'error' || expected?.test(value.text)) return value;
    this.refused(line, value.text);
    throw new NodeGone(value.text);
  }

  private refused(line: Line, text: string): void {
    if (errorCode(text) === 'TOOOLD') throw new TooOldError(text);
    line.close(text);
    if (NOT_APPLIED_CODES.has(errorCode(text))) return;
    // A node that has just started may not have the user's latest rules yet, so the others are tried.
    this.refusing.add(line.node.name);
    const reachable = this.host.nodes.all.filter(
      (node) => node.wasReached || node.errorCode === null,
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
