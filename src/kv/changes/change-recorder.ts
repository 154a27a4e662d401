import { byteString } from '../../base/bytes/bytes.ts';
import { murmur3 } from '../murmur3.ts';
import type { Savepoint } from '../savepoint.ts';
import { type ChangeCode, type ChangeKind, EXPIRED, FLUSHALL, KINDS, SET } from './history.ts';
import { type EventNames, FIELD_EXPIRY_EVENTS } from './key-events.ts';

export interface RecordedChange {
  readonly kind: ChangeKind;
  /** Null for FLUSHALL, which concerns all databases. */
  readonly database: number | null;
  /** The key as a byte string; empty for `flushall`. */
  readonly key: string;
  /** A hash of the new value for `set`; otherwise 0. */
  readonly valueHash: number;
  /** Whether a TTL of the key or of its fields caused the change, rather than the entry's command. */
  readonly isExpiry: boolean;
}

/**
 * Tells a replay which keys an entry has changed. Unlike the change feed, it is not part of the state, so
 * it works at every feature level and for entries of any size. Nodes have none.
 */
export class ChangeRecorder {
  private changes: RecordedChange[] = [];

  add(
    code: ChangeCode,
    database: number,
    key: Uint8Array,
    value: Uint8Array,
    events: EventNames,
  ): void {
    this.changes.push({
      kind: KINDS[code],
      database: code === FLUSHALL ? null : database,
      key: byteString(key),
      valueHash: code === SET ? murmur3(value, 0, value.length, 0) : 0,
      isExpiry: code === EXPIRED || events === FIELD_EXPIRY_EVENTS,
    });
  }

  savepoint(): Savepoint {
    const { length } = this.changes;
    return { rollBack: () => void this.changes.splice(length) };
  }

  /** Returns the changes since the last call. Call it between entries. */
  take(): readonly RecordedChange[] {
    const { changes } = this;
    this.changes = [];
    return changes;
  }
}
