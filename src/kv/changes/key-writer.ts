import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import type { Revision } from '../../base/log/ids.ts';
import { typeWord, ValueType } from '../collections/value-type.ts';
import type { EntryScope } from '../entry-scope.ts';
import { NO_EXPIRY } from '../memory/cells.ts';
import type { Keyspace } from '../memory/keyspace.ts';
import { applyEdit, type ValueEdit } from '../memory/value-edit.ts';
import type { Observers } from '../observers.ts';
import { Removals } from '../removals.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { EventPublisher } from './event-publisher.ts';
import { type ChangeCode, EXPIRE, EXPIRED, FLUSHALL, FLUSHDB, SET, UPDATE } from './history.ts';
import { type KeyChange, ReusedKeyChange, type TypedValue } from './key-change.ts';
import { PLAIN_EVENTS } from './key-events.ts';
import { isLent, recall, recallAll } from './lending.ts';
import type { Loan } from './loans.ts';

/** The cost of a change of a key, besides its bytes. */
const CHANGE_UNITS = 1;
/** What a script pays for a change, including its undo. The length of its entry bounds a transaction. */
const KEPT_UNITS = 5;
const CLEARED_UNITS = 20;
/** With the cost of writing it, a value beside its kept predecessor costs almost as much as new data.
 *  So the limit on work bounds that memory too. */
const DOUBLED_BYTE_UNITS = 3 / 1024;

/**
 * The one path on which the keys of the selected database change. Every change ends in `change`.
 * An expiry time must be later than the clock, or NO_EXPIRY.
 */
export class KeyWriter {
  readonly events: EventPublisher;
  private readonly state: ReplicatedState;
  private readonly entry: EntryScope;
  private readonly observers: Observers;
  private readonly next = new ReusedKeyChange();
  /** During `move`, the loan that passes from the old key to the new one. */
  private movingLoan: Loan | null = null;

  constructor(state: ReplicatedState, entry: EntryScope, observers: Observers) {
    this.state = state;
    this.entry = entry;
    this.observers = observers;
    this.events = new EventPublisher(state, entry, observers.publications);
  }

  setString(key: Uint8Array, value: Uint8Array, expiresAtMs: number, isHashedLater = false): void {
    const { entry } = this;
    if (entry.keyspace.hasDue) this.removeIfDue(key);
    if (entry.undoesNewKey && !entry.keyspace.hasWithoutCost(key)) {
      // A full node may have no memory for copies of the value. Scripts must count the same work for it.
      this.change(this.next.ofString(key, EMPTY_BYTES, expiresAtMs));
      this.state.work.measureStored(value.length, value.length, 0);
    } else this.change(this.next.ofString(key, value, expiresAtMs, isHashedLater));
  }

  editString(key: Uint8Array, edit: ValueEdit, expiresAtMs: number): void {
    const { keyspace } = this.entry;
    if (keyspace.hasDue) this.removeIfDue(key);
    if (keyspace.hasWithoutCost(key)) this.change(this.next.ofEdit(key, edit, expiresAtMs));
    else {
      const value = new Uint8Array(edit.length);
      applyEdit(edit, value, 0, edit.length);
      this.change(
        this.next.ofValue(key, { value, type: ValueType.String, large: null }, expiresAtMs),
      );
    }
  }

  /** Runs an action that deletes a key, and then `put`s its value, which it may read from the old cell. */
  move(key: Uint8Array, action: () => void): void {
    const { keyspace } = this.entry;
    this.movingLoan = this.state.parts.history.loans.ofKey(keyspace.storedItem(key)!.serial);
    keyspace.keepingDeleted(action);
    this.movingLoan = null;
  }

  /** Applies a SET without options, whose value follows its key in the record. It creates no object. */
  setFromRecord(record: Uint8Array, keyFrom: number, keyTo: number): void {
    this.events.useNames(PLAIN_EVENTS);
    if (this.entry.keyspace.hasDue) this.removeIfDue(record.subarray(keyFrom, keyTo));
    this.change(this.next.ofRecord(record, keyFrom, keyTo));
  }

  put(key: Uint8Array, value: TypedValue, expiresAtMs: number): void {
    if (this.entry.keyspace.hasDue) this.removeIfDue(key);
    this.change(this.next.ofValue(key, value, expiresAtMs));
  }

  /** Makes a change without a new value. The key must be stored; that of a flush is empty. */
  changeKey(
    code: Exclude<ChangeCode, typeof SET | typeof UPDATE>,
    key: Uint8Array,
    expiresAtMs: number = NO_EXPIRY,
  ): void {
    this.change(this.next.ofKey(code, key, expiresAtMs));
  }

  /** Removes a key that has expired but is still stored, so that it can be created again. */
  removeIfDue(key: Uint8Array): void {
    const { keyspace } = this.entry;
    if (keyspace.has(key)) return;
    if (keyspace.isStored(key)) this.changeKey(EXPIRED, key);
    else this.entry.copyingUndo.keep(key);
  }

  /** See `AwaitedKeys.changeGroup`. */
  changeGroup(group: Uint8Array, action: () => void): void {
    this.observers.awaitedKeys.changeGroup(group, action);
  }

  /** Gives a change its revision, records it for undo, stores it, counts its work, and publishes it. */
  private change(change: KeyChange): void {
    const { entry, events, state } = this;
    const { copyingUndo, keyspace } = entry;
    const { dataBytes, undo } = keyspace;
    const keptBytes = undo?.bytes ?? 0;
    const at = entry.beginChange(change.code === EXPIRED);
    if (copyingUndo.isOpen && !change.isFlush) copyingUndo.keep(change.key);
    const hasEvents = state.parts.keyEvents !== 0;
    const typeBefore = hasEvents ? keyspace.typeOf(change.key) : undefined;
    this.store(change, keyspace, at);
    this.observers.notice(change, keyspace.database, events.names);
    const growth = keyspace.dataBytes - dataBytes;
    const bytes = change.keyTo - change.keyFrom + this.writtenBytes(change, growth);
    state.work.measureStored(bytes, growth, CHANGE_UNITS);
    if (undo !== null) {
      this.spendOnUndo(change, undo.bytes - keptBytes + Math.min(0, growth));
      entry.written.note(change, keyspace.database, growth, undo.bytes - keptBytes);
    }
    if (hasEvents) events.notifyChange(change, typeBefore);
    this.next.release();
  }

  /** How many bytes of its value a change pays for. */
  private writtenBytes({ edit, valueBytes, valueFrom }: KeyChange, growth: number): number {
    if (edit === null || growth < 0 || !isLent(this.state, edit))
      return valueBytes.length - valueFrom;
    return Math.max(
      growth,
      edit.patches.reduce((sum, { bytes }) => sum + bytes.length, 0),
    );
  }

  /** Changes the keyspace, the revisions of missing keys, and the history. */
  private store(change: KeyChange, keyspace: Keyspace, at: Revision): void {
    const { entry, state } = this;
    const { code, keyBytes: key, keyFrom, keyTo, valueFrom } = change;
    const { history, removals } = state.parts;
    const { database } = keyspace;
    if (change.edit !== null && isLent(state, change.edit)) {
      this.lendEdit(change, change.edit, keyspace, at);
      entry.forgetUpdate(this.storeString(change, keyspace, at));
      return;
    }
    if (history.loans.hasOpen && code !== EXPIRE) this.recallBefore(change, keyspace);
    switch (code) {
      case SET: {
        const serial = this.storeString(change, keyspace, at);
        entry.forgetUpdate(serial);
        if (change.mayLend && this.lendWhole(change, database, serial, at)) return;
        break;
      }
      case UPDATE:
        this.storeCollection(change, keyspace, at);
        return;
      case EXPIRE:
        entry.forgetUpdate(keyspace.setExpiry(key, at, change.expiresAtMs));
        break;
      case FLUSHDB:
        keyspace.clear();
        removals.flushed(database, at);
        break;
      case FLUSHALL:
        state.databases.clearExcept(keyspace);
        entry.copyingUndo.keepCleared(keyspace.clear(), removals);
        if (state.rules.removalRevisions) state.update({ removals: new Removals(at) });
        break;
      default:
        keyspace.delete(key);
        if (state.rules.removalRevisions) removals.removed(key, at, database);
    }
    const value = change.valueBytes;
    history.append(code, at, key, keyFrom, keyTo, value, valueFrom, value.length, database);
  }

  /** Records an edit that is about to be made. */
  private lendEdit({ key }: KeyChange, edit: ValueEdit, keyspace: Keyspace, at: Revision): void {
    const { history } = this.state.parts;
    const { serial, valueBytes } = keyspace.storedItem(key)!;
    const lending = { key, database: keyspace.database, serial };
    const loan = history.loans.ofKey(serial);
    if (loan !== null && edit.length >= valueBytes.length) {
      history.borrow(at, lending, edit, loan, valueBytes);
      return;
    }
    if (loan !== null) recall(this.state, loan);
    history.borrow(at, lending, edit);
  }

  /** Records a new value that has been stored. @returns false if it is too short to be lent */
  private lendWhole(
    { key, value }: KeyChange,
    database: number,
    serial: number,
    at: Revision,
  ): boolean {
    const edit = { length: value.length, patches: [] };
    if (!isLent(this.state, edit)) return false;
    this.state.parts.history.borrow(at, { key, database, serial }, edit, this.movingLoan);
    return true;
  }

  /** Recalls the values that a change is about to replace or delete. */
  private recallBefore(change: KeyChange, keyspace: Keyspace): void {
    const { state } = this;
    if (change.isFlush) {
      recallAll(state, change.code === FLUSHDB ? keyspace.database : null);
      return;
    }
    const item = keyspace.storedItem(change.keyBytes, change.keyFrom, change.keyTo);
    const loan = item === undefined ? null : state.parts.history.loans.ofKey(item.serial);
    if (loan !== null && loan !== this.movingLoan) recall(state, loan);
  }

  /** An edit has its whole value afterwards, like any SET. @returns the serial of the key */
  private storeString(change: KeyChange, keyspace: Keyspace, at: Revision): number {
    const { keyBytes, keyFrom, keyTo, valueBytes, valueFrom, expiresAtMs, edit, type } = change;
    if (edit === null)
      return keyspace.set(
        keyBytes,
        keyFrom,
        keyTo,
        valueBytes,
        valueFrom,
        valueBytes.length,
        at,
        expiresAtMs,
        type,
        null,
        change.isHashedLater,
      );
    const item = keyspace.edit(
      keyBytes,
      edit,
      at,
      expiresAtMs,
      this.state.rules.editsCostTheirSize,
    );
    this.next.valueBytes = item.valueBytes;
    return item.serial;
  }

  /** The history gets only the type of a collection, and only once for all changes by an entry. */
  private storeCollection(change: KeyChange, keyspace: Keyspace, at: Revision): void {
    const { key, keyTo, value, expiresAtMs, type, large } = change;
    const { storedSize } = keyspace;
    const serial = keyspace.set(
      key,
      0,
      keyTo,
      value,
      0,
      value.length,
      at,
      expiresAtMs,
      type,
      large,
    );
    // A key that the entry has deleted may have its serial back, but needs a record after its deletion.
    if (keyspace.storedSize > storedSize) this.entry.forgetUpdate(serial);
    if (!this.entry.noteUpdate(serial, key.length)) return;
    const { history } = this.state.parts;
    const word = typeWord(type);
    history.append(UPDATE, at, key, 0, keyTo, word, 0, word.length, keyspace.database);
  }

  /** @param doubledBytes how much of the key is in memory twice until the savepoint ends */
  private spendOnUndo({ code, edit, isFlush }: KeyChange, doubledBytes: number): void {
    const { rules, work } = this.state;
    if (this.entry.runsScript) work.estimate(isFlush ? CLEARED_UNITS : KEPT_UNITS);
    if (doubledBytes <= 0) return;
    const isLentEdit = edit !== null && isLent(this.state, edit);
    // Such an edit hasn't paid for writing the whole value, which is a part of what a second copy costs.
    const writingUnits = isLentEdit ? 1 / work.costs.bytesPerUnit : 0;
    const units = doubledBytes * (DOUBLED_BYTE_UNITS + writingUnits);
    work.estimate(units);
    // The count allows for a copy, but a small edit rarely needs one, so it shouldn't hasten a snapshot.
    const isInPlace = edit === null ? code === EXPIRE : isLentEdit;
    if (isInPlace && rules.editsCostTheirSize) work.spared += units;
  }
}
