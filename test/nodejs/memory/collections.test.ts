import assert from 'node:assert/strict';
import { it } from 'node:test';
import { loopObservers } from '../../../src/base/long-loops.ts';
import { NodeMemory } from '../../../src/nodejs/memory/memory.ts';

it('a collection lets the node send heartbeats before and after it, which start no further one', (t) => {
  const memory = new NodeMemory(null);
  const observer = t.mock.fn(() => memory.collectGarbage('young'));
  loopObservers.add(observer);
  t.after(() => loopObservers.delete(observer));
  memory.collectGarbage('young');
  assert.equal(observer.mock.callCount(), 2);
});
