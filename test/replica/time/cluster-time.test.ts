import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { type Node, World } from '../world.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

function started(size: number): World {
  const world = new World(1, size);
  world.startAll();
  world.upgraded();
  return world;
}

const ask = (world: World, line: string) => world.client(world.elect()).ask(...line.split(' '));
const conditionOf = (world: World) => world.elect().replica!.view.stats.time!.condition;
const logged = ({ logs }: Node, wanted: string) =>
  logs.filter(({ event }) => event === wanted).map(({ message }) => message);

function assertSeconds(reply: string, seconds: number): void {
  const left = Number(/-?\d+/.exec(reply));
  assert.ok(left > seconds - 20 && left <= seconds + 1, `${reply} instead of ${seconds}`);
}

/** All nodes lose power for an hour. n1 returns with this error in its clock, and n3 doesn't. */
function cutPower(world: World, errorMs: number): void {
  for (const node of world.nodes) {
    world.powerOff(node);
    node.wallAheadMs += HOUR_MS;
  }
  world.node('n1').wallAheadMs += errorMs;
  for (const node of world.nodes.slice(0, 2)) world.start(node);
}

describe('the time of a cluster', { skip: slow }, () => {
  it('ignores two clocks of five, also if they elect the leader with one other', () => {
    const world = started(5);
    ask(world, 'SET key 1 EX 600');
    const [first, second, third] = world.followers as [Node, Node, Node];
    first.wallAheadMs = DAY_MS;
    second.wallAheadMs = DAY_MS;
    world.kill(world.leader!);
    world.kill(third);
    assertSeconds(ask(world, 'TTL key'), 600);
  });

  it('catches up after a power cut, although one of two clocks is a year behind', () => {
    const world = started(3);
    ask(world, 'SET old 1 EX 600');
    cutPower(world, -365 * DAY_MS);
    assert.equal(ask(world, 'EXISTS old'), ':0');
    assert.equal(conditionOf(world), 'ok');
  });

  const meanwhile: Readonly<Record<string, (world: World) => void>> = {
    'with the same leader': () => {},
    'after a change of the default user': (world) => {
      assert.equal(ask(world, 'ACL SETUSER default -keys'), '+OK');
    },
    'by the next leader': (world) => {
      world.run(200);
      world.kill(world.leader!);
      world.node('n1').wallAheadMs = HOUR_MS;
    },
    'after a start from snapshots': (world) => {
      const running = world.nodes.slice(0, 2);
      const { lastApplied } = world.leader!.machine;
      for (const { replica } of running) replica!.view.log!.snapshots.want(lastApplied);
      world.until(() => running.every(({ replica }) => replica!.view.stats.snapshot !== null));
      for (const node of running) {
        world.kill(node);
        world.start(node);
      }
    },
  };
  for (const [name, happen] of Object.entries(meanwhile)) {
    it(`is settled ${name}, without shortening the TTLs that were granted before`, () => {
      const world = started(3);
      ask(world, 'SET old 1 EX 600');
      ask(world, 'SET lasting 1 EX 7200');
      cutPower(world, -HOUR_MS);
      assert.equal(ask(world, 'SET lock A NX EX 600'), '+OK');
      ask(world, 'HSETEX hash EX 300 FIELDS 1 field 1');
      world.run(1500);
      assert.match(
        logged(world.leader!, 'cluster-time').join(),
        /unsettled.*n2 is 1 hour ahead, n3 doesn't answer.*start the missing/,
      );
      assert.deepEqual(logged(world.leader!, 'clock'), []);
      happen(world);
      world.start(world.node('n3'));
      world.run(3000);
      assert.equal(conditionOf(world), 'ok');
      assert.ok(world.leader!.machine.isTimeSettled);
      assertSeconds(ask(world, 'TTL lock'), 600);
      assertSeconds(ask(world, 'HTTL hash FIELDS 1 field'), 300);
      assertSeconds(ask(world, 'TTL lasting'), 3600);
      assert.equal(ask(world, 'EXISTS old'), ':0');
    });
  }

  it('shows no stale read a step before the TTLs are extended', () => {
    const world = started(3);
    ask(world, 'SET old 1');
    cutPower(world, -HOUR_MS);
    ask(world, 'SET lock A EX 600');
    const leader = world.leader!;
    for (const node of world.nodes) node.diskDelayMs = 50;
    world.node('n1').wallAheadMs = HOUR_MS;
    world.until(() => leader.replica!.view.stats.time!.condition === 'ok');
    assert.match(world.client(leader).ask('READS', 'stale', 'GET', 'lock'), /^\[\$A /);
    assert.ok(!leader.machine.isTimeSettled);
  });

  it('keeps the TTLs that a single node has granted before its clock was set', () => {
    const world = started(1);
    ask(world, 'SET old 1');
    cutPower(world, -365 * DAY_MS);
    ask(world, 'SET lock A EX 600');
    world.node('n1').wallAheadMs = HOUR_MS;
    world.run(1000);
    assertSeconds(ask(world, 'TTL lock'), 600);
  });

  it('is blamed instead of the clocks if it has followed all of them into the future', () => {
    const world = started(3);
    for (const aheadMs of [DAY_MS, 0]) {
      for (const node of world.nodes) node.wallAheadMs = aheadMs;
      world.run(2000);
    }
    assert.equal(conditionOf(world), 'ahead');
    assert.match(logged(world.leader!, 'cluster-time').join(), /n1 is 1 day behind.*--reset-clock/);
    assert.deepEqual(logged(world.leader!, 'clock'), []);
  });
});
