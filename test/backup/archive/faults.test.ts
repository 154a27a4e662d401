import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { examine } from '../../../src/backup/archive/examine.ts';
import { slow } from '../../amount.ts';
import { add } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';
import { FollowedWorld, folderOf, HOST } from './followed-world.ts';

const SEEDS = seeds(4);

/** Cuts the power of the archive's host before one of its next disk operations. */
async function crashAt(
  world: FollowedWorld,
  operation: number,
  losesPower: boolean,
  runUntil = (isCut: () => boolean): Promise<unknown> => world.write(300, isCut),
): Promise<void> {
  const { disk } = world;
  disk.cutPowerAt = disk.operations + operation;
  const isCut = () => disk.operations >= disk.cutPowerAt;
  await runUntil(isCut);
  assert.ok(isCut(), `${world.error}`);
  world.killFollower(losesPower);
  const { corrupt, spans } = await examine(folderOf(disk.image()), true);
  assert.deepEqual(corrupt, []);
  const { progress } = world;
  if (progress?.isRestorable)
    assert.ok(spans.at(-1)!.last >= progress.last, 'reported means durable');
}

function faultsOf(world: FollowedWorld, keepMs: number): (() => Promise<void>)[] {
  const { network, nodes, scheduler } = world;
  const { random } = scheduler;
  const aWhile = () => world.write(3 + random.below(12));
  const isolate = async (others: readonly string[]) => {
    const { host } = world.elect().place;
    for (const other of others) if (other !== host) network.cut(host, other);
    await aWhile();
    network.healAll();
  };
  const powerOff = async (down: typeof nodes) => {
    for (const node of down) world.powerOff(node);
    await aWhile();
    for (const node of down) world.start(node);
  };
  const crash = async (downSteps: number) => {
    await crashAt(world, 1 + random.below(40), random.chance(0.5));
    await world.write(downSteps);
    world.follow(keepMs);
  };
  return [
    // The old leader appends entries that are never committed, while the archive reads from it.
    () => isolate(nodes.map(({ place }) => place.host)),
    () => isolate([HOST]),
    () => powerOff([world.elect()]),
    () => powerOff([...nodes]),
    () => crash(0),
    () => crash(random.below(50)),
    async () => {
      for (const { place } of nodes) {
        scheduler.after(random.below(500), () => network.breakOff(HOST, place.host, () => true));
      }
    },
    async () => {
      world.run(2000);
      add(world, world.client(world.elect()), 'n4');
    },
  ];
}

describe('an archive under faults', { skip: slow }, () => {
  for (const seed of SEEDS) {
    it(`restores the states that the cluster had, seed ${seed}`, async () => {
      const world = new FollowedWorld(seed);
      const keepMs = seed % 2 === 0 ? 4000 : Number.POSITIVE_INFINITY;
      await world.write(world.scheduler.random.below(40));
      world.follow(keepMs);
      for (const faults = faultsOf(world, keepMs); faults.length > 0;) {
        await world.write(8);
        assert.ifError(world.error);
        await faults.splice(world.scheduler.random.below(faults.length), 1)[0]!();
      }
      await world.caughtUp();
      await world.pass(1000);
      const { corrupt, gaps } = await world.check(10);
      assert.deepEqual(corrupt, []);
      assert.ok(gaps.length === 0 || world.logged('behind') > 0, JSON.stringify(gaps));
    });
  }

  it('loses nothing at a power cut before any disk operation', async () => {
    const world = new FollowedWorld(1);
    const { disk } = world;
    world.follow();
    await world.write(6);
    world.killFollower();
    const before = disk.image();
    const client = world.client(world.leader!);
    assert.match(client.ask('BACKUP', 'BEGIN'), /^\[/);
    client.ask('SET', 'after', 'the snapshot');
    await world.pass(3000);
    const archived = (await world.check()).spans[0]!.last;
    // Without a window the old files are merged. With one, a snapshot is copied and they are deleted.
    for (const keepMs of [Number.POSITIVE_INFINITY, 1000]) {
      const isDone = () => !disk.list().includes([...before.keys()].sort()[0]!);
      for (let operation = 1, rest = 15; rest > 0; operation++) {
        assert.ok(operation < 300, 'the old files are never replaced');
        disk.replace(before);
        world.follow(keepMs);
        await crashAt(world, operation, true, (isCut) => world.pass(5000, isCut));
        if (isDone()) rest--;
        const { spans } = await world.check(0);
        assert.ok(spans.at(-1)!.last >= archived && (keepMs === 1000 || spans.at(-1)!.first === 1));
        world.follow(keepMs);
        await world.caughtUp();
        await world.pass(50);
        world.killFollower();
        assert.equal((await world.check(0)).verdict, 'ok', `operation ${operation}`);
      }
    }
    assert.ok(world.logged('snapshot') > 0);
  });
});
