import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftStatus } from '../../src/raft/status.ts';
import type { OperatorLog } from '../../src/replica/reports/operator-log.ts';
import { DiskMaintenance } from '../../src/replica/running/disk-maintenance.ts';
import type { DiskHeadroom } from '../../src/replica/space/disk-headroom.ts';
import { create, entries, open, vote, worldOf } from '../storage/world.ts';

/** What a node of term 2 knows to be committed after a crash, if a leader of this term has just told it
 *  that entry 3 is. */
function committedAfterCrash(currentTerm: number): number {
  const { disk, later, run } = create();
  const headroom = { run() {}, isLow: () => false } as unknown as DiskHeadroom;
  const maintenance = new DiskMaintenance(run.storage, {} as OperatorLog, headroom);
  run.persistNow({ hardState: vote(2), entries: entries(1, 3, 2) });
  maintenance.wrote(0);
  maintenance.run(1000, { currentTerm, commitIndex: 3, stableIndex: 3 } as unknown as RaftStatus);
  later.run();
  disk.kill();
  return open(worldOf(disk.image())).storage.recovered.commitIndex;
}

test('the mark of an idle log records a commit only once the term of that news is durable', () => {
  assert.equal(committedAfterCrash(2), 3);
  // The leader of term 3 may lack the entry (Figure 8), and the node would take that for lost writes.
  assert.equal(committedAfterCrash(4), 0);
});
