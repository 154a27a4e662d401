import { describe, test } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { OK } from '../../../src/base/replies/reply.ts';
import { FeatureLevelChecker } from '../../../src/sim/checkers/consensus/feature-levels.ts';
import { CheckerHarness, catches } from './harness.ts';

/** Node 1 leads a cluster whose builds support level 3. */
function leading(): CheckerHarness {
  const harness = new CheckerHarness(3, (runHistory) => new FeatureLevelChecker(runHistory));
  for (const actor of harness.actors) actor.featureLevel = 3;
  harness.beginTerm();
  return harness;
}

function raise(harness: CheckerHarness, id: number, level: number): void {
  const { currentTerm, log } = harness.state(id);
  const record = unsealedRecord(encodeFeatureLevel(level));
  const at = index(log.lastIndex + 1);
  harness.appendEntries(id, [sealEntry(record, EntryType.FeatureLevel, term(currentTerm), at)]);
  harness.step(id);
}

describe('S23, the feature level', () => {
  test('rises step by step', () => {
    const harness = leading();
    raise(harness, 1, 2);
    raise(harness, 1, 3);
    for (const at of [1, 2, 3]) harness.apply(1, at);
  });

  test('is above what a member supports', () => {
    const harness = leading();
    harness.actor(3).featureLevel = 1;
    catches('S23', () => raise(harness, 1, 2), /level 2, and n3 supports only 1/);
  });

  test('is proposed again', () => {
    const harness = leading();
    raise(harness, 1, 2);
    catches('S23', () => raise(harness, 1, 2), /level 2 after 2/);
  });

  test('is forgotten by a node that has applied it', () => {
    const harness = leading();
    raise(harness, 1, 2);
    harness.apply(1, 1);
    harness.apply(1, 2);
    harness.append(2, 1, 1, 1);
    const { log } = harness.state(2);
    const apply = () => harness.applyEntry(2, log.entryAt(index(2)), OK);
    catches('S23', apply, /is at feature level 2, and its log is at level 1/);
  });
});
