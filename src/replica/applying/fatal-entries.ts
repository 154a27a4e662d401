import type { Entry } from '../../base/log/entry.ts';
import type { Index } from '../../base/log/ids.ts';
import { definitionWithCode } from '../../kv/commands/definitions.ts';
import { operationOf, printedName } from '../../kv/entry-operation.ts';
import { isSkippable } from '../../kv/skipped-reads.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ApplyNote, ApplyNoteFile } from '../../storage/state/apply-note.ts';
import type { OperatorLog } from '../reports/operator-log.ts';

/** If applying an entry takes this long, the node notes the entry on disk in case the process dies. No
 *  entry can fill the heap sooner. */
const LONG_MS = 20;
/** An entry is blamed after this many crashes while it was applied. A single crash may be chance. */
const ATTEMPTS_TO_BLAME = 2;
const NO_NOTE: ApplyNote = { index: 0, opcode: 0, attempts: 0 };
/** Commands that are as quick as those with Redis's flag `fast`. A replay doesn't note them on disk
 *  before it applies them. */
const QUICK: readonly string[] = ['set', 'setex', 'setlease', 'mset', 'del', 'tick'];

/**
 * Names an entry that ends the process whenever it is applied. Every start replays it, so an operator has
 * to step in, and needs its index for `dkvs recover --skip`.
 *
 * When the heap is full, no handler runs. So the node writes a note before it is too late, and removes it
 * when the entry is applied. A start that finds the note knows where the last process ended. It notes
 *
 * - an entry that throws, or runs for long;
 * - in the replay after a start, each entry with a command that can take long, in case it gives no sign
 *   of life.
 *
 * Other entries cost no system call. A note has no effect but a line in the log: the node always tries
 * again.
 */
export class FatalEntries {
  private readonly file: ApplyNoteFile;
  private readonly clock: Clock;
  private readonly operatorLog: OperatorLog;
  /** The last entry that was in the log at the start. */
  private readonly replayedTo: Index;
  /** The note about the entry at which earlier processes crashed; null once that entry is applied. */
  private earlier: ApplyNote | null;
  /** The entry being applied. */
  private entry: Entry | null = null;
  /** When the entry being applied first reported slow work by calling `busy`. */
  private busySinceMs = Number.POSITIVE_INFINITY;
  /** The entry that this process has noted on disk; null if the file has no note, or only that of an
   *  earlier process. */
  private noted: Entry | null = null;

  constructor(file: ApplyNoteFile, clock: Clock, operatorLog: OperatorLog, replayedTo: Index) {
    this.file = file;
    this.clock = clock;
    this.operatorLog = operatorLog;
    this.replayedTo = replayedTo;
    this.earlier = file.read();
  }

  /**
   * Logs the entry at which earlier processes have ended repeatedly, if there is one.
   * @param lastApplied the last entry of the snapshot
   */
  report(lastApplied: Index): void {
    const { earlier } = this;
    if (earlier === null || earlier.index <= lastApplied) return;
    if (earlier.attempts < ATTEMPTS_TO_BLAME) return;
    const name = printedName(definitionWithCode(earlier.opcode));
    this.operatorLog.endedAtEntry(earlier.index, name, earlier.attempts);
  }

  /** Must be called before an entry is applied. */
  begin(entry: Entry): void {
    this.entry = entry;
    this.busySinceMs = Number.POSITIVE_INFINITY;
    if (this.earlier !== null && entry.index > this.earlier.index) this.forgetEarlier(this.earlier);
    const isReplayed = entry.index <= this.replayedTo;
    if (entry.index === this.earlier?.index || (isReplayed && mayTakeLong(entry))) this.note(entry);
    else if (this.noted !== null) this.unnote();
  }

  /** Called periodically by the state machine during slow work, which may be a read without an entry. */
  busy(): void {
    const { entry } = this;
    if (entry === null || entry === this.noted) return;
    const nowMs = this.clock.now();
    this.busySinceMs = Math.min(this.busySinceMs, nowMs);
    if (nowMs - this.busySinceMs >= LONG_MS) this.note(entry);
  }

  /** Must be called after the last entry of a turn. */
  end(): void {
    const { earlier, entry } = this;
    this.entry = null;
    if (earlier !== null && entry !== null && entry.index >= earlier.index)
      this.forgetEarlier(earlier);
    if (this.noted !== null) this.unnote();
    if (!this.file.isOpen) return;
    if (this.earlier === null) this.file.remove();
    else this.file.close();
  }

  /** Called when applying an entry has thrown, so that entry is certainly to blame. The process is about
   *  to end. */
  threw(error: unknown): void {
    const entry = this.entry!;
    const operation = operationOf(entry);
    // An unknown command comes from a newer build. That is not a bug, and its error already says what to
    // do.
    if (operation === undefined) return;
    this.note(entry);
    this.operatorLog.entryThrew(entry.index, printedName(operation), String(error));
  }

  private note(entry: Entry): void {
    const { earlier } = this;
    const attempts = entry.index === earlier?.index ? earlier.attempts + 1 : 1;
    this.file.write({ index: entry.index, opcode: operationOf(entry)?.opcode ?? 0, attempts });
    this.noted = entry;
  }

  private unnote(): void {
    this.file.write(this.earlier ?? NO_NOTE);
    this.noted = null;
  }

  private forgetEarlier({ index, attempts }: ApplyNote): void {
    this.earlier = null;
    this.noted = null;
    this.file.remove();
    if (attempts >= ATTEMPTS_TO_BLAME) this.operatorLog.pastEntry(index);
  }
}

function mayTakeLong(entry: Entry): boolean {
  const operation = operationOf(entry);
  if (operation === undefined || QUICK.includes(operation.name)) return false;
  const { flags = [] } = operation as { readonly flags?: readonly string[] };
  return !flags.includes('fast') && !isSkippable(operation.opcode);
}
