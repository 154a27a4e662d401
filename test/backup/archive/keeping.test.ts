import assert from 'node:assert/strict';
import {
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ArchiveFolder } from '../../../src/backup/archive/folder.ts';
import type { LogBlock } from '../../../src/backup/archive/log-blocks.ts';
import { removeSuperseded } from '../../../src/backup/archive/maintenance.ts';
import { Prng } from '../../../src/base/prng.ts';
import { withSharedFolder } from '../../../src/cli/archive/open-folder.ts';
import { systemText } from '../../../src/nodejs/system-error.ts';
import { SimDisk } from '../../../src/sim/platform/disk.ts';
import { slow } from '../../amount.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { ArchivedLog, newFolder, timeAt } from '../replay/archived-log.ts';

const HOUR_MS = 3_600_000;

const logOf = (count = 18) =>
  new ArchivedLog(...Array.from({ length: count }, (_, i) => `SET key:${i} ${i}`));
const fileIn = (path: string, name: RegExp) =>
  join(path, readdirSync(path).find((each) => name.test(each))!);
const exported = async (path: string) => (await runDkvs(['export', '--from', path])).out;

async function snapshot(...args: string[]) {
  const { code, out } = await runDkvs(['snapshot', ...args, '--json']);
  return { code, ...JSON.parse(out || '{}') };
}

/** Writes the only block of an archive again, as the archiver would. */
const rewrite = (path: string, changes: Partial<LogBlock>) =>
  withSharedFolder(path, async (folder) => {
    const [old] = folder.files();
    for await (const block of folder.blocks(old!)) {
      folder.remove([old!]);
      const file = await folder.addLog([{ ...block, ...changes }]);
      for await (const { records } of folder.blocks(file))
        assert.deepEqual(records, new Uint8Array(block.records));
    }
  });

describe('keeping an archive', { skip: slow }, () => {
  it('compresses the log without loss', async () => {
    const path = logOf(1000).archive();
    const size = () => statSync(fileIn(path, /log/)).size;
    const before = size();
    await rewrite(path, {});
    assert.ok(size() < before / 4, `${size()} of ${before} bytes`);
  });

  it('reports new damage beside an accepted gap', async () => {
    const path = logOf().archive([0, 5], [8, 12], [12, 15], [15, 20]);
    assert.equal((await snapshot('verify', path)).code, 1);
    assert.equal((await snapshot('accept', path)).code, 0);
    const { code, gaps, acceptedGaps } = await snapshot('verify', path);
    assert.deepEqual(
      [code, gaps, acceptedGaps],
      [0, [], [{ lacks: 'entries', after: 5, last: 8 }]],
    );
    for (const damage of [rmSync, truncateSync]) {
      for (const name of [/^0+8-.*log/, /^0+12-.*log/]) {
        const copy = newFolder();
        cpSync(path, copy, { recursive: true });
        damage(fileIn(copy, name));
        assert.equal((await snapshot('verify', copy)).code, 1, `${name}`);
      }
    }
  });

  it("doesn't accept that the newest entries can't be restored", async () => {
    const path = logOf().archive([0, 5], [8, 20]);
    rmSync(fileIn(path, /snapshot/));
    const { code, acceptedGaps } = await snapshot('accept', path);
    assert.deepEqual([code, acceptedGaps], [1, []]);
  });

  it('prunes a copy back from its own end, however old that is', async () => {
    const path = logOf().archive([0, 5], [5, 10], [10, 15], [15, 20]);
    const before = await exported(path);
    assert.equal((await snapshot('prune', path)).spans[0].first, 1);
    const { code, spans } = await snapshot('prune', path, '--keep', '8s');
    assert.deepEqual([code, spans[0].first], [0, 10]);
    truncateSync(fileIn(path, /^0+15-.*snapshot/), 100);
    assert.equal((await snapshot('prune', path, '--keep', '1s')).code, 1);
    assert.equal(await exported(path), before);
    assert.equal((await snapshot('prune', newFolder())).code, 2);
    assert.equal((await snapshot('verify', path, '--keep', '1s')).code, 2);
  });

  it('prunes merged files only for an intact replacement', async () => {
    for (const isIntact of [true, false]) {
      const path = logOf().archive([0, 5], [5, 20], [0, 20]);
      if (!isIntact) truncateSync(fileIn(path, /^0+-0+20-/), 100);
      await snapshot('prune', path);
      assert.equal(readdirSync(path).length, isIntact ? 2 : 4);
      assert.match(await exported(path), /key:17/);
    }
  });

  it('prunes nothing for a copied file that a power cut could take', async () => {
    const path = logOf().archive([0, 5], [0, 20]);
    const [small, large] = readdirSync(path).map(
      (name) => [name, new Uint8Array(readFileSync(join(path, name)))] as const,
    );
    for (let seed = 1; seed <= 20; seed++) {
      const disk = SimDisk.of(new Map([small!]), queueMicrotask);
      disk.create(large![0]).writeSync(0, large![1]);
      const folder = new ArchiveFolder(disk, 'copy');
      await removeSuperseded(folder, folder.catalog());
      disk.crash(new Prng(seed));
      assert.deepEqual(disk.image().get(large![0]), large![1]);
    }
  });

  it("tells the real age, and warns about --until, if the cluster's time was ahead", async () => {
    const nowMs = Date.now();
    for (const [changes, hours] of [
      [{ untilMs: nowMs - HOUR_MS, aheadMs: 2 * HOUR_MS }, 2],
      [{ untilMs: nowMs + 5 * HOUR_MS }, 8],
    ] as const) {
      const path = logOf().archive();
      const warning = async (until: string) =>
        (await runDkvs(['export', '--from', path, '--until', until])).err;
      assert.doesNotMatch(await warning(timeAt(9)), /ahead/);
      await rewrite(path, changes);
      if (!('aheadMs' in changes))
        utimesSync(fileIn(path, /log/), 0, new Date(nowMs - 3 * HOUR_MS));
      const { ageMs, aheadMs } = await snapshot('inspect', path);
      assert.deepEqual(
        [ageMs, aheadMs].map((ms) => Math.round(ms / HOUR_MS)),
        [3, hours],
      );
      assert.match(await warning(timeAt(9)), /warning: the cluster's time was \d hours ahead/);
      assert.doesNotMatch(await warning('9'), /ahead/);
      const joined = ['--from', path, '--data', logOf().archive([0, 5])];
      assert.match((await runDkvs(['export', ...joined, '--until', timeAt(9)])).err, /hours ahead/);
    }
  });

  it('explains a share without symbolic links', () => {
    const error = Object.assign(new Error(), { code: 'ENOTSUP', syscall: 'symlink' });
    assert.match(systemText(error), /refuses symbolic links, which the lock needs/);
  });
});

describe('copying an archive with a corrupt file', { skip: slow }, () => {
  const flip = (file: string) => {
    const bytes = readFileSync(file);
    writeFileSync(file, bytes.with(-9, bytes.at(-9)! ^ 1));
    // An odd second is never taken for a stamp.
    utimesSync(file, 1, 1);
  };
  const LAST = /^0+12-.*log/;
  for (const damage of [truncateSync, flip]) {
    it(`mends the copy after ${damage.name}, or fails if the archive lacks the file`, async () => {
      const [path, site] = [logOf().archive([0, 12], [12, 20]), newFolder()];
      const { file: copy } = await snapshot('copy', path, site);
      damage(fileIn(copy, LAST));
      assert.equal((await snapshot('copy', path, site)).code, 0);
      assert.equal((await snapshot('verify', copy)).code, 0);
      damage(fileIn(copy, LAST));
      rmSync(fileIn(path, LAST));
      for (const _ of [1, 2]) {
        const { code, spans, verdict } = await snapshot('copy', path, site);
        assert.deepEqual([code, verdict, spans[0].last], [1, 'damaged', 12]);
      }
    });

    it(`leaves it out after ${damage.name}, until the archive is mended`, async () => {
      const [path, site] = [logOf().archive([0, 12], [12, 20]), newFolder()];
      const intact = readFileSync(fileIn(path, LAST));
      damage(fileIn(path, LAST));
      const { code, spans, file: copy } = await snapshot('copy', path, site);
      assert.deepEqual([code, spans[0].last], [1, 12]);
      writeFileSync(fileIn(path, LAST), intact);
      assert.equal((await snapshot('copy', path, site)).code, 0);
      damage(fileIn(path, LAST));
      await snapshot('copy', path, site);
      assert.deepEqual(readFileSync(fileIn(copy, LAST)), intact);
    });
  }
});
