import assert from 'node:assert/strict';
import { it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { PATIENCE_MS } from '../../until.ts';
import { withCluster } from '../cluster.ts';

/** Together they are too long for one reply. */
const VALUES = Array<string>(64).fill('x'.repeat(1_000_000));

async function countOf(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of items) count++;
  return count;
}

it('the library shortens pages that are too long for a reply', () =>
  withCluster({ size: 1 }, async (cluster) => {
    await cluster.levelRaised();
    const options = { ...cluster.libraryOptions(), timeout: PATIENCE_MS };
    await using writer = connect(cluster.addresses, options);
    for (const [i, value] of VALUES.entries()) {
      await writer.map('map:').set(`${i}`, value);
      await writer.list('list').push(value);
    }
    await using db = connect(cluster.addresses, options);
    assert.equal(await countOf(db.map('map:').entries()), VALUES.length);
    assert.equal(
      await db.transaction((tx) => countOf(tx.in(db.list('list')).values())),
      VALUES.length,
    );
  }));
