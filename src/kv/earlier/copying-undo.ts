import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import type { Revision } from '../../base/log/ids.ts';
import type { Keyspace } from '../memory/keyspace.ts';
import type { ClearedKeys, KeptItem } from '../memory/keyspace-parts.ts';
import type { Removals } from '../removals.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import type { Savepoint } from '../savepoint.ts';
import { BYTES_PER_UNIT } from '../work.ts';

interface Before {
  /** The key's old value and metadata; null if the key didn't exist. */
  readonly item: (Omit<KeptItem, 'value'> & { readonly value: string | Uint8Array }) | null;
  /** The revision of the last removal in the key's hash slot. */
  readonly removal: Revision | undefined;
}

/** A value below this length is kept as a byte string, because even an empty Uint8Array takes about this
 *  much heap. */
const ARRAY_BYTES = 200;
/** The heap that a changed key takes besides its name and its value. */
const KEY_BYTES = 192;
/** The cost of a change that may have to be undone, besides the copied bytes. */
const KEPT_UNITS = 5;
const CLEARED_UNITS = 20;
// What paces the heartbeats, for each key.
const RESTORED_UNITS = 4;
const ABSORBED_UNITS = 1 / 4;

/**
 * The savepoints below feature level 9. They copy the old values, which counts as work and against the
 * memory of a script. They don't cover users, settings and stored scripts.
 */
export class CopyingUndo {
  private current: Undo | null = null;
  private outerHeapBytes = 0;

  get isOpen(): boolean {
    return this.current !== null;
  }

  /** The length of the keys and values that the innermost savepoint has copied. */
  get bytes(): number {
    return this.current?.bytes ?? 0;
  }

  get heapBytes(): number {
    return this.outerHeapBytes + (this.current?.heapBytes ?? 0);
  }

  savepoint(keyspace: Keyspace, state: ReplicatedState): Savepoint {
    const { parts, rules } = state;
    const { outerHeapBytes } = this;
    const { scriptTimeUs } = parts;
    const history = parts.history.savepoint();
    // Without nesting, an earlier savepoint records nothing from now on.
    const outer = rules.nestedUndo ? this.current : null;
    const undo = new Undo(keyspace, state);
    this.current = undo;
    this.outerHeapBytes += outer?.heapBytes ?? 0;
    const close = () => {
      this.current = outer;
      this.outerHeapBytes = outerHeapBytes;
    };
    return {
      commit() {
        close();
        outer?.absorb(undo);
      },
      rollBack() {
        close();
        undo.undo();
        history.rollBack();
        state.update({ scriptTimeUs });
      },
    };
  }

  /** Records the old value of a key. That counts as work even if the key is missing. */
  keep(key: Uint8Array): void {
    const { current } = this;
    if (current === null) return;
    const { work } = current.keyspace.treeContext;
    work.estimate(KEPT_UNITS);
    work.estimate(current.keep(key) / BYTES_PER_UNIT);
  }

  keepCleared(keys: ClearedKeys, removals: Removals): void {
    this.current?.keyspace.treeContext.work.estimate(CLEARED_UNITS);
    this.current?.clear(keys, removals);
  }
}

/** Records the keys as they were before some commands changed them, so that the changes can be undone
 *  without a trace. */
class Undo {
  /** The length of all keys and values that were copied. */
  bytes = 0;
  /** About how much heap the recorded keys take. */
  heapBytes = 0;
  readonly keyspace: Keyspace;
  private readonly state: ReplicatedState;
  private readonly keysCreated: number;
  /** The old state of each changed key, by its name as a byte string, in the order of the first
   *  changes. */
  private readonly changed = new Map<string, Before>();
  /** The keyspace as it was when all keys were deleted. Once it is set, later changes needn't be
   *  recorded. */
  private cleared: { readonly keys: ClearedKeys; readonly removals: Removals } | null = null;

  constructor(keyspace: Keyspace, state: ReplicatedState) {
    this.keyspace = keyspace;
    this.state = state;
    this.keysCreated = keyspace.keysCreated;
  }

  /**
   * Records the state of a key. Call it before each change of the key.
   * @returns how many bytes were copied
   */
  keep(key: Uint8Array): number {
    if (this.cleared !== null) return 0;
    const name = byteString(key);
    if (this.changed.has(name)) return 0;
    const item = this.keyspace.itemOf(key);
    const removal = this.state.parts.removals.recorded(key);
    this.add(name, { item: item && compact(item), removal });
    const bytes = key.length + (item?.value.length ?? 0);
    this.bytes += bytes;
    return bytes;
  }

  /**
   * Records that all keys were deleted.
   * @param removals the removal revisions from before the deletion
   */
  clear(keys: ClearedKeys, removals: Removals): void {
    this.cleared ??= { keys, removals };
  }

  /** Takes over the records of a nested attempt whose changes stay. */
  absorb(later: Undo): void {
    if (this.cleared !== null) return;
    for (const [name, before] of later.changed) {
      if (!this.changed.has(name)) this.add(name, before);
      this.keyspace.treeContext.work.keepAlive(ABSORBED_UNITS);
    }
    this.bytes += later.bytes;
    this.cleared = later.cleared;
  }

  undo(): void {
    const { keyspace, state, cleared } = this;
    if (cleared !== null) {
      keyspace.undoClear(cleared.keys);
      state.update({ removals: cleared.removals });
    }
    // The keys are restored in reverse order, because keys of one hash slot share their removal revision.
    for (const name of [...this.changed.keys()].reverse()) {
      const { item, removal } = this.changed.get(name)!;
      const key = bytesOf(name);
      keyspace.treeContext.work.keepAlive(
        RESTORED_UNITS + (key.length + (item?.value.length ?? 0)) / BYTES_PER_UNIT,
      );
      keyspace.putBack(key, item && { ...item, value: expand(item.value) });
      state.parts.removals.putBack(key, removal);
    }
    keyspace.undoCreated(this.keysCreated);
  }

  private add(name: string, before: Before): void {
    this.changed.set(name, before);
    const valueBytes = Math.min(before.item?.value.length ?? 0, ARRAY_BYTES);
    this.heapBytes += KEY_BYTES + name.length + valueBytes;
  }
}

/** Copies the item's value. */
function compact({
  value,
  type,
  large,
  modRevision,
  serial,
  expiresAtMs,
}: KeptItem): Before['item'] {
  const copy = value.length < ARRAY_BYTES ? byteString(value) : value.slice();
  return { value: copy, type, large, modRevision, serial, expiresAtMs };
}

const expand = (value: string | Uint8Array): Uint8Array =>
  typeof value === 'string' ? bytesOf(value) : value;
