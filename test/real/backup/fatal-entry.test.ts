import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../until.ts';
import { SMALL_DKVS, withCluster } from '../cluster.ts';
import type { Command } from '../program.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

/** A script may fill far more than this heap. */
const TINY_DKVS: Command = [process.execPath, '--max-old-space-size=32', SMALL_DKVS[1]!];
const SCRIPT = 'local t={} while true do t[#t+1]={id=#t} end';

const dkvs = (...args: string[]) => spawnDkvs(args, { program: TINY_DKVS });

test('a node whose heap an entry fills names it, and dkvs recover gets past it', async () => {
  await withCluster({ size: 1, program: () => TINY_DKVS }, async (cluster) => {
    const ends = async () => {
      await until(
        async () => cluster.exits.delete('n1') || null,
        () => 'the end of the node',
      );
    };
    assert.match(cluster.log('n1'), /"event":"heap-small"/);
    await cluster.ask('n1', 'SET', 'precious', 'data');
    await cluster.ask('n1', 'EVAL', SCRIPT, '0');
    await ends();
    for (const isNamed of [false, true]) {
      // It may end before it is ready.
      await cluster.start('n1').catch(() => {});
      await ends();
      assert.equal(cluster.log('n1').includes('"event":"fatal-entry"'), isNamed);
    }
    const [, entry] = /Entry (\d+) of the log \(EVAL\)/.exec(cluster.log('n1'))!;
    const [data, old, backup] = ['n1', 'old', 'backup'].map((name) =>
      join(cluster.directory, name),
    );
    renameSync(data!, old!);
    assert.match(
      (await dkvs('recover', old!, '--to', backup!)).err,
      new RegExp(`--skip ${entry}\\b`),
    );
    const { out } = await dkvs('recover', old!, '--skip', entry!, '--to', backup!, '--force');
    const restore = /dkvs (restore .* --data) /.exec(out)![1]!.split(' ');
    assert.equal((await dkvs(...restore, data!)).code, 0);
    await cluster.start('n1');
    await cluster.leader();
    assert.equal((await cluster.ask('n1', 'GET', 'precious')).text, '"data"');
  });
});
