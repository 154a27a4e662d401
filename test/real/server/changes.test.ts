import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { Program } from '../program.ts';

describe('following changes', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start();
  });
  after(() => cluster.close());

  it('shows every change exactly once while the leader is killed under load', async () => {
    const watcher = cluster.connect();
    const seen: string[] = [];
    const from = await watcher.nextRevision();
    const watching = (async () => {
      for await (const { event, key } of watcher.changes('w:', { from })) {
        assert.equal(event, 'set');
        seen.push(Buffer.from(key).toString());
      }
    })();
    const acknowledged = new Set<string>();
    let isOver = false;
    const write = async (writer: number) => {
      const client = cluster.connect(1000);
      for (let i = 0; !isOver; i++) {
        const key = `w:${writer}:${i}`;
        const isWritten = await client.command(['SET', key, 'v']).then(
          () => true,
          () => false,
        );
        if (isWritten) acknowledged.add(key);
        await sleep(2);
      }
      client.close();
    };
    const writers = [1, 2, 3, 4].map(write);
    for (let kill = 0; kill < 2; kill++) {
      const { size } = acknowledged;
      await until(
        () => (acknowledged.size > size + 100 ? true : null),
        () => 'writes',
      );
      const victim = await cluster.leader();
      await cluster.kill(victim);
      await cluster.leader(cluster.others(victim));
      await cluster.start(victim);
    }
    isOver = true;
    await Promise.all(writers);
    await cluster.client.command(['SET', 'w:last', 'v']);
    await until(
      () => (seen.at(-1) === 'w:last' ? true : null),
      () => 'the last change',
    );
    watcher.close();
    await watching;
    const once = new Set(seen);
    assert.equal(once.size, seen.length, 'no change comes twice');
    assert.deepEqual(
      [...acknowledged].filter((key) => !once.has(key)),
      [],
    );
    assert.deepEqual(await cluster.client.command(['EXISTS', ...[...once].slice(0, 1000)]), {
      kind: 'integer',
      value: Math.min(once.size, 1000),
    });
  });

  it('keeps a configuration up to date, as in examples/follow-changes.md', async () => {
    const { blocks } = page('examples/follow-changes.md');
    const source = blocks.find(({ language }) => language === 'mjs')!.lines.join('\n');
    const ported = source.replace(/\b700([123])\b/g, (_, node) =>
      String(cluster.members[node - 1]!.port),
    );
    const directory = join(ROOT, 'build', `changes-${process.pid}`);
    mkdirSync(directory);
    const file = join(directory, 'config.mjs');
    writeFileSync(file, ported);
    await cluster.client.command(['SET', 'config:color', 'blue']);
    const program = new Program([process.execPath, file]);
    const shown = (text: string) =>
      until(
        () => program.stdout.trimEnd().endsWith(text),
        () => `${text} in ${program.stdout}`,
      );
    try {
      await shown("{ 'config:color': 'blue' }");
      await cluster.client.command(['SET', 'config:size', '3']);
      await shown("{ 'config:color': 'blue', 'config:size': '3' }");
      await cluster.client.command(['DEL', 'config:color']);
      await shown("{ 'config:size': '3' }");
    } finally {
      await program.end('SIGTERM');
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
