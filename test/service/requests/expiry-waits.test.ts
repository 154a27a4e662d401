import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { show, World } from '../../replica/world.ts';

const TTL_MS = 100;

/** What creates `k` with a TTL, a read, and its reply after the TTL. */
const CASES = [
  ['SET k v PX 100', 'GET k', '(nil)'],
  ['SET k v PX 100', 'EXISTS k', ':0'],
  ['SET k v PX 100', 'PTTL k', ':-2'],
  ['SET k v PX 100', 'DBSIZE', ':0'],
  ['SET k v PX 100', 'KEYS *', '[]'],
  ['HSETEX k PX 100 FIELDS 1 f v', 'HGET k f', '(nil)'],
] as const;

for (const where of ['leader', 'follower'] as const) {
  /** Returns when the TTL has just ended. An earlier key makes the leader pause its ticks. */
  function expired(write: string) {
    const world = new World(1, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const reader = world.client(where === 'leader' ? leader : world.followers[0]!);
    reader.ask('READS', 'INDEX');
    reader.replies.length = 0;
    const writer = world.client(leader);
    writer.ask('SET', 'earlier', 'v', 'PX', String(TTL_MS - 10));
    writer.ask(...write.split(' '));
    world.run(TTL_MS);
    assert.ok(leader.machine.has(0, Uint8Array.of(0x6b)), 'no entry has made the key expire');
    return { world, reader, writer };
  }

  describe(`a read of level index at a ${where}`, () => {
    for (const [write, read, reply] of CASES) {
      it(`doesn't find an expired key with ${read}`, () => {
        const { world, reader } = expired(write);
        const startMs = world.scheduler.nowMs;
        assert.equal(reader.ask(...read.split(' ')), reply);
        assert.ok(world.scheduler.nowMs - startMs < (where === 'leader' ? 20 : 100));
      });
    }

    it('sees no newer state than a later read of its client, while it waits', () => {
      const { world, reader, writer } = expired('SET k old PX 100');
      reader.send('GET', 'k');
      reader.send('GET', 'k2');
      world.run(1);
      writer.send('MSET', 'k', 'new', 'k2', 'new');
      world.run(200);
      assert.match(reader.replies.map(show).join(' '), /^(\(nil\) \S+|\$new \$new)$/);
    });

    it("doesn't wait for a different key", () => {
      const { world, reader } = expired('SET k v PX 100');
      assert.equal(reader.ask('GET', 'other'), '(nil)');
      assert.ok(world.leader!.machine.has(0, Uint8Array.of(0x6b)));
    });
  });
}
