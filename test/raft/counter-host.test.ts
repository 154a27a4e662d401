import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../src/base/log/ids.ts';
import type { Message } from '../../src/raft/messages.ts';
import { page } from '../structure/documents.ts';
import { counterHost } from './counter-host.ts';

test("the guide's host replicates a counter, and drops what a leader that was cut off has added", () => {
  const ids = [1, 2, 3].map(nodeId);
  let network: Message[] = [];
  let cutOff = 0;
  let nowMs = 0;
  const hosts = ids.map((id) => counterHost(id, ids, (message) => network.push(message)));
  function runASecond(): number[] {
    for (const endMs = nowMs + 1000; nowMs < endMs; nowMs += 10) {
      const arrived = network.filter(({ from, to }) => from !== cutOff && to !== cutOff);
      network = [];
      for (const [at, host] of hosts.entries()) {
        const own = arrived.filter(({ to }) => to === ids[at]);
        host.turn(nowMs, own);
      }
    }
    return hosts.map(({ counter }) => counter.value);
  }
  /** @returns the id of the leader */
  function add(n: number): number {
    const leaders = ids.filter((id) => hosts[id - 1]!.add(n) !== 'not-leader');
    assert.equal(leaders.length, 1);
    return leaders[0]!;
  }

  runASecond();
  const first = add(5);
  assert.deepEqual(runASecond(), [5, 5, 5]);
  cutOff = first;
  assert.equal(add(100), first);
  assert.deepEqual(runASecond(), [5, 5, 5]);
  assert.notEqual(add(2), first);
  assert.deepEqual(runASecond().sort(), [5, 7, 7]);
  cutOff = 0;
  assert.deepEqual(runASecond(), [7, 7, 7]);
});

test('the guide ends with that host', () => {
  const source = page('test/raft/counter-host.ts').text;
  const { language, lines } = page('src/raft/README.md').blocks.at(-1)!;
  assert.equal(language, 'ts');
  assert.equal(`${lines.join('\n')}\n`, source.slice(source.indexOf('export function')));
});
