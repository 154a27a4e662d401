import type { Index } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { blob, bulk, integer, map, OK, type Reply } from '../../base/replies/reply.ts';
import { DiskError } from '../../platform/disk.ts';
import { noBackup, tryAgain, unreadableBackup } from '../../protocol/errors.ts';
import type { Turns } from '../../replica/turns.ts';
import type { ReplicaView } from '../../replica/view/replica-view.ts';
import { SNAPSHOT_PART_BYTES_MAX } from '../../storage/snapshot/snapshot-file.ts';
import type { SnapshotStore } from '../../storage/snapshot/snapshot-store.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import type { Deferred } from '../requests/deferred-reply.ts';

/** The most bytes that one BACKUP READ returns. Writing more at once would delay other clients. */
const READ_BYTES_MAX = SNAPSHOT_PART_BYTES_MAX;
/** The number of connections that may read a snapshot. Each may keep one old file on disk. */
export const BACKUPS_MAX = 4;
/** A snapshot that hasn't been read for this time is released. */
export const BACKUP_IDLE_MS = 60_000;
/**
 * The time that a node has to apply the entry that the backup must cover. Taking the snapshot after
 * that has no limit.
 */
export const BACKUP_BEHIND_MS = 10_000;

/** The snapshot that one connection reads. */
interface Held {
  readonly info: SnapshotInfo;
  usedMs: number;
}

/**
 * The snapshots that clients of this node are reading for `dkvs backup`
 * (docs/internals/snapshots.md). Each is pinned for one connection until that sends END, closes,
 * begins another backup, or is idle for too long.
 */
export class Backups {
  private readonly files: SnapshotStore;
  private readonly view: ReplicaView;
  private readonly chunkBytesMax: number;
  private readonly turns: Turns;
  private readonly held = new Map<object, Held>();

  constructor(files: SnapshotStore, view: ReplicaView, chunkBytesMax: number, turns: Turns) {
    this.files = files;
    this.view = view;
    this.chunkBytesMax = Math.min(chunkBytesMax, READ_BYTES_MAX);
    this.turns = turns;
  }

  /** When `expire` releases the next snapshot; Infinity if none is held. */
  get nextDeadlineMs(): number {
    let atMs = Number.POSITIVE_INFINITY;
    if (this.held.size === 0) return atMs;
    for (const { usedMs } of this.held.values()) atMs = Math.min(atMs, usedMs + BACKUP_IDLE_MS);
    return atMs;
  }

  expire(nowMs: number): void {
    for (const [owner, { usedMs }] of this.held) {
      if (nowMs >= usedMs + BACKUP_IDLE_MS) this.letGo(owner);
    }
  }

  /**
   * Reserves a snapshot for a backup.
   * @param after the entry that the backup must cover; null: the last one applied on this node
   */
  begin(owner: object, after: Index | null, nowMs: number): Reply | Deferred {
    const { files, view } = this;
    const snapshots = view.log?.snapshots ?? null;
    if (snapshots === null) return noBackup(`${view.self.name} waits to be admitted`);
    this.letGo(owner);
    if (this.held.size >= BACKUPS_MAX) return this.full();
    const index = after ?? view.lastApplied;
    let isRequested = false;
    return new AwaitedReply(
      () => (isRequested ? Number.POSITIVE_INFINITY : nowMs + BACKUP_BEHIND_MS),
      (atMs, isLate) => {
        const { newest } = files;
        if (newest !== null && newest.index >= index) return this.hold(owner, newest, atMs);
        if (view.missingFile !== null)
          return noBackup(`${view.self.name} has lost files, and can't take a snapshot`);
        if (isLate) {
          const state = `${view.self.name} has applied ${view.lastApplied}, and ${index} is asked for`;
          return tryAgain(`${state}: try another node, or try later`);
        }
        // The backup has to contain the entry at `index`, so its snapshot is requested only once that
        // entry is applied. A request that can't be met yet would hold back those of other callers.
        if (!isRequested && view.lastApplied >= index) {
          isRequested = true;
          snapshots.want(index);
        }
        return null;
      },
      { isBlocking: true },
    );
  }

  /** Reserves the snapshot that this node already has at this index. */
  open(owner: object, index: Index, nowMs: number): Reply {
    this.letGo(owner);
    const found = [this.files.previous, this.files.newest].find((each) => each?.index === index);
    if (found) return this.hold(owner, found, nowMs);
    return noBackup(`${this.view.self.name} has no snapshot at entry ${index}`);
  }

  /** Reads whole chunks of the file from `offset` on: at least one, and no more than fit into a
   *  block. */
  read(owner: object, id: number, offset: number, nowMs: number): Reply | Deferred {
    const held = this.held.get(owner);
    if (held === undefined || held.info.id !== id) return this.notHeld(id);
    held.usedMs = nowMs;
    let reply: Reply | null = null;
    this.files.readChunk(held.info, offset, this.chunkBytesMax, (result) => {
      if (result === 'gone') {
        reply = noBackup(`no piece of the snapshot at byte ${offset} is there and sound`);
      } else if (result instanceof DiskError) {
        reply = unreadableBackup(result.message);
      } else {
        reply = blob(result);
      }
      this.turns.soon();
    });
    return new AwaitedReply(Number.POSITIVE_INFINITY, () => reply);
  }

  end(owner: object, id: number): Reply {
    if (this.held.get(owner)?.info.id !== id) return this.notHeld(id);
    this.letGo(owner);
    return OK;
  }

  /** Releases the snapshot of this connection, if it has one. */
  letGo(owner: object): void {
    const held = this.held.get(owner);
    if (held === undefined) return;
    this.held.delete(owner);
    this.files.unpin(held.info);
  }

  private hold(owner: object, info: SnapshotInfo, nowMs: number): Reply {
    if (this.held.size >= BACKUPS_MAX) return this.full();
    this.files.pin(info);
    this.held.set(owner, { info, usedMs: nowMs });
    return map([
      [bulk('index'), integer(info.index)],
      [bulk('term'), integer(info.term)],
      [bulk('id'), integer(info.id)],
      [bulk('bytes'), integer(info.bytes)],
    ]);
  }

  private full(): Reply {
    const busy = `${this.view.self.name} serves ${BACKUPS_MAX} backups already`;
    return tryAgain(`${busy}: try another node, or try later`);
  }

  private notHeld(id: number): Reply {
    return noBackup(`snapshot ${id} is not kept for this connection (any more)`);
  }
}
