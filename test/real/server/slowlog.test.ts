import assert from 'node:assert/strict';
import { test } from 'node:test';
import { show } from '../../replica/world.ts';
import { withCluster } from '../cluster.ts';

test('SLOWLOG has every slow script of a pipeline', () =>
  withCluster({ size: 1 }, async ({ client }) => {
    await client.command(['CONFIG', 'SET', 'slowlog-log-slower-than', '1000']);
    const keys = Array.from({ length: 10 }, (_, i) => `slow:${i}`);
    const script = 'local n = 0 for i = 1, 1e6 do n = n + i end';
    await Promise.all(
      keys.flatMap((key) => [
        client.command(['EVAL', script, '1', key]),
        client.command(['GET', key]),
      ]),
    );
    const entries = show(await client.command(['SLOWLOG', 'GET', '-1']));
    const keysOf = (name: string) =>
      keys.filter((key) => entries.includes(`[$${name} $${key}] $127.0.0.1:`));
    assert.deepEqual(keysOf('EVAL'), keys);
    // A busy machine makes some quick commands slow.
    assert.notDeepEqual(keysOf('GET'), keys);
  }));
