import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import { SnapshotEncoder } from '../../storage/snapshot/snapshot-encoder.ts';
import { SNAPSHOT_BLOCK_BYTES_MAX } from '../../storage/snapshot/snapshot-file.ts';
import { BackupError } from '../error.ts';
import type { Monitor } from '../monitor.ts';
import type { BackupInput } from '../snapshot/backup-input.ts';
import type { BackupSink } from '../snapshot/fetch.ts';
import { SnapshotStream, type WholeSnapshot } from '../snapshot/snapshot-stream.ts';
import type { PastState } from './load-start.ts';
import { newHashKey } from './load-start.ts';

// Turns the result of a replay into a backup, which is what the commands know how to use.

const ID_BYTES = 6;

/** Writes a state to a sink, and verifies that a node could load it. @throws BackupError */
export async function writeBackup(
  state: PastState,
  sink: BackupSink,
  monitor: Monitor,
): Promise<WholeSnapshot> {
  const stream = new SnapshotStream({ onItem: (item) => sink.item?.(item) });
  const verifier = new StateVerifier(newHashKey(monitor));
  const verify = (part: Uint8Array | null) => {
    if (part !== null) verifier.add(part);
    if (part === null ? verifier.defect === null : !verifier.hasFailed) return;
    throw new BackupError(
      `the data after entry ${state.last.index} would not load: ${verifier.defect}`,
      'find the entry that has caused it with "dkvs wal dump", and leave it out: dkvs recover --skip',
    );
  };
  const id = 1 + monitor.random(ID_BYTES).reduce((sum, byte) => 256 * sum + byte, 0);
  for (const chunk of chunksOf(state, id, verify)) {
    monitor.checkMemory();
    await monitor.pause('', sink.flushed?.());
    stream.take(chunk);
    sink.write(chunk);
  }
  return stream.end();
}

/** A state as a backup that has the same bytes whenever it is read. It takes no space on a disk. */
export function asBackup(state: PastState, name: string): BackupInput {
  return {
    name,
    async *chunks() {
      yield* chunksOf(state, 1);
    },
  };
}

/**
 * Yields the header, the blocks and the footer of a state's snapshot file.
 * @param verify sees each part of the state before it is encoded, and null after the last
 */
function* chunksOf(
  { configuration, last, machine }: PastState,
  id: number,
  verify: (part: Uint8Array | null) => void = () => {},
): Generator<Uint8Array> {
  const chunks: Uint8Array[] = [];
  const meta = { ...last, id, configuration };
  const encoder = new SnapshotEncoder(meta, SNAPSHOT_BLOCK_BYTES_MAX, (chunk) =>
    chunks.push(chunk.slice()),
  );
  const snapshot = machine.beginSnapshot();
  for (;;) {
    const part = snapshot.next(SNAPSHOT_BLOCK_BYTES_MAX);
    verify(part);
    if (part === null) break;
    encoder.write(part);
    yield* chunks.splice(0);
  }
  encoder.end();
  yield* chunks;
}
