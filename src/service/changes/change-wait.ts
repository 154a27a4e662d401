import { bytesOf } from '../../base/bytes.ts';
import { array, bulk, type ErrorReply, integer, NULL, type Reply } from '../../base/reply.ts';
import { databaseRefusal } from '../../kv/access/refusal.ts';
import { READ } from '../../kv/access/user.ts';
import type { Change } from '../../kv/changes/history.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { findCommand } from '../../protocol/commands/command-table.ts';
import { tooOldRevision } from '../../protocol/errors.ts';
import type { Identity } from '../access/identity.ts';
import type { Deferred } from '../clients/deferred-reply.ts';
import type { ChangeReaders } from './change-readers.ts';

/** Once a CHANGES reply has reached this size, no further revision is added to it. */
const PAGE_BYTES = 1024 * 1024;
/** How many bytes of the change history are searched in one slice. With the shortest keys and values,
 *  that takes a millisecond. */
export const SLICE_BYTES = 256 * 1024;
/** The size of a reply, and of each change in it, without keys and values. */
const OVERHEAD_BYTES = 64;
const NAME = bytesOf('changes');

/** The client connection that waits for the reply to CHANGES. */
interface Reader {
  readonly identity: Identity;
  readonly profile: { readonly database: number };
  /** Continues the client's deferred reply. @returns true if it was written, or the client is gone */
  proceed(nowMs: number): boolean;
}

/**
 * One pending CHANGES command. It searches the history in slices. At the end of the history, it
 * waits for a change if it has the option BLOCK.
 */
export class ChangeWait implements Deferred {
  readonly connection: Reader;
  readonly prefix: Uint8Array;
  /** Everything before this revision has been searched. */
  from: number;
  countMax = 1;
  /** When the command stops waiting for a change; -Infinity if it doesn't block. */
  wakeAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the search has reached the end of this node's history. */
  isAtEnd = false;
  /** An estimate of the work of the last `proceed`, in bytes searched. */
  lastBytes = 0;
  readonly isWork = false;
  readonly isBlocking = true;
  readonly endsWithInput = true;
  private instead: ErrorReply | null = null;
  private readonly machine: StateMachine;
  private readonly readers: ChangeReaders;

  constructor(
    connection: Reader,
    readers: ChangeReaders,
    machine: StateMachine,
    prefix: Uint8Array,
    from: number,
  ) {
    this.connection = connection;
    this.machine = machine;
    this.readers = readers;
    this.prefix = prefix;
    this.from = from;
  }

  proceed(nowMs: number): Reply | null {
    const { countMax, from, isAtEnd: isSearched, machine, prefix } = this;
    // The user may have lost the permission during the wait.
    const {
      identity,
      profile: { database },
    } = this.connection;
    const refusal =
      identity.refusalTo(findCommand(NAME)!, [NAME, prefix]) ??
      databaseRefusal({ actor: identity.account, databaseCount: machine.databaseCount }, database);
    if (refusal !== null) return refusal;
    const found = machine.changesFrom(prefix, from, countMax, PAGE_BYTES, SLICE_BYTES, database);
    if ('begin' in found) return tooOldRevision(found.begin);
    const rights = identity.rights!;
    const isVisible = ({ key }: Change) => key === '' || rights.mayAccess(key, READ);
    const { next } = found;
    const changes = rights.areFull ? found.changes : found.changes.filter(isVisible);
    this.from = next;
    this.isAtEnd = next > machine.revision;
    this.lastBytes = isSearched ? OVERHEAD_BYTES : SLICE_BYTES;
    for (const change of changes) this.lastBytes += sizeOf(change);
    const isOver = changes.length > 0 || (this.isAtEnd && nowMs >= this.wakeAtMs);
    if (!isOver) return null;
    if (changes.length === 0 && this.instead !== null) return this.instead;
    return array([integer(next), array(changes.map(replyOf))]);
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
