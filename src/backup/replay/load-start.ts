import { concatBytes, EMPTY_BYTES, readU32 } from '../../base/bytes/bytes.ts';
import type { StateLimits } from '../../base/limits.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import { bytesText } from '../../base/texts.ts';
import type { HashKey } from '../../kv/memory/half-sip-hash.ts';
import { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import { type RestoredState, StateRestorer } from '../../kv/snapshot/state-restorer.ts';
import { salvageState } from '../../kv/snapshot/state-salvage.ts';
import { MalformedState, UnknownState } from '../../kv/snapshot/state-stream.ts';
import { quotedKey } from '../../kv/snapshot/state-verifier.ts';
import { StateMachine } from '../../kv/state-machine.ts';
import { SnapshotVerifier } from '../../storage/snapshot/snapshot-verifier.ts';
import { BackupError } from '../error.ts';
import type { Monitor } from '../monitor.ts';
import { CorruptSnapshot } from '../snapshot/snapshot-stream.ts';
import type { HistorySource, Start } from '../sources/history-source.ts';

/** The work between two looks at the monitor, in the units of `StateRestorer.finish`. */
const STEP_WORK = 100_000;

/** The state of a cluster after one entry. */
export interface PastState {
  readonly machine: StateMachine;
  readonly last: LogPoint;
  /** The encoded members at that entry; empty before entry 1. */
  readonly configuration: Uint8Array;
  /** The keys that a salvage has left out, quoted for the operator. */
  readonly lostKeys: readonly string[];
}

export interface LoadOptions {
  /** If no snapshot loads, whether to use the first one without its malformed keys. */
  readonly maySalvage?: boolean;
  readonly limits?: StateLimits;
}

/** Thrown if none of the snapshots loads from which a replay could begin. */
export class NoStart extends BackupError {}

/** Loads the first usable start, and warns about those before it. @throws BackupError */
export async function loadStart(
  source: HistorySource,
  starts: readonly Start[],
  { limits, maySalvage = false }: LoadOptions,
  monitor: Monitor,
): Promise<PastState> {
  const hashKey = newHashKey(monitor);
  const machine = new StateMachine(hashKey, limits);
  machine.postponeOrder();
  const adopt = (
    state: RestoredState,
    file: SnapshotVerifier,
    lostKeys: readonly string[] = [],
  ) => {
    const { index, term, configuration } = file.snapshot;
    machine.restore(state, index);
    return { machine, last: { index, term }, configuration, lostKeys };
  };
  const restore = async (start: Start) => {
    const file = new SnapshotVerifier();
    return adopt(await loadState(source, start, file, hashKey, monitor), file);
  };
  const salvage = async (start: Start) => {
    const file = new SnapshotVerifier();
    const blocks: Uint8Array[] = [];
    for await (const block of blocksOf(source, start, file)) {
      monitor.checkMemory();
      blocks.push(new Uint8Array(block));
    }
    const { state, lostKeys } = salvageState((onChunk) => {
      for (const block of blocks) {
        monitor.checkMemory();
        onChunk(block);
      }
    }, hashKey);
    return adopt(state, file, lostKeys.map(quotedKey));
  };
  for (const start of starts) {
    if (start.index === 0)
      return { machine, last: LOG_START, configuration: EMPTY_BYTES, lostKeys: [] };
    const loaded = await attempt(source, start, monitor, restore);
    if (loaded !== null) return loaded;
  }
  const salvaged = maySalvage ? await attempt(source, starts[0]!, monitor, salvage) : null;
  if (salvaged === null) throw new NoStart(`no snapshot in ${source.name} loads`);
  return salvaged;
}

export function newHashKey(monitor: Monitor): HashKey {
  const bytes = monitor.random(8);
  return { low: readU32(bytes, 0) >>> 1, high: readU32(bytes, 4) >>> 1 };
}

/** Loads the state in a snapshot, which `file` verifies. @throws MalformedState, BackupError */
export async function loadState(
  source: Pick<HistorySource, 'snapshot'>,
  start: Start,
  file: SnapshotVerifier,
  hashKey: HashKey,
  monitor: Monitor,
): Promise<RestoredState> {
  const restorer = new StateRestorer(hashKey);
  const pause = () => {
    monitor.checkMemory();
    return monitor.pause(`loading the snapshot at entry ${start.index}: ${bytesText(file.offset)}`);
  };
  for await (const block of blocksOf(source, start, file)) {
    restorer.add(block);
    await pause();
  }
  for (;;) {
    const state = restorer.finish(STEP_WORK);
    if (state !== null) return state;
    await pause();
  }
}

/** The log's time at a start: 0 if no entry had one yet; null, with a warning, if it can't be read. */
export async function clockAt(
  source: HistorySource,
  start: Start,
  monitor: Monitor,
): Promise<number | null> {
  if (start.index === 0) return 0;
  return await attempt(source, start, monitor, async () => {
    const reader = new StateItemReader();
    for await (const block of blocksOf(source, start, new SnapshotVerifier())) {
      reader.push(block);
      reader.next();
      if (reader.header !== null) return reader.header.clockMs;
    }
    throw new MalformedState('it ends early');
  });
}

/** Yields the verified blocks of a snapshot's state. @throws MalformedState, BackupError */
async function* blocksOf(
  source: Pick<HistorySource, 'snapshot'>,
  start: Start,
  file: SnapshotVerifier,
): AsyncGenerator<Uint8Array> {
  let rest: Uint8Array = EMPTY_BYTES;
  for await (const chunk of source.snapshot(start)) {
    const bytes = concatBytes([rest, chunk]);
    const blocks: Uint8Array[] = [];
    const taken = file.take(bytes, 0, bytes.length, (block) => blocks.push(block));
    if (typeof taken === 'string') throw file.unknownVersion ? tooNew() : new MalformedState(taken);
    if (file.header !== null && file.header.index !== start.index) {
      throw new MalformedState(`it has the state after entry ${file.header.index}`);
    }
    rest = bytes.subarray(taken);
    yield* blocks;
  }
  if (!file.isWhole) throw new MalformedState('it is truncated');
}

/** Runs a function that reads a snapshot. @returns null, with a warning, if the snapshot is malformed */
async function attempt<T>(
  source: HistorySource,
  start: Start,
  monitor: Monitor,
  read: (start: Start) => Promise<T>,
): Promise<T | null> {
  try {
    return await read(start);
  } catch (error) {
    if (error instanceof UnknownState) throw tooNew();
    if (!(error instanceof MalformedState || error instanceof CorruptSnapshot)) throw error;
    const owner = start.source ?? source.name;
    monitor.note(
      `warning: the snapshot at entry ${start.index} in ${owner} doesn't load: ${error.message}`,
    );
    return null;
  }
}

const tooNew = (): BackupError =>
  new BackupError(
    'a newer version of DKVS wrote the snapshot',
    'run this command with that version',
  );
