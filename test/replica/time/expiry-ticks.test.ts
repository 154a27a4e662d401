import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import type { RaftDriver } from '../../../src/replica/driver/raft-driver.ts';
import { ExpiryTicks } from '../../../src/replica/time/expiry-ticks.ts';
import type { LogTime } from '../../../src/replica/time/log-time.ts';
import type { Refusal } from '../../../src/replica/time/time-entries.ts';
import { World } from '../world.ts';

describe('an idle cluster', () => {
  test('removes a key within 100 ms of its expiry time, and appends nothing else', () => {
    const world = new World(81, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    assert.equal(world.client(leader).ask('SET', 'brief', 'value', 'PX', '500'), '+OK');
    const { view } = leader.replica!;
    const keys = () => world.nodes.map(({ machine }) => [...machine.keysBefore(Infinity)].length);
    const { lastIndex } = view;
    world.run(480);
    assert.deepEqual(keys(), [1, 1, 1]);
    assert.equal(view.lastIndex, lastIndex);
    world.run(120);
    assert.deepEqual(keys(), [0, 0, 0]);
    world.run(3000);
    assert.equal(view.lastIndex, lastIndex + 1);
  });

  test('removes keys with many expiry times together', () => {
    const world = new World(82, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const client = world.client(leader);
    for (let i = 0; i < 200; i++) client.send('SET', `k${i}`, 'value', 'PX', `${1000 + i}`);
    assert.ok(world.until(() => client.replies.length === 200));
    const { lastIndex } = leader.replica!.view;
    world.run(2000);
    assert.equal(client.ask('DBSIZE'), ':0');
    const ticks = leader.replica!.view.lastIndex - lastIndex - 1;
    assert.ok(ticks >= 2 && ticks <= 8, `${ticks} ticks`);
  });
});

describe('the entry that removes expired keys', () => {
  function idleLeader() {
    const machine = { earliestExpiryMs: 500, clockMs: 0, lastApplied: 3 };
    const status = { role: 'leader', log: { lastIndex: 3 } };
    const driver = { raft: { status }, propose: (): number | Refusal => 4 };
    const time = { whenMs: (timeMs: number) => timeMs - 100 } as LogTime;
    const ticks = new ExpiryTicks(machine as StateMachine, driver as unknown as RaftDriver, time);
    return { machine, status, driver, ticks };
  }

  test('is due at the first expiry, only on a leader without entries in flight', () => {
    const { status, ticks } = idleLeader();
    assert.equal(ticks.nextMs, 400);
    status.role = 'follower';
    assert.equal(ticks.nextMs, Infinity);
    Object.assign(status, { role: 'leader', log: { lastIndex: 4 } });
    assert.equal(ticks.nextMs, Infinity);
  });

  test('is followed by a pause, unless it was appended and expired keys were left', () => {
    const { driver, machine, ticks } = idleLeader();
    ticks.run(400);
    assert.equal(ticks.nextMs, 440);
    machine.clockMs = 500;
    ticks.run(440);
    assert.equal(ticks.nextMs, 440);
    driver.propose = () => 'overloaded';
    ticks.run(440);
    assert.equal(ticks.nextMs, 480);
  });
});
