import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import {
  array,
  bulk,
  type ErrorReply,
  integer,
  NULL,
  type Reply,
} from '../../base/replies/reply.ts';
import { FEED_BYTES_PER_TURN } from '../../base/shares.ts';
import { databaseRefusal } from '../../kv/access/refusal.ts';
import { READ } from '../../kv/access/user.ts';
import type { Change } from '../../kv/changes/history.ts';
import type { StateView } from '../../kv/state-view.ts';
import { findCommand } from '../../protocol/commands/command-table.ts';
import { notLoggedIn, permissionsChangedAt, tooOldRevision } from '../../protocol/errors.ts';
import type { Identity } from '../access/identity.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import type { ChangeReaders } from './change-readers.ts';
import { FeedView } from './feed-view.ts';

/** Once a CHANGES reply has reached this size, no further revision is added to it. */
export const PAGE_BYTES: number = 1024 * 1024;
/** The size of a reply, and of each change in it, without keys and values. */
const OVERHEAD_BYTES = 64;
const NAME = bytesOf('changes');

/** The client connection that waits for the reply to CHANGES. */
interface Reader {
  readonly identity: Identity;
  readonly settings: { readonly database: number };
  /** Continues the client's deferred reply. @returns true if it was written, or the client is gone */
  proceed(nowMs: number): boolean;
}

/**
 * - `alone`: unless the command has changes to reply with, it reads a slice of the history itself
 * - `shared`: it needs a shared search (change-readers.ts)
 * - `complete`: its search has reached the end of the history
 */
export type SearchState = 'alone' | 'shared' | 'complete';

/**
 * One pending CHANGES command. It collects changes until its page is full or the history ends, so that
 * changes of other keys cost its client no round trips. If it has found none, it waits for one if it has
 * the option BLOCK.
 */
export class ChangeWait implements Deferred {
  readonly connection: Reader;
  readonly prefix: Uint8Array;
  readonly database: number;
  /** What the user may see. It changes only while the command is in no shared search. */
  view: FeedView;
  /** Everything before this revision has been searched. */
  from: number;
  countMax = 1;
  /** When the command stops waiting for a change; -Infinity if it doesn't block. */
  wakeAtMs = Number.NEGATIVE_INFINITY;
  /** An estimate of the work of the last `proceed`, in bytes searched. */
  lastBytes = 0;
  readonly isWork = false;
  readonly isBlocking = true;
  readonly endsWithInput = true;
  private state: SearchState;
  private found: Change[] = [];
  private foundBytes = 0;
  private instead: ErrorReply | null = null;
  private readonly machine: StateView;
  private readonly readers: ChangeReaders;

  constructor(
    connection: Reader,
    readers: ChangeReaders,
    machine: StateView,
    prefix: Uint8Array,
    from: number,
  ) {
    this.connection = connection;
    this.machine = machine;
    this.readers = readers;
    this.prefix = prefix;
    this.database = connection.settings.database;
    this.view = new FeedView(connection.identity.permissions!, prefix);
    this.from = from;
    this.state = readers.isWalkPlanned && from <= machine.revision ? 'shared' : 'alone';
  }

  /** Takes the next change from a shared search. @returns false if the command must leave that search */
  collect(change: Change, pageBytes: number): boolean {
    const { found } = this;
    if (change.revision < this.from || this.foundBytes >= pageBytes) return false;
    if (found.length >= this.countMax && change.revision > found.at(-1)!.revision) return false;
    found.push(change);
    this.foundBytes += sizeOf(change);
    return true;
  }

  /** Called when the command leaves a shared search, which has covered the revisions before `next`. */
  searchedTo(next: number, state: SearchState): void {
    this.from = Math.max(this.from, next);
    this.state = state;
    // A reply never has a part of a revision.
    while ((this.found.at(-1)?.revision ?? 0) >= this.from) this.found.pop();
  }

  /** Whether the user has changed since the last `proceed`, so that no search may go on. */
  get isOutdated(): boolean {
    return this.connection.identity.permissions !== this.view.permissions;
  }

  proceed(nowMs: number): Reply | null {
    this.lastBytes = OVERHEAD_BYTES;
    const refusal = this.checkPermissions() ?? this.search();
    if (refusal !== null || this.state === 'shared') return refusal;
    const changes = this.found;
    this.lastBytes += this.foundBytes;
    this.found = [];
    this.foundBytes = 0;
    const isOver = changes.length > 0 || (this.state === 'complete' && nowMs >= this.wakeAtMs);
    if (!isOver) return null;
    if (changes.length === 0 && this.instead !== null) return this.instead;
    return array([integer(this.from), array(changes.map(replyOf))]);
  }

  /** Checks the user, who may have changed during the wait, and adopts its permissions. */
  private checkPermissions(): ErrorReply | null {
    const { database, machine, prefix } = this;
    const { identity } = this.connection;
    const { account } = identity;
    if (account === null) return notLoggedIn;
    const refusal =
      identity.refusalTo(findCommand(NAME)!, [NAME, prefix]) ??
      databaseRefusal({ entry: { actor: account }, cluster: machine }, database);
    if (refusal !== null) return refusal;
    const changedAt = machine.lastPermissionChange(
      account.name,
      byteString(prefix),
      this.from,
      database,
    );
    // The error names one position that is after both kinds of gaps.
    if (changedAt !== null) {
      const begin = machine.changesBegin;
      return changedAt < begin ? tooOldRevision(begin) : permissionsChangedAt(changedAt);
    }
    if (!this.isOutdated) return null;
    const { permissions } = account;
    this.view = new FeedView(permissions, prefix);
    this.found = this.found.filter(
      ({ key, kind }) => kind === 'flushall' || permissions.mayAccess(key, READ),
    );
    if (this.found.length === 0) this.foundBytes = 0;
    return null;
  }

  /** Does what the command can do without a shared search. */
  private search(): ErrorReply | null {
    const { from, machine } = this;
    if (!this.view.isEmpty)
      return this.state === 'alone' && this.found.length === 0 ? this.readSlice() : null;
    if (from < machine.changesBegin) return tooOldRevision(machine.changesBegin);
    this.searchedTo(machine.revision + 1, 'complete');
    return null;
  }

  private readSlice(): ErrorReply | null {
    const { countMax, database, from, machine, prefix, view } = this;
    const read = machine.changesFrom(
      prefix,
      from,
      countMax,
      PAGE_BYTES,
      FEED_BYTES_PER_TURN,
      database,
      view.filter,
    );
    if ('begin' in read) return tooOldRevision(read.begin);
    this.from = read.next;
    this.found = [...read.changes];
    this.foundBytes = read.changes.reduce((sum, change) => sum + sizeOf(change), 0);
    if (read.next > machine.revision) this.state = 'complete';
    else {
      this.lastBytes += FEED_BYTES_PER_TURN;
      const isFull = this.found.length >= countMax || this.foundBytes >= this.readers.pageBytes;
      // Where a slice ends depends on the lengths of hidden names, so no page may end there.
      const isTelling = read.isCut === true && !view.permissions.mayAccessAllKeys(READ);
      if (!isFull || isTelling) this.state = 'shared';
    }
    return null;
  }

  schedule(): void {
    this.readers.add(this);
  }

  abandon(): void {
    this.readers.forget(this);
  }

  endWait(instead: ErrorReply | null = null): void {
    this.instead = instead;
    this.wakeAtMs = Number.NEGATIVE_INFINITY;
    this.readers.wake(this);
  }
}

const sizeOf = ({ key, value }: Change): number =>
  OVERHEAD_BYTES + key.length + (value?.length ?? 0);

const replyOf = ({ revision, kind, key, value, type }: Change): Reply => {
  const items = [integer(revision), bulk(kind), bulk(key), value === null ? NULL : bulk(value)];
  return array(type === undefined ? items : [...items, bulk(type)]);
};
