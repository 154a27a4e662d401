import assert from 'node:assert/strict';
import { readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { main } from '../../../src/cli/main.ts';
import { slow } from '../../amount.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { words } from '../../kv/entry-lines.ts';
import { ArchivedLog, newFolder, timeAt } from './archived-log.ts';

/** After entry N, from 3 to 20, the key has the value N. */
const counting = () => new ArchivedLog(...Array.from({ length: 18 }, (_, i) => `SET n ${i + 3}`));
const line = (n: number) => `{"key":"n","value":"${n}"}\n`;

describe('--until', () => {
  it('gives the state after exactly one entry, or names what is covered', {
    skip: slow,
  }, async () => {
    const archive = counting().archive([0, 5], [5, 8], [12, 15], [15, 18]);
    const spans = `entries 1 to 8, ${timeAt(3)} to ${timeAt(8.5)}; and entries 12 to 18, ${timeAt(12)} to ${timeAt(18.5)}`;
    const check = async (until: string, entry: number | null) => {
      const { code, out, err } = await runDkvs(['export', '--from', archive, '--until', until]);
      assert.deepEqual([code, out], entry === null ? [1, ''] : [0, line(entry)], until);
      assert.ok(
        err.includes(entry === null ? spans : `after entry ${entry} at ${timeAt(entry)}`),
        err,
      );
    };
    for (let n = 3; n <= 19; n++) {
      const entry = n <= 8 || (n >= 12 && n <= 18) ? n : null;
      for (const until of [`${n}`, timeAt(n), timeAt(n + 0.5)]) await check(until, entry);
    }
    for (const seconds of [2.999, 8.501, 11.999, 18.501]) await check(timeAt(seconds), null);
  });

  it('reaches the entries before those of a newer version, which are refused', async () => {
    const archive = new ArchivedLog('SET n 3')
      .raiseTo(FEATURE_LEVEL + 1)
      .send('SET n 5')
      .archive();
    const { code, err } = await runDkvs(['export', '--from', archive]);
    assert.equal(code, 1);
    assert.match(err, /has entries of feature level \d+.*upgrade this dkvs/is);
    assert.equal((await runDkvs(['export', '--from', archive, '--until', '3'])).out, line(3));
  });

  it('is needed if a gap keeps a replay from the end of the archive', async () => {
    const archive = counting().archive([0, 8], [12, 20]);
    rmSync(join(archive, readdirSync(archive).find((name) => name.endsWith('snapshot'))!));
    for (const args of [
      ['export', '--from', archive],
      ['history', 'n', '--from', archive],
      ['restore', archive, '--data', join(newFolder(), 'restored')],
    ]) {
      const { code, err } = await runDkvs(args);
      assert.equal(code, 1, args[0]);
      assert.match(err, /goes on to entry 20, but entry 9 is missing.*--until 8/s);
    }
    assert.equal((await runDkvs(['export', '--from', archive, '--until=8'])).out, line(8));
  });

  it('falls back to an older snapshot', async () => {
    const archive = counting().archive([5, 10], [10, 20]);
    truncateSync(
      join(
        archive,
        readdirSync(archive)
          .sort()
          .findLast((name) => name.endsWith('snapshot'))!,
      ),
      50,
    );
    for (const until of ['12', timeAt(12)]) {
      const { out, err } = await runDkvs(['export', '--from', archive, '--until', until]);
      assert.equal(out, line(12));
      assert.match(err, /the snapshot at entry 10 .* doesn't load/);
    }
  });

  it('makes a backup, which has no other moment', async () => {
    const file = join(newFolder(), 'old.backup');
    await runDkvs(['backup', file, '--from', counting().archive(), '--until', '7']);
    assert.equal((await runDkvs(['export', '--from', file])).out, line(7));
    assert.match(
      (await runDkvs(['export', '--from', file, '--until', '6'])).err,
      /is not an archive/,
    );
  });

  it('goes with --prefix, also beside large collections', { skip: slow }, async () => {
    const elements = words(1000, (at) => `element-${at}`);
    const log = new ArchivedLog(`SADD other ${elements}`, `SADD a:1 ${elements}`, 'MSET a 1 a: 2');
    const { out } = await runDkvs(['export', '--from', log.archive(), '--prefix', 'a:']);
    const lines = out
      .trim()
      .split('\n')
      .map((text) => JSON.parse(text));
    assert.deepEqual(lines.map(({ key, set, value }) => `${key} ${value ?? set.length}`).sort(), [
      'a: 2',
      'a:1 1000',
    ]);
  });

  it('overwrites no file of the archive', async () => {
    const archive = counting().archive();
    const { err } = await runDkvs([
      'export',
      join(archive, readdirSync(archive)[0]!),
      '--force',
      '--from',
      archive,
    ]);
    assert.match(err, /is an input of this command/);
  });

  it('shows the progress of a long replay, and leaves no file after Ctrl-C', async (t) => {
    const [archive, folder, io] = [counting().archive(), newFolder(), new FakeIo()];
    let nowMs = 0;
    t.mock.method(Object.getPrototypeOf(performance), 'now', () => {
      if (io.stderr.text.includes('replaying entry 10 of 20 (50 %)')) io.signal('SIGINT');
      nowMs += 60_000;
      return nowMs;
    });
    assert.equal(await main(['export', join(folder, 'old.jsonl'), '--from', archive], io), 1);
    assert.match(io.stderr.text, /interrupted before the output was complete/);
    assert.deepEqual([readdirSync(folder), io.listeners], [[], 0]);
  });
});

describe('dkvs restore of an archive', { skip: slow }, () => {
  const members = '--cluster=n1=127.0.0.1:7001,n2=127.0.0.1:7002';
  const restore = (archive: string, name: string, ...flags: string[]) =>
    runDkvs([
      'restore',
      archive,
      members,
      '--token=t',
      '--above=1',
      '--name',
      name,
      '--data',
      newFolder(),
      '--json',
      ...flags,
    ]);

  for (const flags of [[], [`--reset-clock=${timeAt(0)}`]]) {
    it(`gives the same cluster on hosts whose copies begin and end differently ${flags}`, async () => {
      const log = counting();
      const first = JSON.parse(
        (await restore(log.archive([0, 12]), 'n1', '--until=12', ...flags)).out,
      );
      const second = JSON.parse(
        (await restore(log.archive([9, 20]), 'n2', '--until', timeAt(12), ...flags)).out,
      );
      const other = JSON.parse((await restore(log.archive(), 'n2', '--until=13', ...flags)).out);
      assert.deepEqual(
        [first.clusterId, first.continuesFrom],
        [second.clusterId, second.continuesFrom],
      );
      assert.notEqual(first.clusterId, other.clusterId);
      assert.ok(second.continuesFrom >= log.machine.revision + 2 ** 32);
      assert.equal(
        (await runDkvs(['export', '--data', second.directories[0].directory])).out,
        line(12),
      );
    });
  }

  it('refuses an age for one member', async () => {
    const { code, err } = await restore(counting().archive(), 'n1', '--until=10m');
    assert.equal(code, 2);
    assert.match(err, /can't be an age/);
  });
});
