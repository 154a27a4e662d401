import { unreachable } from '../../base/assert.ts';
import { EntryType } from '../../base/log/entry.ts';
import { decodeFeatureLevel } from '../../base/log/feature-level.ts';
import { findOperation, timeOf } from '../../kv/commands/command.ts';
import type { Disk } from '../../platform/disk.ts';
import { LogOutline } from '../../storage/log/log-outline.ts';
import type { Corruption } from '../../storage/recovery/corruption.ts';
import { type InspectItem, inspect } from '../../storage/recovery/inspect.ts';
import { SnapshotContents } from './snapshot-contents.ts';

/**
 * What a node would do if it started with this directory.
 *
 * - `ok`: use all of it
 * - `fallback`: use all data, although a snapshot is corrupt
 * - `torn`: truncate a batch that a crash left half-written; nothing acknowledged is lost
 * - `rot`: truncate a corrupt part that may have been acknowledged, and continue as a suspect,
 *   which has no vote until the leader has repaired its log
 * - `refused`: refuse to start, because acknowledged data is corrupt or missing
 * - `damaged`: start, but stop when it needs an entry that can't be read
 */
export type Verdict = 'ok' | 'fallback' | 'torn' | 'rot' | 'refused' | 'damaged';

type Found<Kind extends InspectItem['kind']> = Extract<InspectItem, { readonly kind: Kind }>;

/** A summary of what a data directory contains. */
class Contents {
  /** The name of the node; null if neither slot of its hard state can be read. */
  node: string | null = null;
  /** Whether the log was corrupt at an earlier start, and the leader hasn't repaired it yet. */
  suspect = false;
  snapshots = 0;
  readonly badSnapshots: Found<'bad-snapshot'>[] = [];
  /** A received snapshot whose installation a crash interrupted. The next start completes it. */
  install: Found<'install'> | null = null;
  segments = 0;
  batches = 0;
  /** The number of entries in the files, including those that a later leader replaced. */
  entriesWritten = 0;
  /** How often the log was truncated. */
  cuts = 0;
  /** The cluster's feature level, if an entry of this log has raised it; null otherwise. */
  featureLevel: number | null = null;
  /** The latest time of a command, in ms since 1970; null if none has a time. */
  lastTimeMs: number | null = null;
  /** Corrupt slots of the hard state. One good slot is enough. */
  readonly badSlots: string[] = [];
  torn: Found<'torn'> | null = null;
  rot: Corruption | null = null;
  refusal: Found<'refusal'>['refusal'] | null = null;
  readonly badEntries: Found<'bad-entry'>[] = [];
}

export interface Report extends Readonly<Contents> {
  readonly verdict: Verdict;
  /** The log starts after this entry; earlier entries are only in a snapshot. */
  readonly baseIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** Reads the whole directory. @throws DiskError */
export function verify(disk: Disk): Report {
  const report = new Contents();
  const log = new LogOutline();
  for (const item of inspect(disk, new SnapshotContents())) {
    switch (item.kind) {
      case 'slot':
        if (typeof item.slot === 'string') report.badSlots.push(`${item.file} (${item.slot})`);
        else {
          report.node = item.slot.state.name;
          report.suspect = item.slot.state.suspect;
        }
        break;
      case 'snapshot':
        report.snapshots++;
        break;
      case 'bad-snapshot':
        report.badSnapshots.push(item);
        break;
      case 'install':
        report.install = item;
        log.reset({ index: item.index, term: item.term });
        break;
      case 'segment':
        if (report.segments === 0) {
          log.reset({ index: item.header.lastIndex, term: item.header.lastTerm });
        }
        report.segments++;
        break;
      case 'batch':
        report.batches++;
        break;
      case 'entry':
        report.entriesWritten++;
        log.append(item.entry.term);
        if (item.entry.type === EntryType.FeatureLevel) {
          report.featureLevel = decodeFeatureLevel(item.entry.payload) ?? report.featureLevel;
        } else if (item.entry.type === EntryType.Command) {
          const timeMs = timeIn(item.entry.payload);
          if (timeMs > (report.lastTimeMs ?? 0)) report.lastTimeMs = timeMs;
        }
        break;
      case 'bad-entry':
        report.badEntries.push(item);
        log.append(log.lastTerm);
        break;
      case 'truncation':
        report.cuts++;
        log.truncate(item.from);
        break;
      case 'torn':
        report.torn = item;
        break;
      case 'corrupt':
        report.rot = item.corruption;
        break;
      case 'refusal':
        report.refusal = item.refusal;
        break;
      case 'end':
        break;
      default:
        unreachable(item);
    }
  }
  const { base, lastIndex, lastTerm } = log;
  return { verdict: verdictOf(report), ...report, baseIndex: base.index, lastIndex, lastTerm };
}

/** The leader's time in a command's payload; 0 if it has none. */
const timeIn = (payload: Uint8Array): number =>
  typeof findOperation(payload, 0) === 'string' ? 0 : timeOf(payload, 0);

function verdictOf({ refusal, rot, badEntries, badSnapshots, torn }: Contents): Verdict {
  if (refusal !== null) return 'refused';
  if (rot !== null) return 'rot';
  if (badEntries.length > 0) return 'damaged';
  if (badSnapshots.length > 0) return 'fallback';
  return torn === null ? 'ok' : 'torn';
}
