import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ArchiveFolder } from '../../../src/backup/archive/folder.ts';
import { ArchiveSource } from '../../../src/backup/sources/archive-source.ts';
import { DiskError } from '../../../src/platform/disk.ts';
import { slow } from '../../amount.ts';
import { FollowedWorld, folderOf, HOST } from './followed-world.ts';

/** A cluster after some writes, and an archive of them whose process was killed. */
async function archived(steps: number, stepsBefore = 0): Promise<FollowedWorld> {
  const world = new FollowedWorld(1);
  await world.write(stepsBefore);
  world.follow();
  await world.write(steps);
  await world.caughtUp();
  world.killFollower();
  return world;
}

const filesOf = (world: FollowedWorld) => folderOf(world.disk.image()).files();
const snapshotsOf = (world: FollowedWorld) =>
  filesOf(world).filter(({ kind }) => kind === 'snapshot');
const corrupt = (world: FollowedWorld, name: string) =>
  world.disk.damage(name, 90, Uint8Array.of(1, 2, 3, 4));

describe('following a cluster', { skip: slow }, () => {
  it('covers idle time in few files, and causes neither entries nor snapshots', async () => {
    const world = await archived(3);
    await world.pass(4000);
    const { view } = world.leader!.replica!;
    const { lastIndex } = view;
    world.follow();
    await world.pass(10_000);
    const { files, spans, verdict } = await world.check();
    assert.deepEqual([verdict, view.lastIndex, view.stats.snapshot], ['ok', lastIndex, null]);
    const lagMs = view.wallMs - spans[0]!.untilMs;
    assert.ok(lagMs >= 0 && lagMs < 300, `${lagMs} ms`);
    assert.ok(files < 12, `${files} files`);
  });

  it('claims no time while its node is cut off from the others', async () => {
    const world = await archived(1);
    const { place, replica } = world.leader!;
    const cutMs = replica!.view.wallMs;
    for (const { member } of world.followers) {
      for (const host of [place.host, HOST]) world.network.cut(host, member.host);
    }
    world.follow();
    await world.pass(4000);
    assert.ok((await world.check()).spans[0]!.untilMs <= cutMs + 5);
    assert.match(world.lines.at(-1)!.message, /no contact with a leader/);
  });

  it('merges files, and keeps the snapshot before the window', async () => {
    const world = new FollowedWorld(1);
    world.follow(3000);
    await world.write(100);
    const { files, spans, verdict } = await world.check();
    const keptMs = spans[0]!.untilMs - spans[0]!.fromMs!;
    assert.equal(verdict, 'ok');
    assert.ok(keptMs >= 3000 && keptMs < 7000, `${keptMs} ms`);
    assert.ok(files < 30, `${files} files`);
  });

  it('deletes nothing for the sake of a corrupt snapshot', async () => {
    const world = await archived(50);
    assert.ok(snapshotsOf(world).length > 0);
    for (const { name } of snapshotsOf(world)) corrupt(world, name);
    world.follow(1);
    assert.ok(await world.pass(1000, () => world.progress !== null));
    assert.equal((await world.check()).spans[0]!.first, 1);
  });

  it('reports a gap after falling behind, and goes on from a snapshot', async () => {
    const world = await archived(3);
    await world.write(60);
    world.follow();
    await world.caughtUp();
    const { gaps, spans } = await world.check();
    assert.deepEqual(gaps, [{ lacks: 'entries', after: spans[0]!.last, last: spans[1]!.first }]);
    assert.deepEqual([world.logged('behind'), world.progress!.gaps], [1, 1]);
    const { cluster } = filesOf(world)[0]!;
    new ArchiveFolder(world.disk, '').mark({ ...gaps[0]!, kind: 'accepted', cluster });
    assert.ok(await world.pass(2000, () => world.progress!.gaps === 0), 'the alert ends');
  });

  it("records how far the cluster's time is ahead, also through merges", async () => {
    const world = new FollowedWorld(1);
    world.behindMs = 3_600_000;
    world.follow();
    await world.write(3);
    const { wallMs } = world.leader!.replica!.view;
    await world.write(3);
    world.behindMs = 0;
    await world.write(25);
    const source = new ArchiveSource(folderOf(world.disk.image()));
    assert.equal(Math.round((await source.aheadMs(wallMs)) / 1000), 3600);
    assert.equal(await source.aheadMs(wallMs + 1000), 0);
  });

  it('fetches missing and corrupt entries again', async () => {
    const world = await archived(4);
    const [first, , third] = filesOf(world).filter(({ after, last }) => last > after);
    world.disk.remove(first!.name);
    corrupt(world, third!.name);
    assert.deepEqual((await world.check()).spans, []);
    world.follow();
    await world.caughtUp();
    await world.pass(1000);
    const { gaps, spans } = await world.check();
    assert.deepEqual([gaps, spans[0]!.first], [[], 1]);
    assert.ok(world.logged('repaired') > 0);
  });

  it('replaces a corrupt snapshot', async () => {
    const world = await archived(2, 50);
    for (const { name } of snapshotsOf(world)) corrupt(world, name);
    assert.deepEqual((await world.check()).spans, []);
    world.follow();
    await world.pass(1000);
    assert.equal((await world.check()).spans.length, 1);
  });

  it('stops at a full disk without harm, and goes on when there is room', async () => {
    const world = await archived(3);
    world.disk.capacityBytes = world.disk.usedBytes + 100;
    world.follow();
    await world.write(3);
    assert.ok(world.error instanceof DiskError && world.error.isFull);
    assert.equal(filesOf(world).length, world.disk.list().length);
    world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    world.follow();
    await world.caughtUp();
    assert.equal((await world.check()).verdict, 'ok');
  });

  for (const [seed, steps, what, message] of [
    [2, 5, 'another cluster', /is the archive of cluster \w+, but the nodes belong to/],
    [1, 5, 'the same cluster with another history', /entry \d+ of n\d differs/],
    [1, 0, 'the same cluster with a shorter history', /leader n\d ends before entry/],
  ] as const) {
    it(`refuses ${what}, also after its log is compacted`, async () => {
      const first = await archived(2);
      const image = first.disk.image();
      const world = new FollowedWorld(seed);
      const refusal = async () => {
        world.follow(1);
        assert.ok(await world.pass(4000, () => world.error !== null));
        world.killFollower(true);
        const files = [...world.disk.image()].filter(([name]) => !name.endsWith('.forked'));
        assert.deepEqual(new Map(files), image);
        return world.error!.message;
      };
      await world.pass(33);
      await world.write(steps);
      world.disk.replace(image);
      assert.match(await refusal(), message);
      await world.write(60);
      assert.match(await refusal(), seed === 1 ? /has met a second history/ : message);

      first.disk.replace(world.disk.image());
      first.follow();
      await first.write(2);
      await first.caughtUp();
    });
  }

  it('pipelines its reads on a distant link', async () => {
    const world = new FollowedWorld(1);
    const client = world.client(world.leader!);
    for (let i = 0; i < 20; i++) client.ask('SET', 'k', 'x'.repeat(8200));
    for (const { place } of world.nodes) {
      world.network.shape(place.host, [HOST], { roundTripMs: 200, megabitsPerSecond: 1000 });
    }
    world.follow();
    assert.ok(
      await world.pass(1400, () => world.progress !== null),
      'fewer round trips than entries',
    );
  });
});
