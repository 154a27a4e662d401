import type { Term } from '../../base/log/ids.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Storage } from '../../storage/storage.ts';

const SLICE_BYTES = 64 * 1024;
const PENDING_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Saves the state of a node that has stopped because its data is wrong, as a snapshot for later
 * analysis. The next start renames the file to `rot-…`. On a full disk, nothing is saved.
 * @param configuration null: the node doesn't know it yet, and nothing is written
 */
export function saveWrongState(
  { snapshots }: Storage,
  machine: StateView,
  term: Term,
  configuration: Uint8Array | null,
  done: () => void,
): void {
  const { newest, previous } = snapshots;
  const { lastApplied: index } = machine;
  if (configuration === null || (newest !== null && newest.index >= index)) {
    done();
    return;
  }
  // Keep the existing snapshots: the next start may need them.
  for (const info of [newest, previous]) if (info !== null) snapshots.pin(info);
  const state = machine.beginSnapshot();
  const writer = snapshots.begin({ index, term, id: 1 + index, configuration });
  let isFull = false;
  writer.onNoSpace = () => {
    isFull = true;
    state.end();
    done();
  };
  const write = () => {
    while (!isFull && writer.pendingBytes < PENDING_BYTES_MAX) {
      const bytes = state.next(SLICE_BYTES);
      if (bytes === null) {
        if (!isFull) writer.finish(() => done());
        return;
      }
      writer.write(bytes);
    }
  };
  writer.onDrain = write;
  write();
}
