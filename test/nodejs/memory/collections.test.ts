import assert from 'node:assert/strict';
import { it } from 'node:test';
import { loopObservers } from '../../../src/base/long-loops.ts';
import { NodeMemory } from '../../../src/nodejs/memory/memory.ts';
import { WorkGarbage } from '../../../src/replica/space/work-garbage.ts';

it("heartbeats go out around each collection, and don't disturb the collections of a long command", (t) => {
  const memory = new NodeMemory(null);
  let [allocatedBytes, nowMs] = [0, 0];
  t.mock.method(memory, 'allocatedBytes', () => allocatedBytes);
  t.mock.method(memory, 'residentBytes', () => memory.limitBytes());
  const collections = t.mock.method(memory, 'collectGarbage').mock;
  const garbage = new WorkGarbage(memory, { memoryBytes: 0 });
  const observer = t.mock.fn(() => garbage.busy((nowMs += 10)));
  loopObservers.add(observer);
  t.after(() => loopObservers.delete(observer));
  garbage.busy(nowMs);
  allocatedBytes = memory.limitBytes() / 2;
  garbage.busy((nowMs += 10));
  assert.deepEqual(
    collections.calls.map((call) => call.arguments[0]),
    ['young', 'full'],
  );
  assert.ok(observer.mock.callCount() >= 6, `${observer.mock.callCount()} reports`);
});
