import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { slow } from '../../amount.ts';
import { clusterOf, logOf, MemberDirectory } from '../../backup/member-directory.ts';
import { FakeIo } from '../fake-io.ts';
import { runDkvs } from '../run-dkvs.ts';

let root: string;
const path = (name: string): string => join(root, name);
const read = (name: string): string => fs.readFileSync(path(name), 'utf8');

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'dkvs-backup-metrics-'));
  fs.mkdirSync(path('data'));
  new MemberDirectory(1).write(logOf(clusterOf(1), '1:a=x')).saveBelow(path('data'), 'n1');
});
afterEach(() => fs.rmSync(root, { recursive: true }));

const backUp = (data: string, metrics = 'backup.prom') =>
  runDkvs(['backup', path('b'), '--force', '--data', path(data), '--metrics-file', path(metrics)]);

function gauges(): { seconds: number; unfinished: number } {
  const value = (name: string) =>
    Number(new RegExp(`^dkvs_backup_${name}\\{.*\\} (.*)$`, 'm').exec(read('backup.prom'))![1]);
  return { seconds: value('success_timestamp_seconds'), unfinished: value('unfinished') };
}

describe('dkvs backup FILE --metrics-file', { skip: slow }, () => {
  it('records each failure, and keeps the time of the last success', async () => {
    assert.notEqual((await backUp('missing')).code, 0);
    assert.deepEqual(gauges(), { seconds: 0, unfinished: 1 });

    const before = Math.floor(Date.now() / 1000);
    assert.equal((await backUp('data')).code, 0);
    const { seconds, unfinished } = gauges();
    assert.ok(before <= seconds && seconds <= Date.now() / 1000);
    assert.equal(unfinished, 0);

    fs.writeFileSync(path('backup.prom'), read('backup.prom').replace(`} ${seconds}`, '} 7'));
    assert.notEqual((await backUp('missing')).code, 0);
    assert.deepEqual(gauges(), { seconds: 7, unfinished: 1 });
  });

  it('replaces a file that a power cut has emptied', async () => {
    fs.writeFileSync(path('backup.prom'), '');
    await backUp('data');
    assert.equal(gauges().unfinished, 0);
  });

  it("makes the backup, but exits with 1, if it can't write the metrics", async () => {
    const { code, err } = await backUp('data', 'missing/backup.prom');
    assert.deepEqual([code, fs.existsSync(path('b'))], [1, true]);
    assert.equal(err.match(/warning: can't write/g)?.length, 1, err);
  });

  it('overwrites no other file', async () => {
    fs.writeFileSync(path('archive.prom'), 'dkvs_archive_gaps{archive="a"} 0\n');
    const { code, err } = await backUp('data', 'archive.prom');
    assert.deepEqual([code, read('archive.prom')], [1, 'dkvs_archive_gaps{archive="a"} 0\n']);
    assert.match(err, /isn't a backup's metrics file/);

    const backup = read('b');
    assert.equal((await backUp('data', 'b')).code, 2);
    assert.equal(read('b'), backup);
  });

  it('ignores DKVS_METRICS_FILE, which is meant for the archiver', async () => {
    const io = new FakeIo();
    io.env['DKVS_METRICS_FILE'] = path('archive.prom');
    assert.equal(await main(['backup', path('b'), '--data', path('data')], io), 0);
    assert.equal(fs.existsSync(path('archive.prom')), false);
  });
});
