import { type Entry, EntryType } from '../../base/log/entry.ts';
import { type Index, index } from '../../base/log/ids.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import type { Disk } from '../../platform/disk.ts';
import { type Configuration, decodeConfiguration } from '../../raft/configuration.ts';
import { LogOutline } from '../../storage/log/log-outline.ts';
import { describeCorruption } from '../../storage/recovery/corruption.ts';
import { type InspectItem, inspect } from '../../storage/recovery/inspect.ts';
import type { Snapshot } from '../../storage/snapshot/snapshot-file.ts';
import type { DurableState } from '../../storage/state/hard-state.ts';

/** The configuration that applies from one entry of the log on. */
export interface ConfigurationSince {
  readonly from: Index;
  readonly configuration: Configuration;
}

/** The readable contents of a stopped member's data directory. */
export interface MemberData {
  readonly directory: string;
  readonly disk: Disk;
  readonly state: DurableState;
  /** The sequence number of the hard state. It grows with every update, so it tells which copy is
   *  newer. */
  readonly sequence: number;
  /** The configuration that applies after the snapshot, then those in the log. Empty if the member has
   *  never heard from a leader. */
  readonly configurations: readonly ConfigurationSince[];
  /** The snapshot that the log continues; null if the log starts with entry 1. */
  readonly snapshot: Snapshot | null;
  /** The other snapshots from which a replay can begin, newest first. Null stands for a replay from entry
   *  1. */
  readonly earlierStarts: readonly (Snapshot | null)[];
  /** The usable entries after the snapshot, without a gap. */
  readonly log: LogOutline;
  /** The last entry that is known to be committed. */
  readonly committed: LogPoint;
  /** Why the directory may lack entries of its member, as in `corrupt: …`; '' if it is complete. */
  readonly defect: string;
}

export interface UnusableData {
  readonly directory: string;
  readonly unusable: string;
}

/**
 * Reads a whole directory as a starting node would, without changing it.
 * @param pause awaited at intervals.
 * @throws DiskError
 */
export async function readMemberData(
  directory: string,
  disk: Disk,
  pause: () => Promise<void>,
): Promise<MemberData | UnusableData> {
  const reader = new MemberReader();
  for (const item of inspect(disk)) {
    reader.take(item);
    await pause();
  }
  const found = reader.end();
  return typeof found === 'string' ? { directory, unusable: found } : { directory, disk, ...found };
}

class MemberReader {
  private state: DurableState | null = null;
  private sequence = 0;
  private configurations: ConfigurationSince[] = [];
  private readonly snapshots: Snapshot[] = [];
  private readonly log = new LogOutline();
  private hasSegment = false;
  private commitIndex = 0;
  private defect = '';
  /** Entries that can't be read, in order. */
  private corrupt: { readonly index: Index; readonly what: string }[] = [];

  take(item: InspectItem): void {
    switch (item.kind) {
      case 'slot':
        if (typeof item.slot === 'string' || item.slot.sequence < this.sequence) break;
        this.sequence = item.slot.sequence;
        this.state = item.slot.state;
        if (item.slot.state.suspect) this.defect = 'its log was corrupt at an earlier start';
        break;
      case 'snapshot':
        this.snapshots.push(item.snapshot);
        break;
      case 'segment': {
        const { lastIndex, lastTerm } = item.header;
        if (!this.hasSegment) this.log.reset({ index: lastIndex, term: lastTerm });
        this.hasSegment = true;
        break;
      }
      case 'batch':
        this.commitIndex = Math.max(this.commitIndex, item.header.commitIndex);
        break;
      case 'entry':
        this.append(item.entry);
        break;
      case 'bad-entry': {
        // The term of a corrupt entry is unknown. Any will do, because the log is truncated before this
        // entry.
        this.log.append(this.log.lastTerm);
        const what = `the entry at byte ${item.offset} of ${item.file} is corrupt`;
        this.corrupt.push({ index: this.log.lastIndex, what });
        break;
      }
      case 'truncation':
        this.log.truncate(item.from);
        this.corrupt = this.corrupt.filter((entry) => entry.index < item.from);
        this.configurations = this.configurations.filter(({ from }) => from < item.from);
        break;
      case 'corrupt':
        this.defect = describeCorruption(item.corruption);
        break;
      case 'refusal':
        // No node may start with a contradicted directory, but it lacks nothing.
        if (item.refusal.kind !== 'contradicted') this.defect = item.refusal.message;
        break;
      default:
    }
  }

  /** Finishes reading the directory. @returns the member's data, or why nothing is usable. */
  end(): Omit<MemberData, 'directory' | 'disk'> | string {
    const { log, state } = this;
    let { defect } = this;
    // A directory without a segment was rejected before its log was read.
    if (state === null || !this.hasSegment) return defect;
    const snapshot = this.snapshots.findLast((each) => log.has(each)) ?? this.snapshots.at(-1);
    if (snapshot === undefined && log.base.index > 0) return defect;
    if (snapshot !== undefined && !log.has(snapshot)) {
      // The log doesn't reach the snapshot: a crash interrupted its installation, or the log is corrupt.
      log.reset(snapshot);
    }
    const corrupt = this.corrupt.find((entry) => entry.index > (snapshot?.index ?? 0));
    if (corrupt !== undefined && corrupt.index <= log.lastIndex) {
      log.truncate(corrupt.index);
      defect = corrupt.what;
    }
    const known = index(Math.min(this.commitIndex, log.lastIndex));
    const covered: LogPoint = snapshot ?? LOG_START;
    const committed = known > covered.index ? { index: known, term: termAt(log, known) } : covered;
    return {
      state,
      sequence: this.sequence,
      configurations: this.configurationsSince(snapshot),
      snapshot: snapshot ?? null,
      earlierStarts: snapshot === undefined ? [] : this.startsBefore(snapshot),
      log,
      committed,
      defect: defect === '' ? '' : `corrupt: ${defect}`,
    };
  }

  private startsBefore(snapshot: Snapshot): readonly (Snapshot | null)[] {
    const { corrupt, log, snapshots } = this;
    if (corrupt.some((entry) => entry.index <= snapshot.index)) return [];
    const older = snapshots
      .filter((each) => each.index < snapshot.index && log.has(each))
      .reverse();
    return log.base.index === 0 ? [...older, null] : older;
  }

  private append({ type, payload, term }: Entry): void {
    this.log.append(term);
    if (type === EntryType.Configuration) {
      this.configurations.push(...configurationSince(this.log.lastIndex, payload));
    }
  }

  private configurationsSince(snapshot: Snapshot | undefined): readonly ConfigurationSince[] {
    const inLog = this.configurations.filter(({ from }) => from <= this.log.lastIndex);
    if (snapshot === undefined) return inLog;
    const { index: covered, configuration } = snapshot;
    return [
      ...configurationSince(covered, configuration),
      ...inLog.filter(({ from }) => from > covered),
    ];
  }
}

/** Decodes a configuration entry into a list of one. The list is empty if a newer version of DKVS wrote
 *  it. */
function configurationSince(from: Index, payload: Uint8Array): readonly ConfigurationSince[] {
  const configuration = decodeConfiguration(payload);
  return configuration === null ? [] : [{ from, configuration }];
}

/** The term of an entry in the log, or of the entry before it. */
export function termAt({ termRuns, base }: LogOutline, at: Index): LogPoint['term'] {
  return termRuns.findLast(({ from }) => from <= at)?.term ?? base.term;
}
