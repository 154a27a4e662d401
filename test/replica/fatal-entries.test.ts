import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import type { Entry } from '../../src/base/log/entry.ts';
import { operationOf } from '../../src/kv/entry-operation.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { NodeHost } from '../../src/nodejs/process-stats.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { contextOf } from '../kv/context-of.ts';
import { type Node, World } from './world.ts';

/** How the process ends at a script: by an exception, or without any code running, sooner or later. */
type End = 'throws' | 'at once' | 'after signs of life';

class Ended extends Error {}

/** One node, which every script ends while `end` is set. */
class Victim {
  readonly world = new World(1, 1);
  readonly node: Node = this.world.nodes[0]!;
  end: End | null = null;
  /** Of the entry at which it has ended last. */
  index = 0;
  /** Its files and its log when it has ended. What happens to them later doesn't count. */
  private left: { image: ReadonlyMap<string, Uint8Array>; lines: number } | null = null;

  constructor(t: TestContext, heapBytesMax = 2 ** 30) {
    const { apply } = StateMachine.prototype;
    const meet = (machine: StateMachine, entry: Entry) => this.meet(t, machine, entry);
    t.mock.method(StateMachine.prototype, 'apply', function (this: StateMachine, entry: Entry) {
      meet(this, entry);
      return apply.call(this, entry);
    });
    this.node.host = Object.assign(new NodeHost(), { heapBytesMax });
    this.world.startAll();
    this.world.client(this.world.elect()).ask('SET', 'k', 'v');
    this.world.upgraded();
  }

  private meet(t: TestContext, machine: StateMachine, entry: Entry): void {
    if (this.end === null || operationOf(entry)?.name !== 'eval') return;
    this.index = entry.index;
    if (this.end === 'after signs of life') {
      const { work } = contextOf(machine);
      work.whileBusy();
      const later = t.mock.method(
        SimClock.prototype,
        'now',
        () => this.world.scheduler.nowMs + 1e9,
      );
      work.whileBusy();
      later.mock.restore();
    }
    if (this.end !== 'throws') {
      this.left = { image: this.node.disk.image(), lines: this.node.logs.length };
    }
    throw new Ended('a bug');
  }

  sendScript(): void {
    this.world.client(this.node).send('EVAL', 'return 1', '0');
    this.runToEnd();
  }

  runToEnd(): void {
    const { node, world } = this;
    assert.throws(() => world.run(5000), Ended);
    world.kill(node);
    if (this.left === null) return;
    world.restore(node, this.left.image);
    node.logs.length = this.left.lines;
  }

  /** @returns what the node says of fatal entries, before it applies any */
  start(): readonly string[] {
    this.node.logs.length = 0;
    this.world.start(this.node);
    return this.said('fatal-entry');
  }

  said(wanted: string): readonly string[] {
    return this.node.logs.filter(({ event }) => event === wanted).map(({ message }) => message);
  }
}

describe('an entry that ends the process', () => {
  test('is named at once if it throws', (t) => {
    const victim = new Victim(t);
    victim.end = 'throws';
    victim.sendScript();
    const { index } = victim;
    const expected = new RegExp(`^Entry ${index} of the log \\(EVAL\\).* a bug.*--skip ${index} `);
    assert.match(victim.said('fatal-entry')[0]!, expected);
  });

  // The first end leaves no note if the entry gives no sign of life.
  for (const [end, silentStarts] of [
    ['after signs of life', 1],
    ['at once', 2],
  ] as const) {
    test(`is named by a start, if no handler runs: ${end}`, (t) => {
      const victim = new Victim(t);
      victim.end = end;
      victim.sendScript();
      for (let starts = 0; starts < silentStarts; starts++) {
        assert.deepEqual(victim.start(), []);
        victim.runToEnd();
      }
      assert.match(victim.start()[0]!, new RegExp(`^Entry ${victim.index} .* 2 times in a row`));
      victim.end = null;
      assert.equal(victim.world.client(victim.world.elect()).ask('GET', 'k'), '$v');
      assert.equal(victim.said('fatal-entry-passed').length, 1);
      assert.ok(!victim.node.disk.list().includes('applying'));
    });
  }
});

test('no entry is blamed for kills, unless two hit the same one', (t) => {
  const victim = new Victim(t);
  const { node, world } = victim;
  for (let times = 0; times < 3; times++) {
    victim.end = 'after signs of life';
    victim.sendScript();
    victim.end = null;
    for (let kills = 0; kills < 3; kills++) {
      assert.deepEqual(victim.start(), []);
      world.run(500 * kills);
      world.kill(node);
    }
    assert.deepEqual(victim.start(), []);
    world.elect();
  }
});

test('ordinary entries write no note, not even in a replay', (t) => {
  const { node, world } = new Victim(t);
  const create = t.mock.method(node.disk, 'create');
  const client = world.client(node);
  for (const line of ['SET a 1', 'INCR a', 'DEL a', 'HSET h f v', 'HGETALL h', 'LPUSH l 1']) {
    client.ask(...line.split(' '));
  }
  world.kill(node);
  world.start(node);
  assert.equal(world.client(world.elect()).ask('EVAL', 'return 1', '0'), ':1');
  assert.ok(!create.mock.calls.some((call) => call.arguments[0] === 'applying'));
});

for (const [mib, warnings] of [
  [255, 1],
  [256, 0],
] as const) {
  test(`a node with a heap of ${mib} MiB starts with ${warnings} warnings`, (t) => {
    assert.equal(new Victim(t, mib * 2 ** 20).said('heap-small').length, warnings);
  });
}
