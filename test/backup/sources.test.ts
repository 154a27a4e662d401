import assert from 'node:assert/strict';
import {
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { formatTime } from '../../src/backup/times.ts';
import { EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { encodeCommand } from '../../src/kv/commands/command.ts';
import { slow } from '../amount.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { setCommand } from '../kv/commands.ts';
import { backupOf } from './backup-file.ts';
import { clusterOf, logOf, MemberDirectory } from './member-directory.ts';
import { ArchivedLog, newFolder, timeAt } from './replay/archived-log.ts';

const newPath = () => join(newFolder(), 'new');
/** Entry N, from 3 to 12, appends the digit N - 3. */
const digits = () => new ArchivedLog(...Array.from({ length: 10 }, (_, i) => `APPEND n ${i}`));

/** The directory of one of three members, with the log up to an entry. */
function survivor({ entries }: ArchivedLog, last: number, committed = last): string {
  const configuration = logOf(clusterOf(3))[0]!;
  return new MemberDirectory(1)
    .write([configuration, ...entries.slice(1, last)], committed)
    .saveBelow(newFolder(), 'n1');
}

async function succeeds(...argv: string[]) {
  const result = await runDkvs(argv);
  assert.equal(result.code, 0, result.err);
  return result;
}

const valueIn = async (source: string, ...flags: string[]): Promise<string> =>
  JSON.parse((await succeeds('export', '--from', source, ...flags)).out).value;

async function recover(...args: string[]) {
  const file = newPath();
  const { out } = await succeeds('recover', ...args, '--to', file);
  return { file, out, value: await valueIn(file) };
}

/** Checks that each command gets this value from a source. @returns what they have printed */
async function checkCommands(source: string, value: string, ...flags: string[]): Promise<string[]> {
  const texts: string[] = [];
  for (const start of [
    ['recover', source, '--to'],
    ['restore', source, '--nodes=1', '--data'],
    ['backup', '--from', source],
    ['backup', '--data', source],
  ]) {
    const result = newPath();
    const { out, err } = await succeeds(...start, result, ...flags);
    assert.equal(await valueIn(result), value, start[0]);
    texts.push(out + err);
  }
  assert.equal(await valueIn(source, ...flags), value);
  return texts;
}

const fileIn = (archive: string, kind: string, at = 0) =>
  join(
    archive,
    readdirSync(archive)
      .sort()
      .filter((name) => name.endsWith(kind))[at]!,
  );

describe('each command', { skip: slow }, () => {
  it('recognises a source by its content', async () => {
    const zipped = newPath();
    writeFileSync(zipped, gzipSync(readFileSync((await recover(digits().archive())).file)));
    for (const source of [digits().archive(), survivor(digits(), 12), zipped])
      await checkCommands(source, '0123456789');
    assert.match(
      (await runDkvs(['history', 'n', '--from', zipped])).err,
      /a backup has the data of one moment/,
    );
    assert.equal((await runDkvs(['restore', zipped, '--skip=5', '--data', newPath()])).code, 2);
  });

  it('takes --skip with --until, and reports the changed outcomes', async () => {
    for (const source of [digits().archive([0, 6], [6, 12]), survivor(digits(), 12)]) {
      const flags = ['--skip=5', `--until=${timeAt(7)}`];
      const { out, err } = await succeeds('history', 'n', '--from', source, '--since=4', ...flags);
      assert.deepEqual(out.match(/^\d+/gm), ['4', '6', '7']);
      for (const text of [err, ...(await checkCommands(source, '0134', ...flags))])
        assert.match(
          text,
          /left out entry 5 .APPEND.\nentry 6 .*outcome of 2 later commands differs/s,
        );
    }
  });

  it('refuses to skip an entry that it would not replay', async () => {
    const archive = digits().archive([4, 12]);
    for (const flags of [
      '--skip=4',
      '--skip=13',
      '--skip=8 --until=7',
      `--skip=8 --until=${timeAt(7)}`,
    ]) {
      const { code, out, err } = await runDkvs(['export', '--from', archive, ...flags.split(' ')]);
      assert.deepEqual([code, out], [2, ''], flags);
      assert.match(err, /can't skip entry/);
    }
  });
});

describe('dkvs recover with several sources', { skip: slow }, () => {
  it('mentions the archive, and takes from it what a lagging survivor lacks', async () => {
    const directory = survivor(digits(), 6);
    assert.match((await recover(directory)).out, /An archive .* may have more/);
    for (const start of [4, 6, 9]) {
      const { out, value } = await recover(directory, digits().archive([start, 12]));
      assert.equal(value, '0123456789');
      assert.match(out, /last entry 6 of term 1\nthe archive .*: last entry 12\n/);
      assert.match(out, /recovery\.md/);
      assert.doesNotMatch(out, /one member/);
      assert.doesNotMatch(out, /may have more/);
    }
  });

  it('takes from the survivor what a lagging archive or backup lacks', async () => {
    const archive = digits().archive([4, 8]);
    for (const older of [archive, (await recover(archive)).file])
      assert.equal((await recover(older, survivor(digits(), 12, 5))).value, '0123456789');
  });

  it("drops a survivor's entries that a later leader has replaced", async () => {
    const log = new ArchivedLog('APPEND n 0', 'APPEND n 1');
    log.entries.push(
      sealEntry(encodeCommand(setCommand('n', 'new')), EntryType.Command, term(2), index(5)),
    );
    assert.equal((await recover(survivor(digits(), 12, 4), log.archive([3, 5]))).value, 'new');
  });

  it('fills the gaps and corrupt files of an archive from the other sources', async () => {
    const holed = digits().archive([3, 5], [8, 12]);
    rmSync(fileIn(holed, 'snapshot', 1));
    assert.equal((await recover(holed, survivor(digits(), 9))).value, '0123456789');
    const short = await runDkvs(['recover', holed, survivor(digits(), 6), '--to', newPath()]);
    assert.match(short.err, /entry 7 is missing.*--until 6/s);
    const corrupt = digits().archive();
    truncateSync(fileIn(corrupt, 'log'), 40);
    assert.equal((await recover(corrupt, digits().archive())).value, '0123456789');
    const headless = digits().archive([5, 12]);
    rmSync(fileIn(headless, 'snapshot'));
    assert.equal((await recover(headless, survivor(digits(), 6))).value, '0123456789');
    assert.match(
      (await runDkvs(['export', '--from', headless])).err,
      /no snapshot before its entries/,
    );
  });

  it('keeps a backup that leaves out an entry apart from the real history', async () => {
    const archive = digits().archive();
    const { file } = await recover(archive, '--skip=5', '--until=9');
    for (const edited of [file, (await recover(file)).file]) {
      for (const other of [archive, (await recover(archive, '--skip=6')).file]) {
        const { code, err } = await runDkvs(['recover', other, edited, '--to', newPath()]);
        assert.equal(code, 2);
        assert.match(err, /made with --skip/);
      }
    }
  });

  it('names the source whose snapshot is corrupt', async () => {
    const { file } = await recover(digits().archive());
    truncateSync(file, 520);
    const { err } = await succeeds('recover', digits().archive(), file, '--to', newPath());
    assert.match(err, /at entry 12 in the backup /);
  });

  it('goes on without a directory that is unusable', async () => {
    const directory = survivor(digits(), 6);
    for (const name of ['state.0', 'state.1']) rmSync(join(directory, name));
    assert.equal((await recover(directory, digits().archive())).value, '0123456789');
  });

  it('refuses another cluster, another history, and a file that is not a backup', async () => {
    const [foreign, text] = [newPath(), newPath()];
    writeFileSync(foreign, backupOf([['a', 'b']]));
    writeFileSync(text, 'hello');
    for (const [other, why] of [
      [foreign, /different clusters/],
      [new ArchivedLog('SET n other').archive(), /different histories: entry 3/],
      [text, /not an intact backup/],
    ] as const) {
      const { code, err } = await runDkvs([
        'recover',
        digits().archive(),
        other,
        '--to',
        newPath(),
      ]);
      assert.equal(code, 2);
      assert.match(err, why);
    }
  });
});

describe('a hint', { skip: slow }, () => {
  it('says that "dkvs backup verify" verifies nothing', async () => {
    for (const more of [['monday.backup'], []]) {
      const { err } = await runDkvs(['backup', 'verify', ...more, '--from', newPath()]);
      assert.match(err, /dkvs snapshot verify FILE/);
    }
  });

  it('points to the sources inside a folder', async () => {
    for (const [source, name] of [
      [(await recover(digits().archive())).file, 'monday.backup'],
      [digits().archive(), 'copy'],
    ] as const) {
      const path = join(newFolder(), name);
      renameSync(source, path);
      const { err } = await runDkvs(['recover', dirname(path), '--to', newPath()]);
      assert.match(err.split(path)[1]!, /^: cluster \w{12}, ends at 20\d\d-/);
    }
  });

  it('names the gap after an entry that cannot be skipped', async () => {
    const { err } = await runDkvs([
      'export',
      '--from',
      digits().archive([0, 6], [9, 12]),
      '--skip=5',
    ]);
    assert.match(err, /has a gap after entry 6.*--until 6/s);
  });

  it('names the databases that dkvs history has not searched', async () => {
    const archive = new ArchivedLog('SET k v', 'MOVE k 3').archive();
    assert.match(
      (await runDkvs(['history', 'k', '--from', archive])).err,
      /only database 0; .*add --database 3/,
    );
    assert.doesNotMatch(
      (await runDkvs(['history', 'k', '--from', archive, '--database=3'])).err,
      /hint/,
    );
  });
});

it('times are formatted as JavaScript does', () => {
  const leaps = ['2000-02-29', '2100-03-01', '2028-12-31T23:59:59.999Z'].map(Date.parse);
  for (const ms of [...leaps, ...Array.from({ length: 380 }, (_, i) => Math.floor(1.1 ** i))])
    assert.equal(formatTime(ms), new Date(ms).toISOString());
});
