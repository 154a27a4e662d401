import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { LAST_RELEASE } from '../../releases.ts';
import { PATIENCE_MS } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { buildRelease, missingRelease } from '../upgrade-build.ts';

test("the library's pages continue after a key on nodes of the last release", {
  skip: missingRelease(LAST_RELEASE.commit),
}, async () => {
  const old = await buildRelease(LAST_RELEASE.commit);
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
