import { assert } from '../../base/assert.ts';
import { decodeEntry, Entry } from '../../base/entry.ts';
import type { Index } from '../../base/ids.ts';
import { usageError } from '../../host/exit.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { LogOutline } from '../../storage/log/log-outline.ts';
import { LogScanner, manifestOf } from '../../storage/recovery/log-scanner.ts';
import { isRefusal } from '../../storage/recovery/refusal.ts';
import { readSlots } from '../../storage/state/hard-state-files.ts';
import { EntryReplayer } from './entry-replayer.ts';
import { loadSnapshot } from './load-snapshot.ts';
import { type MemberData, termAt } from './member-data.ts';

/** Lets a recovery leave out the listed entries, and keys that no snapshot can load, to save the other
 *  data. */
export interface Rescue {
  readonly skipped: readonly Index[];
}

export interface ReplayOptions {
  /** The replay awaits this at intervals, so that signals are handled. */
  pause(): Promise<void>;
  warn(line: string): void;
  readonly rescue: Rescue | null;
}

export interface Replayed {
  readonly machine: StateMachine;
  /** Descriptions of the entries and keys that were left out, for the operator. */
  readonly leftOut: readonly string[];
}

/**
 * Builds the state after entry `last` from a member's snapshot and log.
 * @throws DiskError; CliError if a snapshot or an entry can't be used
 */
export async function replay(
  member: MemberData,
  last: Index,
  { pause, rescue, warn }: ReplayOptions,
): Promise<Replayed> {
  const { disk, log } = member;
  const { machine, lostKeys } = loadSnapshot(member, rescue !== null, warn);
  await pause();
  const skipped = rescue?.skipped ?? [];
  for (const at of skipped) checkIsReplayed(at, machine.lastApplied, last);
  const replayer = new EntryReplayer(machine, skipped, warn);
  const slots = readSlots(disk);
  assert(!isRefusal(slots), () => 'the hard state was readable before');
  const scanner = new LogScanner(disk, manifestOf(slots.image), new LogOutline(), {
    segment() {},
    batch() {},
    truncation() {},
    // The files also contain entries that were replaced later. An entry is valid if the log has its
    // term at this index, and valid entries are in order.
    entry(bytes, at, length, index, term) {
      const isNext = index === machine.lastApplied + 1 && index <= last;
      if (!isNext || termAt(log, index) !== term) return;
      const entry = decodeEntry(bytes.slice(at, at + length), 0, length, length);
      if (entry instanceof Entry) replayer.apply(entry);
    },
  });
  const { firstSegment, lastSegment } = slots.image;
  for (let id = firstSegment; id <= lastSegment && machine.lastApplied < last; id++) {
    const segment = scanner.scan(id);
    await pause();
    if (!('end' in segment)) break;
  }
  assert(machine.lastApplied === last, () => {
    return `the log was readable up to ${last}, but now only up to ${machine.lastApplied}`;
  });
  const keys = lostKeys.map((key) => `the key ${key} as it was in the snapshot`);
  return { machine, leftOut: [...keys, ...replayer.leftOut] };
}

function checkIsReplayed(at: Index, covered: Index, last: Index): void {
  if (at > last) throw usageError(`can't skip entry ${at}: the log ends with entry ${last}`);
  if (at > covered) return;
  throw usageError(
    `can't skip entry ${at}: it is part of the snapshot at entry ${covered}`,
    'a node has applied it, so give the others the same version and as much memory',
  );
}
