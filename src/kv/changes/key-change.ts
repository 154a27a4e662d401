import { EMPTY_BYTES, partOf } from '../../base/bytes/bytes.ts';
import type { LargeCollection } from '../collections/stored.ts';
import { ValueType } from '../collections/value-type.ts';
import { NO_EXPIRY } from '../memory/cells.ts';
import type { KeptItem } from '../memory/keyspace-parts.ts';
import type { ValueEdit } from '../memory/value-edit.ts';
import { type ChangeCode, FLUSHALL, FLUSHDB, SET, UPDATE } from './history.ts';

/**
 * Describes the change that `KeyWriter` is making. SET must create no object, so the writer has one
 * of these for all changes, and key and value may be ranges of the entry's record.
 */
export class ReusedKeyChange {
  code: ChangeCode = SET;
  keyBytes: Uint8Array = EMPTY_BYTES;
  keyFrom = 0;
  keyTo = 0;
  /** The value goes from `valueFrom` to the end of these bytes. */
  valueBytes: Uint8Array = EMPTY_BYTES;
  valueFrom = 0;
  /** The key's new expiry time, for SET, UPDATE and EXPIRE. */
  expiresAtMs: number = NO_EXPIRY;
  /** For a SET that changes a part of a stored string. It has no value until it is stored. */
  edit: ValueEdit | null = null;
  /** Whether a long value may be hashed later (memory/pending-hashes.ts). */
  isHashedLater = false;
  /** Whether the history may borrow the value of a SET that is no edit (loans.ts). */
  mayLend = false;
  // These describe the collection of an UPDATE: see `Keyspace.set`.
  type: ValueType = ValueType.String;
  large: LargeCollection | null = null;

  get key(): Uint8Array {
    return partOf(this.keyBytes, this.keyFrom, this.keyTo);
  }

  get value(): Uint8Array {
    return partOf(this.valueBytes, this.valueFrom, this.valueBytes.length);
  }

  get isFlush(): boolean {
    return this.code === FLUSHALL || this.code === FLUSHDB;
  }

  /** A change without a new value. */
  ofKey(code: ChangeCode, key: Uint8Array, expiresAtMs: number = NO_EXPIRY): KeyChange {
    this.code = code;
    this.keyBytes = key;
    this.keyFrom = 0;
    this.keyTo = key.length;
    this.expiresAtMs = expiresAtMs;
    return this;
  }

  ofString(
    key: Uint8Array,
    value: Uint8Array,
    expiresAtMs: number,
    isHashedLater = false,
  ): KeyChange {
    this.ofKey(SET, key, expiresAtMs);
    this.isHashedLater = isHashedLater;
    this.valueBytes = value;
    return this;
  }

  ofEdit(key: Uint8Array, edit: ValueEdit, expiresAtMs: number): KeyChange {
    this.ofKey(SET, key, expiresAtMs);
    this.edit = edit;
    return this;
  }

  /** A SET whose value follows its key, up to the end of the record. */
  ofRecord(record: Uint8Array, keyFrom: number, keyTo: number): KeyChange {
    this.ofString(record, record, NO_EXPIRY);
    this.keyFrom = keyFrom;
    this.keyTo = keyTo;
    this.valueFrom = keyTo;
    return this;
  }

  ofValue(key: Uint8Array, { value, type, large }: TypedValue, expiresAtMs: number): KeyChange {
    this.ofKey(type === ValueType.String ? SET : UPDATE, key, expiresAtMs);
    this.valueBytes = value;
    this.type = type;
    this.large = large;
    this.isHashedLater = type === ValueType.String;
    this.mayLend = type === ValueType.String;
    return this;
  }

  /** Must follow each change. The next one starts without a value, and a large one can be freed. */
  release(): void {
    this.keyBytes = EMPTY_BYTES;
    this.valueBytes = EMPTY_BYTES;
    this.valueFrom = 0;
    this.edit = null;
    this.isHashedLater = false;
    this.mayLend = false;
    this.type = ValueType.String;
    this.large = null;
  }
}

/** It is valid only during the call that gets it. */
export type KeyChange = Readonly<Omit<ReusedKeyChange, `of${string}` | 'release'>>;

export type TypedValue = Pick<KeptItem, 'value' | 'type' | 'large'>;
