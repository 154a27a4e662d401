import assert from 'node:assert/strict';
import { it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { sleep } from '../../until.ts';
import { USUAL_TIMING, withCluster } from '../cluster.ts';

const KEYS = 10_000;
const TTL_MS = 10_000;

it('10,000 held keys of one client survive a failover, and go with end()', () =>
  withCluster(USUAL_TIMING, async (cluster) => {
    const open = () => connect(cluster.addresses, { ...cluster.libraryOptions(), timeout: '1m' });
    await using db = open();
    await using other = open();
    const countKeys = async () => (await other.call<string[]>('KEYS', 'instance:*')).length;
    const problems: string[] = [];
    const options = { ttl: TTL_MS, onProblem: ({ message }: Error) => problems.push(message) };
    const map = db.map('instance:');
    for (let at = 0; at < KEYS; at += 500)
      await Promise.all(Array.from({ length: 500 }, (_, i) => map.hold(`${at + i}`, i, options)));
    await cluster.kill(await cluster.leader());
    // A key that the new leader doesn't renew has expired by then.
    await sleep(1.5 * TTL_MS);
    assert.deepEqual([problems.length, problems[0], await countKeys()], [0, undefined, KEYS]);
    await db.end();
    assert.equal(await countKeys(), 0);
  }));
