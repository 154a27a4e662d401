import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { examine } from '../../../src/backup/archive/examine.ts';
import { merge } from '../../../src/backup/archive/maintenance.ts';
import { ArchiveSource } from '../../../src/backup/sources/archive-source.ts';
import { packageRoot } from '../../../src/nodejs/package-root.ts';
import { slow } from '../../amount.ts';
import { outputOfDkvs } from '../../cli/run-dkvs.ts';
import { unmarked } from '../../interchange/export-lines.ts';
import { folderOf, hashAt } from './followed-world.ts';

/** An archive in version 1 of the format. Every later build must read it, so it never changes. */
const FIXTURE = fileURLToPath(new URL('test/backup/archive/version-1', packageRoot));

const image = (folder = FIXTURE) =>
  new Map(
    readdirSync(folder).map((name) => [name, Uint8Array.from(readFileSync(join(folder, name)))]),
  );
const [run] = folderOf(image()).catalog().runs;
const logs = run!.logs.filter(({ after, last }) => last > after);

describe('the format of an archive', () => {
  it('stays readable', async () => {
    assert.match(
      await outputOfDkvs(['snapshot', 'verify', FIXTURE]),
      /^ok: .*\n {2}restores entries \d+ to \d+, from 20/,
    );
    const lines = ['{"key":"before","value":"1"}', '{"key":"count","value":"3"}'];
    assert.equal(
      unmarked(await outputOfDkvs(['export', '--from', FIXTURE])),
      `${lines.join('\n')}\n`,
    );
  });

  it('is not ok without a readable file', async () => {
    assert.equal((await examine(folderOf(new Map()), true)).verdict, 'gap');
  });

  it('stays readable in version 2', async () => {
    const exported = await outputOfDkvs(['export', '--from', FIXTURE.replace(/1$/, '2')]);
    assert.equal(exported, await outputOfDkvs(['export', '--from', FIXTURE]));
  });

  for (const version of [1, 2]) {
    it(`notices each changed byte and each truncation in version ${version}`, {
      skip: slow,
    }, async () => {
      const files = image(FIXTURE.replace(/1$/, `${version}`));
      const file = folderOf(files).catalog().runs[0]!.logs[0]!;
      const bytes = files.get(file.name)!;
      assert.equal(bytes[8], version);
      for (let at = 0; at < bytes.length; at++) {
        for (const wrong of [bytes.with(at, bytes[at]! ^ 1), bytes.slice(0, at)]) {
          const folder = folderOf(new Map([[file.name, wrong]]));
          assert.equal(await folder.verify(file), false, `byte ${at}`);
        }
      }
    });
  }

  it('names the entries of a missing file, and a corrupt file', async () => {
    const { name, after, last } = logs[1]!;
    const files = image().set(name, new Uint8Array(200));
    await assert.rejects(hashAt(folderOf(files), last), new RegExp(`${name} is corrupt`));
    assert.equal((await examine(folderOf(files), true)).verdict, 'damaged');
    files.delete(name);
    const { verdict, gaps, spans } = await examine(folderOf(files), true);
    assert.deepEqual(
      [verdict, gaps[0], spans[0]!.last],
      ['gap', { lacks: 'entries', after, last }, after],
    );
  });

  it('can be read during a merge', async () => {
    const folder = folderOf(image());
    let position = run!.after;
    for await (const entries of new ArchiveSource(folder).entries(run!.after, run!.last)) {
      if (position === run!.after) await merge(folder, logs);
      for (const { index } of entries) assert.equal(index, ++position);
    }
    assert.equal(position, run!.last);
  });

  it("doesn't mix the files of two clusters", async () => {
    const files = image().set(
      logs[0]!.name.replace(logs[0]!.cluster, 'a'.repeat(12)),
      new Uint8Array(0),
    );
    await assert.rejects(examine(folderOf(files), true), /files of several clusters/);
  });
});
