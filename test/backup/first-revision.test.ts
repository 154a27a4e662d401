import assert from 'node:assert/strict';
import { it } from 'node:test';
import { firstRevision } from '../../src/backup/restore/first-revision.ts';
import { fc } from '../properties.ts';

const START_MS = Date.UTC(2027, 0, 1);
/** More than any cluster writes. */
const WRITES_PER_MS = 150;

it('a restore of any backup begins above all revisions of all earlier clusters', async () => {
  const step = fc.record({ backup: fc.nat(), runsMs: fc.integer({ min: 2, max: 1e9 }) });
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const backups = [{ revision: 1000, clockMs: START_MS - 1, highest: 1000 }];
      let [nowMs, issued] = [START_MS, 5000];
      for (const { backup, runsMs } of steps) {
        const first = firstRevision(backups[backup % backups.length]!, 0, nowMs);
        assert.ok(first > issued);
        const revision = first + WRITES_PER_MS;
        backups.push({ revision, clockMs: nowMs + 1, highest: revision });
        issued = first + runsMs * WRITES_PER_MS;
        nowMs += runsMs;
      }
    }),
  );
});

it('restores of a backup whose revision is ahead of the time still rise', () => {
  const source = { revision: 5e13, clockMs: START_MS, highest: 5e13 };
  const [first, second] = [1000, 2000].map((ms) => firstRevision(source, 0, START_MS + ms));
  assert.ok(first! >= source.highest + 2 ** 32 && second! > first! + 1000 * WRITES_PER_MS);
});
