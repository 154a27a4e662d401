import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { acquireDirectoryLock } from '../../src/nodejs/lock/lock.ts';
import { slow } from '../amount.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { unmarked } from '../interchange/export-lines.ts';
import { entryAt, setCommand } from '../kv/commands.ts';
import { clusterOf, logOf, MemberDirectory } from './member-directory.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-stopped-'));
after(() => rmSync(root, { recursive: true, force: true }));
let parents = 0;
const newParent = (): string => join(root, `cluster${++parents}`);

const three = clusterOf(3);
const WARNING = /warning: acknowledged writes may be missing/;

/** Exports these directories. @returns the state, as in `a=x b=y`, and standard error. */
async function exported(
  ...directories: readonly string[]
): Promise<{ state: string; err: string }> {
  const { code, out, err } = await runDkvs([
    'export',
    ...directories.flatMap((each) => ['--data', each]),
  ]);
  assert.equal(code, 0, err);
  const pairs = out.split('\n').filter((line) => line !== '');
  const texts = pairs.map((line) => JSON.parse(line)).map(({ key, value }) => `${key}=${value}`);
  return { state: texts.sort().join(' '), err };
}

/** Creates the directories of n1, n2, … with these logs. No member knows a commit index. */
function membersWith(...logs: readonly string[]): readonly string[] {
  const parent = newParent();
  return logs.map((words, i) => {
    const member = new MemberDirectory(i + 1).write(logOf(three, words));
    return member.saveBelow(parent, `n${i + 1}`);
  });
}

describe('the state of stopped members', () => {
  it('contains every write that may have been acknowledged, and no other', async () => {
    const [n1, n2, n3] = membersWith('1:a=x 1:b=y 1:c=z', '1:a=x 1:b=y', '1:a=x');
    assert.deepEqual(await exported(n1!, n2!, n3!), { state: 'a=x b=y', err: '' });
    // The missing member may have c too, and then a majority has it.
    assert.deepEqual(await exported(n1!, n3!), { state: 'a=x b=y c=z', err: '' });
    assert.deepEqual(await exported(n1!, n2!), { state: 'a=x b=y c=z', err: '' });
  });

  it('has the TTLs of keys, and lacks keys that had expired when the members stopped', async () => {
    const expiring = (key: string, ms: number) =>
      ({ ...setCommand(key, 'v'), kind: 'setex', expiry: 'at', ms }) as const;
    const last = 2000;
    const entries = [
      ...logOf(three, ''),
      sealEntry(unsealedRecord(encodeFeatureLevel(2)), EntryType.FeatureLevel, term(1), index(2)),
      entryAt(3, expiring('kept', 5000), 1000),
      entryAt(4, expiring('gone', last), 1000),
      entryAt(5, setCommand('a', 'x'), last),
    ];
    const directory = new MemberDirectory(1).write(entries, 5).saveBelow(newParent(), 'n1');
    const { out } = await runDkvs(['export', '--data', directory]);
    assert.equal(
      unmarked(out),
      '{"key":"kept","value":"v","expiresAtMs":5000}\n{"key":"a","value":"x"}\n',
    );
  });

  it('comes from the log that would win an election', async () => {
    const stale = '1:a=x 1:b=lost 1:c=lost 1:d=lost';
    const [n1, n2, n3] = membersWith(stale, '1:a=x 2:b=new', '1:a=x 2:b=new');
    for (const directories of [
      [n1!, n2!],
      [n3!, n1!],
      [n1!, n2!, n3!],
    ]) {
      assert.deepEqual(await exported(...directories), { state: 'a=x b=new', err: '' });
    }
  });

  it('comes with a warning if there are too few members', async () => {
    const [n1] = membersWith('1:a=x 1:b=y');
    const { state, err } = await exported(n1!);
    assert.equal(state, 'a=x b=y');
    assert.match(err, WARNING);
    assert.match(err, /intact data of 1 of 3 members/);
  });

  it('contains every entry that a member knows to be committed, even if another log has a higher term', async () => {
    const five = clusterOf(5);
    const parent = newParent();
    // In term 2, n1 led alone. Then a majority without it committed b in term 3, and n2 knows that.
    const n1 = new MemberDirectory(1).write(logOf(five, '1:a=x 2:b=lost')).saveBelow(parent, 'n1');
    const n2 = new MemberDirectory(2).write(logOf(five, '1:a=x 1:b=y'), 3).saveBelow(parent, 'n2');
    const { state, err } = await exported(n1, n2);
    assert.equal(state, 'a=x b=y');
    assert.match(err, /2 of 5 members/);
  });

  it('continues from a snapshot, without entries that were replaced', async () => {
    const parent = newParent();
    const old = logOf(three, '1:a=x 1:b=y 1:a=z 1:c=lost 1:d=lost');
    const log = logOf(three, '1:a=x 1:b=y 1:a=z 2:c=new 2:e=new');
    const member = new MemberDirectory(1).write(old.slice(0, 4), 3);
    member.snapshot(old.slice(0, 3), three).write(old.slice(4));
    member.write(log.slice(4), 4, { truncateFrom: index(5) });
    const { state } = await exported(member.saveBelow(parent, 'n1'));
    assert.equal(state, 'a=z b=y c=new e=new');
  });

  it('is read from all members below a directory, without changing them', async () => {
    const [n1] = membersWith('1:a=x', '1:a=x', '1:a=x');
    const parent = join(n1!, '..');
    const files = () =>
      readdirSync(parent, { recursive: true, withFileTypes: true })
        .map((entry) => join(entry.parentPath, entry.name))
        .map((path) => {
          const stat = statSync(path);
          const bytes = stat.isFile() ? readFileSync(path, 'latin1') : '';
          return [path, stat.mtimeMs, stat.mode, bytes];
        });
    const before = files();
    assert.deepEqual(await exported(parent), { state: 'a=x', err: '' });
    assert.deepEqual(files(), before);
  });

  it('can be backed up and restored as a cluster', { skip: slow }, async () => {
    const directories = membersWith('1:a=x 1:b=y', '1:a=x 1:b=y');
    const parent = newParent();
    const file = `${parent}.backup`;
    const flags = directories.flatMap((each) => ['--data', each]);
    const made = await runDkvs(['backup', file, ...flags, '--json']);
    assert.equal(made.code, 0, made.err);
    const facts = JSON.parse(made.out);
    assert.deepEqual([facts.index, facts.keys, facts.revision, facts.complete], [3, 2, 2, true]);
    const verified = JSON.parse((await runDkvs(['snapshot', 'verify', file, '--json'])).out);
    assert.deepEqual([verified.verdict, verified.id], ['ok', facts.id]);
    const restored = await runDkvs(['restore', file, '--data', parent]);
    assert.equal(restored.code, 0, restored.err);
    assert.deepEqual(await exported(parent), { state: 'a=x b=y', err: '' });
  });
});

describe('corrupt data of stopped members', () => {
  /** Corrupts the second batch of the log. */
  function corrupt(directory: string): void {
    const file = join(directory, 'wal-0000000001');
    const bytes = readFileSync(file);
    bytes[1100]! ^= 1;
    writeFileSync(file, bytes);
  }

  /** Creates n1 with its entries in two batches. */
  function withTwoBatches(): readonly string[] {
    const parent = newParent();
    const log = logOf(three, '1:a=x 1:b=y');
    const n1 = new MemberDirectory(1).write(log.slice(0, 2)).write(log.slice(2));
    const others = [2, 3].map((id) => new MemberDirectory(id).write(log));
    return [n1, ...others].map((member, i) => member.saveBelow(parent, `n${i + 1}`));
  }

  it('is used up to the corruption, and does not count towards the majority', async () => {
    const [n1, n2, n3] = withTwoBatches();
    corrupt(n1!);
    const alone = await exported(n1!);
    assert.equal(alone.state, 'a=x');
    assert.match(alone.err, /n1 is corrupt: wal-0000000001 at byte 1024: .*; used up to entry 2\n/);
    assert.match(alone.err, /intact data of 0 of 3 members/);
    const beside = await exported(n1!, n2!);
    assert.equal(beside.state, 'a=x b=y');
    assert.match(beside.err, /intact data of 1 of 3 members/);
    const all = await exported(n1!, n2!, n3!);
    assert.equal(all.state, 'a=x b=y');
    assert.doesNotMatch(all.err, WARNING);
  });

  it('is skipped if nothing in it is usable', async () => {
    const [n1, n2] = membersWith('1:a=x', '1:a=x');
    for (const slot of ['state.0', 'state.1']) writeFileSync(join(n1!, slot), 'x');
    const alone = await runDkvs(['export', '--data', n1!]);
    assert.deepEqual([alone.code, alone.out], [1, '']);
    assert.match(alone.err, /n1 can't be used: .*both slots of the hard state are corrupt/);
    const beside = await exported(n1!, n2!);
    assert.equal(beside.state, 'a=x');
    assert.match(beside.err, /n1 can't be used/);
    assert.match(beside.err, WARNING);
  });

  it('can lack an intact snapshot only if the log still has every entry', async () => {
    const corruptSnapshot = async (valueBytes: number) => {
      const words = Array.from({ length: 12 }, (_, i) => `1:k${i}=${'v'.repeat(valueBytes)}`);
      const log = logOf(three, words.join(' '));
      const member = new MemberDirectory(1);
      for (const entry of log) member.write([entry], entry.index);
      const directory = member.snapshot(log, three).saveBelow(newParent(), 'n1');
      const snapshot = join(directory, 'snapshot-0000000000000013');
      const bytes = readFileSync(snapshot);
      bytes[600]! ^= 1;
      writeFileSync(snapshot, bytes);
      return await runDkvs(['export', '--data', directory]);
    };
    const inOneSegment = await corruptSnapshot(10);
    assert.equal(inOneSegment.out.split('\n').length, 13, inOneSegment.err);
    const inMany = await corruptSnapshot(4000);
    assert.deepEqual([inMany.code, inMany.out], [1, '']);
    assert.match(
      inMany.err,
      /n1 can't be used: snapshot-0000000000000013: the snapshot is corrupt/,
    );
  });
});

describe('--data', () => {
  const refused = async (pattern: RegExp, ...directories: readonly string[]) => {
    const { code, out, err } = await runDkvs([
      'export',
      ...directories.map((each) => `--data=${each}`),
    ]);
    assert.notEqual(code, 0);
    assert.equal(out, '');
    assert.match(err, pattern);
  };

  it('rejects the directory of a running node', async () => {
    const [n1, n2] = membersWith('1:a=x', '1:a=x');
    const lock = await acquireDirectoryLock(n2!);
    assert.ok('release' in lock);
    await refused(
      /a node is running on .*n2 \(process \d+\)\n {2}stop it first; or leave out/,
      n1!,
      n2!,
    );
    lock.release();
    assert.equal((await exported(n1!, n2!)).state, 'a=x');
  });

  it('rejects directories of different clusters, and two of the same member', async () => {
    const [n1] = membersWith('1:a=x');
    const [twin] = membersWith('1:a=x');
    const other = new MemberDirectory(2).write(logOf(clusterOf(3, 'another cluster!'), '1:a=x'));
    await refused(/are both data directories of n1/, n1!, twin!);
    await refused(/belong to different clusters/, n1!, other.saveBelow(newParent(), 'n2'));
    await refused(/no entries in the log/, new MemberDirectory(1).saveBelow(newParent(), 'n1'));
    await refused(
      /is not the data directory of a node.*it is empty/,
      mkdtempSync(join(root, 'empty-')),
    );
    await refused(/nowhere doesn.t exist/, join(root, 'nowhere'));
    assert.equal((await exported(n1!, n1!)).state, 'a=x');
  });
});
