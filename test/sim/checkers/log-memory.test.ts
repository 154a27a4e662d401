import { describe, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { index } from '../../../src/base/log/ids.ts';
import { LogMemoryChecker } from '../../../src/sim/checkers/storage/log-memory.ts';
import { CheckerHarness, catches } from './harness.ts';

const SAMPLE_MS = 250;

/** Node 1 leads term 1; node 2 follows. Both have the first entries. */
function harness(): CheckerHarness {
  const harness = new CheckerHarness(3, (runHistory) => new LogMemoryChecker(runHistory));
  harness.beginTerm();
  return harness;
}

function look(harness: CheckerHarness, id: number): void {
  harness.nowMs += SAMPLE_MS;
  harness.step(id);
}

describe('L8: memory for the log', () => {
  test('reports a leader that miscounts its uncommitted bytes', () => {
    const all = harness();
    const state = all.state(1);
    const { log, commitIndex } = state;
    let bytes = 0;
    for (let at = commitIndex + 1; at <= log.lastIndex; at++) {
      bytes += log.entryAt(index(at)).record.length;
    }
    Object.assign(state.asLeader!, { termStart: 1, uncommittedBytes: bytes });
    look(all, 1);
    state.asLeader!.uncommittedBytes = bytes + 1;
    catches('L8', () => look(all, 1), /uncommitted bytes/);
  });

  test('reports too large a log in memory, also on a follower', () => {
    const all = harness();
    const { log, durability } = all.state(2);
    look(all, 2);
    const { uncommittedBytesMax, logWindowBytesMax, entryBytesMax } = defaultLimits;
    const most = uncommittedBytesMax + logWindowBytesMax + 2 * entryBytesMax;
    Object.defineProperty(log, 'bytesInMemory', { value: most + 1 });
    durability.stableIndex = log.lastIndex;
    catches('L8', () => look(all, 2), /of its log in memory/);
    // Entries that its own disk hasn't written yet don't count.
    durability.stableIndex = index(0);
    look(all, 2);
  });
});
