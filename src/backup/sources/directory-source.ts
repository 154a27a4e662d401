import { assert } from '../../base/assert.ts';
import { hex } from '../../base/bytes/bytes.ts';
import { decodeEntry, Entry } from '../../base/log/entry.ts';
import { type Index, index } from '../../base/log/ids.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import { LogOutline } from '../../storage/log/log-outline.ts';
import { LogScanner, manifestOf } from '../../storage/recovery/log-scanner.ts';
import { isRefusal } from '../../storage/recovery/refusal.ts';
import { snapshotName } from '../../storage/snapshot/snapshot-file.ts';
import { readSlots } from '../../storage/state/hard-state-files.ts';
import { clusterTag } from '../archive/file-names.ts';
import { BackupError } from '../error.ts';
import { READ_BYTES } from '../snapshot/backup-input.ts';
import type { Choice } from './choose.ts';
import type { HistorySource } from './history-source.ts';
import { type MemberData, termAt } from './member-data.ts';

const BATCH_ENTRIES_MAX = 1024;

/**
 * The history in the data directories of stopped members: the chosen log, and before it the log of the
 * member that reaches back furthest. Members compact their logs at different times, for example when one
 * of them serves a backup. Reading it may throw a DiskError.
 */
export function directorySource(
  members: readonly MemberData[],
  { configuration, member, last }: Choice,
): HistorySource {
  const joint = startsOf(member)[0]!;
  // Two logs that share an entry share all entries before it (§5.3).
  const older = members
    .filter(({ log }) => log.has(joint))
    .reduce(
      (best, each) => (startsOf(each)[0]!.index < startsOf(best)[0]!.index ? each : best),
      member,
    );
  const starts = [
    ...startsOf(older).filter((start) => start.index < joint.index),
    ...startsOf(member),
  ];
  return {
    name: older === member ? member.directory : `${member.directory} with ${older.directory}`,
    cluster: clusterTag(hex(configuration.clusterId)),
    spans: [{ starts, last: last.index, untilMs: 0 }],
    async *snapshot(start) {
      const file = (start.index < joint.index ? older : member).disk.open(
        snapshotName(start.index),
      );
      try {
        for (let at = 0; at < file.size(); at += READ_BYTES) yield file.readSync(at, READ_BYTES);
      } finally {
        file.close();
      }
    },
    async *entries(after, end) {
      yield* entriesOf(older, after, index(Math.min(end, joint.index)));
      yield* entriesOf(member, index(Math.max(after, joint.index)), end);
    },
  };
}

/** Oldest first. */
const startsOf = ({ earlierStarts, snapshot }: MemberData): readonly LogPoint[] =>
  [snapshot, ...earlierStarts].map((start) => start ?? LOG_START).reverse();

function* entriesOf(
  { directory, disk, log }: MemberData,
  after: Index,
  last: Index,
): Generator<readonly Entry[]> {
  const slots = readSlots(disk);
  assert(!isRefusal(slots), () => 'the hard state was readable before');
  const changed = () => new BackupError(`${directory} has changed while it was read`);
  let next = after + 1;
  const offsets: number[] = [];
  let segment: Uint8Array | null = null;
  const scanner = new LogScanner(disk, manifestOf(slots.image), new LogOutline(), {
    segment() {},
    batch() {},
    truncation() {},
    // The files also contain entries that were replaced later. An entry is valid if the log has its
    // term at this index, and valid entries are in order.
    entry(bytes, at, _length, entryIndex, term) {
      if (entryIndex !== next || next > last || termAt(log, entryIndex) !== term) return;
      // The scanner reuses its buffer.
      segment ??= new Uint8Array(bytes);
      offsets.push(at);
      next++;
    },
  });
  const entryAt = (at: number): Entry => {
    const entry = decodeEntry(segment!, at, segment!.length, segment!.length);
    if (entry instanceof Entry) return entry;
    throw changed();
  };
  const { firstSegment, lastSegment } = slots.image;
  for (let id = firstSegment; id <= lastSegment && next <= last; id++) {
    segment = null;
    offsets.length = 0;
    const scanned = scanner.scan(id);
    for (let i = 0; i < offsets.length; i += BATCH_ENTRIES_MAX)
      yield offsets.slice(i, i + BATCH_ENTRIES_MAX).map(entryAt);
    if (!('end' in scanned)) break;
  }
  if (next <= last) throw changed();
}
