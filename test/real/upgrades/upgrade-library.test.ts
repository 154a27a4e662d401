import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { connect, LockLostError } from '../../../src/api/index.ts';
import { commitOf } from '../../releases.ts';
import { PATIENCE_MS } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { buildRelease, missingRelease, RELEASES } from '../upgrade-build.ts';

describe("the library's pages", () => {
  for (const release of RELEASES.slice(1)) {
    it(`continue after a key on nodes of ${release}`, {
      skip: missingRelease(release),
    }, async () => {
      const old = await buildRelease(release);
      await withCluster({ program: () => old }, async (cluster) => {
        await using db = connect(cluster.addresses, { timeout: PATIENCE_MS });
        const map = db.map('m:');
        const ids = Array.from({ length: 3000 }, (_, i) => `${i}`).sort();
        await Promise.all(ids.map((id) => map.set(id, id)));
        for (const limit of [20, 2900]) {
          const found = [];
          for await (const [, id] of map.entries({ after: ids[9], limit })) found.push(id);
          assert.deepEqual(found, ids.slice(10, 10 + limit));
        }
      });
    });
  }
});

describe("the library's transactions", () => {
  it('guard whole keys while a member has version 0.8', {
    skip: missingRelease(commitOf('0.8')),
  }, async () => {
    const old = await buildRelease(commitOf('0.8'));
    await withCluster({ program: (name) => (name === 'n1' ? old : DKVS) }, async (cluster) => {
      await using db = connect(cluster.addresses, { timeout: PATIENCE_MS });
      const hash = db.hash('hash');
      for (const leader of ['n1', 'n2']) {
        await cluster.makeLeader(leader);
        let runs = 0;
        await db.transaction(async (tx) => {
          await tx.in(hash).get('ann');
          if (++runs === 1) await hash.increment('bob');
          tx.increment(leader);
        });
        assert.deepEqual([runs, await db.get(leader)], [2, '1']);
        const failing = db.transaction(async (tx) => {
          await tx.in(hash).get('ann');
          tx.increment(leader);
          tx.increment('hash');
        });
        await assert.rejects(failing, { replyCode: 'WRONGTYPE', command: 'INCRBY', key: 'hash' });
        const lock = await db.lock('lock');
        await lock.release();
        await assert.rejects(
          db.transaction((tx) => tx.require(lock)),
          LockLostError,
        );
      }
    });
  });
});
