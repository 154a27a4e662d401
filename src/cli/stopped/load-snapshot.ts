import { randomBytes } from 'node:crypto';
import { readU32 } from '../../base/bytes.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import type { HashKey } from '../../kv/memory/half-sip-hash.ts';
import { type RestoredState, StateRestorer } from '../../kv/snapshot/state-restorer.ts';
import { type ReadStream, salvageState } from '../../kv/snapshot/state-salvage.ts';
import { MalformedState, UnknownState } from '../../kv/snapshot/state-stream.ts';
import { quotedKey } from '../../kv/snapshot/state-verifier.ts';
import { StateMachine } from '../../kv/state-machine.ts';
import { type Snapshot, snapshotName } from '../../storage/snapshot/snapshot-file.ts';
import { readSnapshotSync } from '../../storage/snapshot/snapshot-reader.ts';
import type { MemberData } from './member-data.ts';

export interface Loaded {
  readonly machine: StateMachine;
  /** The keys that a salvage has left out, quoted for the operator. */
  readonly lostKeys: readonly string[];
}

/**
 * Loads the newest usable snapshot that the member's log continues from into a state machine.
 * @param maySalvage if no snapshot loads, whether to use the newest one without its malformed keys
 * @throws DiskError, CliError
 */
export function loadSnapshot(
  { directory, disk, earlierStarts, snapshot: newest }: MemberData,
  maySalvage: boolean,
  warn: (line: string) => void,
): Loaded {
  const secret = randomBytes(8);
  const hashKey = { low: readU32(secret, 0) | 0, high: readU32(secret, 4) | 0 };
  const machine = new StateMachine(hashKey);
  const streamOf =
    ({ index }: Snapshot): ReadStream =>
    (onPiece) =>
      readSnapshotSync(disk, snapshotName(index), onPiece);
  for (const snapshot of [newest, ...earlierStarts]) {
    if (snapshot === null) return { machine, lostKeys: [] };
    const state = attempt(() => restoreState(streamOf(snapshot), hashKey));
    if (typeof state !== 'string') {
      machine.restore(state, snapshot.index);
      return { machine, lostKeys: [] };
    }
    warn(`the snapshot at entry ${snapshot.index} in ${directory} doesn't load: ${state}`);
  }
  const salvaged = maySalvage ? attempt(() => salvageState(streamOf(newest!), hashKey)) : '';
  if (typeof salvaged === 'string') {
    const hint = maySalvage ? 'name the data directory of another member' : 'try "dkvs recover"';
    throw new CliError(ExitCode.Other, `no snapshot in ${directory} loads`, hint);
  }
  machine.restore(salvaged.state, newest!.index);
  return { machine, lostKeys: salvaged.lostKeys.map(quotedKey) };
}

function restoreState(read: ReadStream, hashKey: HashKey): RestoredState {
  const restorer = new StateRestorer(hashKey);
  read((piece) => restorer.add(piece));
  for (;;) {
    const state = restorer.finish(Number.POSITIVE_INFINITY);
    if (state !== null) return state;
  }
}

/** Runs a function that loads a snapshot. @returns its result, or a description of what is malformed */
function attempt<T extends object>(load: () => T): T | string {
  try {
    return load();
  } catch (error) {
    if (!(error instanceof MalformedState)) throw error;
    if (!(error instanceof UnknownState)) return error.message;
    const message = 'a newer version of DKVS wrote the snapshot';
    throw new CliError(ExitCode.Other, message, 'run this command with that version');
  }
}
