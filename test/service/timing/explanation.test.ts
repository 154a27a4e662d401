import assert from 'node:assert/strict';
import { test } from 'node:test';
import { index, nodeId } from '../../../src/base/log/ids.ts';
import type { NodeView } from '../../../src/replica/node-view.ts';
import { CommandTrace, NEVER } from '../../../src/service/timing/command-trace.ts';
import { explanationOf } from '../../../src/service/timing/explanation.ts';
import { fc } from '../../properties.ts';

const members = [1, 2, 3].map((id) => ({ id: nodeId(id), name: `n${id}` }));
const view = { members, self: members[0], wallMs: 1e12 } as unknown as NodeView;

/** A time that may be missing, or earlier than the one before it. */
const time = fc.oneof(fc.constant(NEVER), fc.double({ min: -5, max: 50, noNaN: true }));
const duration = fc.integer({ min: 0, max: 2 ** 32 - 1 });

test('steps add up to the total and never go back, whatever the clocks have shown', async () => {
  const follower = fc.record({
    sentMs: time,
    answeredMs: time,
    heldUs: duration,
    syncUs: duration,
  });
  const times = fc.record({
    appendedMs: time,
    sentMs: time,
    storedMs: time,
    committedMs: time,
    applyingMs: time,
    appliedMs: time,
  });
  const committedBy = fc.integer({ min: 0, max: 4 });
  await fc.assert(
    fc.property(times, follower, follower, committedBy, time, (its, second, third, by, endMs) => {
      const trace = new CommandTrace('set', 0, true);
      Object.assign(trace, its, { index: index(7), committedBy: nodeId(by), syncMs: 3 });
      trace.followers.push({ id: nodeId(2), ...second }, { id: nodeId(3), ...third });
      const { steps, totalUs } = explanationOf(trace, endMs, view);
      let atUs = 0;
      for (const { counts, fromUs, toUs } of steps) {
        assert.ok(0 <= fromUs && fromUs <= toUs && toUs <= totalUs);
        if (!counts) continue;
        assert.equal(fromUs, atUs);
        atUs = toUs;
      }
      assert.equal(atUs, totalUs);
    }),
  );
});
