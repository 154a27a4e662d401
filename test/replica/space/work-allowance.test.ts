import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import type { Collection } from '../../../src/platform/memory.ts';
import { WorkGarbage } from '../../../src/replica/space/work-garbage.ts';
import { SimMemory } from '../../../src/sim/platform/memory.ts';
import { slow } from '../../amount.ts';
import { show, World } from '../world.ts';

const MIB = 2 ** 20;

/** A script that holds this many MB, and then counts its run. */
const holding = (mb: number) => [
  'EVAL',
  `local s = string.rep('x', ${mb}e6) return redis.call('INCR', 'runs')`,
  '0',
];

/** A cluster whose nodes have these limits in MiB, and take 48 MiB besides their data. */
function start(...limits: readonly number[]) {
  const world = new World(1, limits.length, defaultLimits);
  const extras = limits.map(() => 0);
  for (const [at, node] of world.nodes.entries()) {
    const memory = new SimMemory(() => 0);
    memory.limit = limits[at]! * MIB;
    memory.residentBytes = () =>
      (48 + extras[at]!) * MIB + (node.replica ? node.machine.dataBytes : 0);
    node.memory = memory;
  }
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  world.run(1000);
  return { world, leader, extras, client: world.client(leader) };
}

describe('the allowance for work', () => {
  it('follows the voter with the least headroom, and a replay repeats its results', {
    skip: slow,
  }, () => {
    const { world, leader, extras, client } = start(512, 512, 600);
    assert.equal(client.ask(...holding(120)), ':1');
    const follower = world.followers[0]!;
    const at = world.nodes.indexOf(follower);
    extras[at] = (11 / 12) * (at === 2 ? 600 : 512) - 48 - 1;
    world.run(1000);
    assert.match(client.ask(...holding(120)), /^-OOM the script needs more than/);
    assert.equal(client.ask(...holding(15)), ':2', 'the account of work is assured');
    extras[at] = 0;
    world.kill(follower);
    world.start(follower);
    world.until(
      () => follower.replica !== null && follower.machine.lastApplied >= leader.machine.lastApplied,
    );
    for (const node of world.nodes) assert.equal(node.machine.revision, 2);
  });

  it('is assured of the account of the smallest voter, whatever the leader has', {
    skip: slow,
  }, () => {
    const { world, leader, extras, client } = start(512, 512, 512);
    (leader.memory as SimMemory).limit = 8192 * MIB;
    extras.fill((11 / 12) * 512 - 48 - 1);
    world.run(1000);
    assert.match(client.ask(...holding(20)), /^-OOM the script needs more than/);
    assert.equal(client.ask(...holding(15)), ':1');
  });

  it("doesn't fall with garbage or a passing load while the data leaves room", {
    skip: slow,
  }, () => {
    const { world, extras, client } = start(256, 256, 256);
    client.ask('SETRANGE', 'k', '100000', 'x');
    extras.fill(180);
    for (const { memory } of world.nodes) memory!.allocatedBytes = memory!.residentBytes;
    world.run(1000);
    assert.equal(client.ask(...holding(20)), ':1');
    assert.ok(client.ask('MGET', ...Array<string>(50).fill('k')).length > 5e6);
  });

  it('counts the data that the entries before it add', { skip: slow }, () => {
    const { world, client } = start(256);
    assert.equal(client.ask(...holding(100)), ':1');
    // Some data first, so that the limit doesn't assume the density of an empty node.
    client.ask('SETRANGE', 'first', '1000000', 'x');
    world.run(1000);
    client.replies.length = 0;
    for (let at = 0; at < 120; at++) client.send('SETRANGE', `k${at}`, '1000000', 'x');
    client.send(...holding(100));
    world.until(() => client.replies.length === 121);
    assert.equal(show(client.replies[119]!), ':1000001');
    assert.match(show(client.replies[120]!), /^-OOM the script needs more than/);
  });
});

describe('the garbage of a long command', () => {
  function process(liveMib: number) {
    const state = { garbage: 0, peak: 0, collections: [] as Collection[] };
    const bytes = () => (liveMib + state.garbage) * MIB;
    const memory = {
      limitBytes: () => 512 * MIB,
      residentBytes: bytes,
      allocatedBytes: bytes,
      availableBytes: () => Number.POSITIVE_INFINITY,
      collectGarbage(kind: Collection = 'full') {
        state.collections.push(kind);
        if (kind !== 'young') state.garbage = 0;
      },
    };
    const garbage = new WorkGarbage(memory, { memoryBytes: 0 });
    const run = (mib: number) => {
      for (let ms = 0; ms < mib; ms++) {
        state.peak = Math.max(state.peak, liveMib + ++state.garbage);
        garbage.busy(ms);
      }
      garbage.commandsEnded();
      return state;
    };
    return run;
  }

  it('is collected while the command runs, if the node is near its limit', () => {
    assert.ok(process(460)(200).peak <= 470);
  });

  it('is collected afterwards if it takes much of the headroom, and otherwise left to the runtime', () => {
    assert.deepEqual(process(100)(200).collections, ['full']);
    assert.deepEqual(process(100)(30).collections, []);
  });
});
