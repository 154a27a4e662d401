import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { sleep, until } from '../../../until.ts';
import { withCluster } from '../../cluster.ts';
import { writeRisingValues } from './rising-values.ts';

test("no key goes backwards when the clients' frozen node continues", () =>
  writeRisingValues('freeze', 'continue', 1));

test('without a gateway, a frozen follower discards the writes of clients that have left', (t) =>
  withCluster({ flags: () => ['--follower=standalone'] }, async (cluster) => {
    const leader = await cluster.leader();
    const follower = cluster.others(leader)[0]!;
    const clientAt = (name: string, connectionName: string) => {
      const client = new Redis({ ...cluster.atNode(name).ioredis, connectionName });
      t.after(() => client.disconnect());
      return client.on('error', () => {});
    };
    const keys = Array.from({ length: 50 }, (_, at) => `k${at}`);
    const leaving = keys.map(() => clientAt(follower, 'leaving'));
    await Promise.all(leaving.map((client, at) => client.set(keys[at]!, 'first')));
    cluster.freeze(follower);
    // An outage begins after 0.9 s.
    await sleep(1500);
    const abandoned = leaving.map((client, at) => client.set(keys[at]!, 'old'));
    for (const client of leaving) client.disconnect();
    await Promise.allSettled(abandoned);
    const moved = clientAt(leader, 'moved');
    await moved.mset(keys.flatMap((key) => [key, 'new']));
    cluster.thaw(follower);
    const haveLeft = async () =>
      !(await cluster.ask(follower, 'CLIENT', 'LIST')).text.includes('leaving');
    await until(haveLeft, () => 'the end of the old connections');
    // This write follows anything that the node has forwarded.
    const later = clientAt(follower, 'later');
    await until(
      () => later.set('later', 1).catch(() => null),
      () => 'a forwarded write',
    );
    assert.deepEqual(new Set(await moved.mget(keys)), new Set(['new']));
  }));
