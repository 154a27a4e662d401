import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { index } from '../../../src/base/log/ids.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { DiskHeadroom } from '../../../src/replica/space/disk-headroom.ts';
import type { Turns } from '../../../src/replica/turns.ts';
import type { Storage } from '../../../src/storage/storage.ts';

const SEGMENT = defaultLimits.segmentBytes;

/**
 * A disk of 11 segments, which allows data of 4, has a log of 3 and an unfinished snapshot of 3.
 * @returns whether the log may take another segment
 */
function verdict(segmentsAfterSnapshot: number): string {
  const freeBytes = 5 * SEGMENT;
  const storage = {
    freeBytes,
    ownBytes: 6 * SEGMENT,
    snapshots: { newest: null },
    bytesBefore: () => (3 - segmentsAfterSnapshot) * SEGMENT,
    bytesAfter: () => segmentsAfterSnapshot * SEGMENT,
  } as unknown as Storage;
  const machine = { snapshotBytes: 3 * SEGMENT } as StateMachine;
  const headroom = new DiskHeadroom(storage, machine, { soon() {} } as Turns, defaultLimits);
  headroom.run(0);
  headroom.writing = { index: index(1), writtenBytes: 3 * SEGMENT };
  return storage.segmentRule({ freeBytes, missingBytes: SEGMENT, isWaiting: true });
}

test('while a snapshot is written, the log leaves room for the one after it', () => {
  assert.deepEqual([1, 2, 3].map(verdict), ['take', 'take', 'wait']);
});
