import { concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, indexPlus, TERM_ZERO } from '../../base/log/ids.ts';
import { blob, bulk, type Reply } from '../../base/replies/reply.ts';
import { DiskError } from '../../platform/disk.ts';
import { noEntries, tryAgain } from '../../protocol/errors.ts';
import type { LogExtent } from '../../protocol/log-extent.ts';
import type { ReplicaContext } from '../../replica/replica-context.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import type { Deferred } from '../requests/deferred-reply.ts';

/**
 * Lets clients read the committed log (docs/internals/archive.md). A reader reserves nothing: the log is
 * compacted as always, and a reader that comes too late gets an error.
 */
export class LogReaders {
  private readonly context: ReplicaContext;
  /** The last entry that each connection has got. A client doesn't know where a reply will end, so it
   *  couldn't pipeline its reads without this. */
  private readonly positions = new WeakMap<object, Index>();

  constructor(context: ReplicaContext) {
    this.context = context;
  }

  extent(): Reply {
    const { storage, view } = this.context;
    const base = storage.base.index;
    const last = view.lastApplied;
    if (last === 0 || last < base || /^0+$/.test(view.clusterId)) return this.notApplied();
    const extent: LogExtent = {
      node: view.self.name,
      clusterId: view.clusterId,
      members: view.members.map(({ host, port }) => `${host}:${port}`),
      isLeader: view.role === 'leader',
      isCurrent: view.isCurrent,
      base,
      last,
      untilMs: this.untilMs(),
      snapshots: [storage.snapshots.previous, storage.snapshots.newest].flatMap((snapshot) =>
        snapshot !== null && snapshot.index >= base && snapshot.index <= last ? snapshot.index : [],
      ),
    };
    return bulk(JSON.stringify(extent));
  }

  /**
   * Reads the next records up to entry `last`: about one chunk of them, and none after the end.
   * @param after null continues after the previous reply to this connection
   */
  read(owner: object, after: Index | null, last: Index): Reply | Deferred {
    const { options, storage, turns, view } = this.context;
    if (after !== null) this.positions.set(owner, after);
    if (view.log === null || last > view.lastApplied) return this.notApplied();
    const from = indexPlus(this.positions.get(owner) ?? INDEX_ZERO, 1);
    if (from > last) return blob(EMPTY_BYTES);
    const { log } = view.log.raft.status;
    if (from <= log.base.index) return this.replyWith(owner, from, []);
    const bytesMax = options.limits.snapshotChunkBytesMax;
    const recent = log.entriesInMemory(from, bytesMax, last);
    if (recent !== null) return this.replyWith(owner, from, recent);
    let reply: Reply | null = null;
    const to = Math.min(last, log.firstIndexInMemory - 1) as Index;
    const termAt = (at: Index) => (at < log.base.index ? TERM_ZERO : log.termAt(at));
    storage.readEntries(from, to, bytesMax, termAt, (result) => {
      reply =
        result instanceof DiskError
          ? noEntries(`${view.self.name} can't read entry ${from} (${result.message})`)
          : this.replyWith(owner, from, result);
      turns.soon();
    });
    return new AwaitedReply(Number.POSITIVE_INFINITY, () => reply);
  }

  private replyWith(owner: object, from: Index, entries: readonly Entry[]): Reply {
    const { name } = this.context.view.self;
    if (entries.length === 0) return noEntries(`the log of ${name} no longer has entry ${from}`);
    this.positions.set(owner, entries.at(-1)!.index);
    return blob(concatBytes(entries.map(({ record }) => record)));
  }

  private untilMs(): number {
    const { machine, options, view } = this.context;
    const { log, stateAgeMs } = view;
    // A follower knows the time only from entries.
    const knowsTime = view.role === 'leader' || machine.clockMs > 0;
    const isIdle = log !== null && stateAgeMs !== null && view.lastIndex === view.lastApplied;
    const idleMs = isIdle && knowsTime ? log.timeMs(options.clock.now()) - stateAgeMs : 0;
    // The next entry may come in the same millisecond.
    return Math.max(1, machine.clockMs, Math.floor(idleMs)) - 1;
  }

  private notApplied(): Reply {
    const { lastApplied, self } = this.context.view;
    return tryAgain(`${self.name} has only applied ${lastApplied}: try another node, or try later`);
  }
}
