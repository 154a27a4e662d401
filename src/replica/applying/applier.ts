import { assert } from '../../base/assert.ts';
import { defaultLimits } from '../../base/limits.ts';
import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, indexPlus } from '../../base/log/ids.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { APPLY_MS_PER_TURN, REPLY_BYTES_PER_TURN, WORK_PER_TURN } from '../../base/shares.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Turns } from '../turns.ts';
import type { FatalEntries } from './fatal-entries.ts';

/** The log, as the applier reads it. */
export interface CommittedLog {
  /** Returns entries from memory; null if `from` isn't in memory, because it was evicted or has not been
   *  read since the start. */
  entriesInMemory(from: Index, bytesMax: number, to: Index): readonly Entry[] | null;
  /** Reads entries from disk, and calls back later with at least one, beginning with `from`. A read error
   *  stops the node, so it isn't reported to the applier. */
  readFromDisk(
    from: Index,
    to: Index,
    bytesMax: number,
    done: (entries: readonly Entry[]) => void,
  ): void;
  /** Whether a client of this node may be waiting for the entry's reply. A read that no client waits for
   *  is skipped. */
  awaits(entry: Entry): boolean;
  applied(entry: Entry, reply: Reply): void;
  /** Whether the next entry has to wait. The log asks for a turn when that ends. */
  readonly mustWait?: boolean;
  /** The time in ms. Without it, only counts end a turn. */
  now?(): number;
}

/** The clock is read once for this many entries or units of work. */
const STEPS_PER_CHECK = 64;
/** The size of one read from memory or from disk. */
const READ_BYTES = 1024 * 1024;

/**
 * Applies committed entries to the state machine, each once and in order (S9). They come from
 * memory, or from the log on disk after a start and when the node is far behind. Only a snapshot
 * lets the machine skip entries.
 */
export class Applier {
  private readonly machine: StateMachine;
  private readonly log: CommittedLog;
  private readonly turns: Turns;
  private readonly bytesPerTurnMax: number;
  private readonly fatalEntries: FatalEntries | null;
  private commitIndex = INDEX_ZERO;
  /** The last entry that this turn may apply. */
  private last = INDEX_ZERO;
  /** The next entries to apply, left over from the last turn. */
  private ready: readonly Entry[] | null = null;
  /** The entries that follow `ready`. They are read from disk while `ready` is being applied. */
  private ahead: readonly Entry[] | null = null;
  private reading = false;
  /** Whether applying is paused while a snapshot is being installed. */
  private held = false;
  /** Counts the reads from disk, so that the results of all but the latest can be ignored. */
  private reads = 0;
  /** When this turn's time ends. It counts from the first check, which most turns don't reach. */
  private untilMs: number | null = null;
  private checkedAtSteps = 0;

  constructor(
    machine: StateMachine,
    log: CommittedLog,
    turns: Turns,
    bytesPerTurnMax = defaultLimits.applyBytesPerTurnMax,
    fatalEntries: FatalEntries | null = null,
  ) {
    this.fatalEntries = fatalEntries;
    this.machine = machine;
    this.log = log;
    this.turns = turns;
    this.bytesPerTurnMax = bytesPerTurnMax;
  }

  committed(commitIndex: Index): void {
    assert(
      commitIndex >= this.commitIndex,
      () => `commitIndex ${commitIndex} < ${this.commitIndex}`,
    );
    this.commitIndex = commitIndex;
  }

  /** Pauses applying until `release`, while a snapshot replaces the state. Entries that were already read
   *  are dropped, because they belong to the replaced log. */
  hold(): void {
    this.held = true;
    this.ready = null;
    this.ahead = null;
    this.reading = false;
    this.reads++;
  }

  release(): void {
    assert(this.held, () => 'a snapshot was installed while entries could be applied');
    this.held = false;
    this.turns.soon();
  }

  /** Applies what fits into one turn. @param upTo later entries wait for another call */
  run(upTo: Index = this.commitIndex): void {
    this.last = Math.min(upTo, this.commitIndex) as Index;
    if (this.held || this.machine.lastApplied >= this.last || this.log.mustWait) return;
    const entries = this.take();
    if (entries === null) return;
    let commandBytes = 0;
    let repliedBytes = 0;
    const workMax = this.machine.work + WORK_PER_TURN;
    this.untilMs = null;
    this.checkedAtSteps = this.steps;
    for (let i = 0; i < entries.length; i++) {
      this.machine.prefetch(entries, i);
      const entry = entries[i]!;
      const reply = this.apply(entry);
      this.log.applied(entry, reply);
      commandBytes += entry.record.length;
      repliedBytes += roughReplyBytes(reply);
      const hasSpace =
        commandBytes < this.bytesPerTurnMax &&
        repliedBytes < REPLY_BYTES_PER_TURN &&
        this.machine.work <= workMax &&
        !this.log.mustWait &&
        this.hasTime();
      if (hasSpace) continue;
      if (i + 1 < entries.length) this.ready = entries.slice(i + 1);
      break;
    }
    this.fatalEntries?.end();
    if (this.machine.lastApplied < this.last) this.turns.soon();
  }

  private get steps(): number {
    return this.machine.lastApplied + this.machine.work;
  }

  private hasTime(): boolean {
    if (this.steps < this.checkedAtSteps + STEPS_PER_CHECK) return true;
    this.checkedAtSteps = this.steps;
    const nowMs = this.log.now?.() ?? 0;
    this.untilMs ??= nowMs + APPLY_MS_PER_TURN;
    return nowMs < this.untilMs;
  }

  private apply(entry: Entry): Reply {
    assert(entry.index <= this.commitIndex, () => `entry ${entry.index} is not committed`);
    this.fatalEntries?.begin(entry);
    try {
      return this.machine.apply(entry, this.log.awaits(entry));
    } catch (error) {
      this.fatalEntries?.threw(error);
      throw error;
    }
  }

  /** The next entries; null while they are being read from disk. */
  private take(): readonly Entry[] | null {
    const left = this.ready;
    this.ready = null;
    if (left !== null) return left;
    const ahead = this.ahead;
    this.ahead = null;
    if (this.reading) return null;
    const next = indexPlus(this.machine.lastApplied, 1);
    const entries = ahead ?? this.fromMemory(next);
    if (entries === null) this.startReading(next);
    else if (ahead !== null) this.readAhead(indexPlus(ahead.at(-1)!.index, 1));
    return entries;
  }

  private fromMemory(from: Index): readonly Entry[] | null {
    return this.log.entriesInMemory(from, READ_BYTES, this.last);
  }

  /** Starts reading the entries from `from` on from disk, while the earlier ones are being applied. */
  private readAhead(from: Index): void {
    if (from <= this.last && this.fromMemory(from) === null) this.startReading(from);
  }

  private startReading(from: Index): void {
    this.reading = true;
    const read = ++this.reads;
    this.log.readFromDisk(from, this.last, READ_BYTES, (entries) => {
      if (read !== this.reads) return;
      this.reading = false;
      this.ahead = entries;
      this.turns.soon();
    });
  }
}
