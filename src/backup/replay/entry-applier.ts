import type { Entry } from '../../base/log/entry.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { ChangeRecorder, RecordedChange } from '../../kv/changes/change-recorder.ts';
import { operationOf, printedName } from '../../kv/entry-operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { BackupError } from '../error.ts';
import type { Monitor } from '../monitor.ts';

/** An entry needs much memory once it has used this fraction of the free heap. */
const HEAP_SHARE = 1 / 4;

/** Thrown if an entry can't be applied. The state machine is unusable afterwards. */
export class EntryFailed extends BackupError {}

/**
 * Applies the entries of a replay. An entry that has crashed the nodes may crash this process too, so
 * its index is reported when it throws, and before it fills the heap.
 */
export class EntryApplier {
  readonly machine: StateMachine;
  /** Whether an entry that needs much memory fails, instead of causing a warning. */
  protectsHeap = false;
  /** The changes of keys by the last entry, once `recordChanges` was called. */
  changes: readonly RecordedChange[] = [];
  private recorder: ChangeRecorder | null = null;
  private readonly monitor: Monitor;
  private entry: Entry | null = null;
  /** The free heap when the current entry first called `whileBusy`. Null before that call, and 0 once the
   *  warning about the entry was printed. */
  private freeHeapBytes: number | null = null;

  constructor(machine: StateMachine, monitor: Monitor) {
    this.machine = machine;
    this.monitor = monitor;
    machine.whileBusy = () => this.watchHeap();
  }

  recordChanges(): void {
    this.recorder = this.machine.recordChanges();
  }

  /** @throws EntryFailed */
  apply(entry: Entry): Reply {
    this.entry = entry;
    this.freeHeapBytes = null;
    try {
      return this.machine.apply(entry, false);
    } catch (error) {
      throw error instanceof EntryFailed ? error : failed(entry, error);
    } finally {
      this.entry = null;
      if (this.recorder !== null) this.changes = this.recorder.take();
    }
  }

  private watchHeap(): void {
    const { entry } = this;
    if (entry === null || this.freeHeapBytes === 0) return;
    const freeBytes = this.monitor.freeHeapBytes();
    this.freeHeapBytes ??= freeBytes;
    if (freeBytes > (1 - HEAP_SHARE) * this.freeHeapBytes) return;
    if (this.protectsHeap) throw new EntryFailed(`${entryName(entry)} needs a larger heap`);
    this.freeHeapBytes = 0;
    this.monitor.note(
      `warning: ${entryName(entry)} needs much memory. If this command ends here, give it a larger ` +
        `heap, or leave the entry out: dkvs recover --skip ${entry.index}`,
    );
  }
}

export const entryName = (entry: Entry): string =>
  `entry ${entry.index} (${printedName(operationOf(entry))})`;

function failed(entry: Entry, error: unknown): EntryFailed {
  if (operationOf(entry) === undefined) {
    return new EntryFailed(
      `a newer version of DKVS wrote entry ${entry.index} of the log`,
      'run this command with that version',
    );
  }
  return new EntryFailed(
    `${entryName(entry)} can't be applied: ${String(error)}`,
    `to save all other writes: dkvs recover --skip ${entry.index}`,
  );
}
