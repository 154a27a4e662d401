import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { Entry } from '../../src/base/log/entry.ts';
import { index } from '../../src/base/log/ids.ts';
import { acquireDirectoryLock } from '../../src/nodejs/lock/lock.ts';
import { slow } from '../amount.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { unmarked } from '../interchange/export-lines.ts';
import { clusterOf, logOf, MemberDirectory, votersIn } from './member-directory.ts';

describe('dkvs recover', () => {
  let parent: string;
  before(() => {
    parent = mkdtempSync(join(tmpdir(), 'dkvs-recover-'));
  });
  after(() => rmSync(parent, { recursive: true }));

  /** The data directory of a member of a cluster of five. */
  function survivor(id: number, words: string, directory: string): string {
    const entries = logOf(clusterOf(5), words);
    return new MemberDirectory(id).write(entries, 1).saveBelow(parent, directory);
  }

  it('saves the latest data, and prints the command that restores it', async () => {
    // The longer log is older: a leader of term 3 has replaced its end.
    const long = survivor(1, '1:a=x 2:a=y 2:b=y 2:c=y', 'n1');
    const late = survivor(2, '1:a=x 3:a=z', 'n2');
    const files = readdirSync(late).sort();
    const file = join(parent, 'rescued.backup');
    const { code, out } = await runDkvs(['recover', long, late, `${late}/`, '--to', file]);
    assert.equal(code, 0, out);
    const lines = out.split('\n');
    assert.equal(lines[0], `n1 in ${long}: last entry 5 of term 2`);
    assert.equal(lines[1], `n2 in ${late}: last entry 3 of term 3, used`);
    assert.match(lines[2]!, /^saved 1 key at revision 2 in /);
    assert.match(out, /Acknowledged writes may be missing/);
    assert.deepEqual(readdirSync(late).sort(), files, 'the directory stays as it was');

    const command = /^ {2}dkvs (restore .*)$/m.exec(out)![1]!;
    assert.match(command, /--name n2 --cluster n2=10\.0\.0\.9:7002 --data \S+n2-2$/);
    const restored = await runDkvs([...command.split(' ')]);
    assert.equal(restored.code, 0, restored.err);
    assert.match(restored.out, /^restored n2 of the new cluster \w+: 1 key/);
  });

  /** The state that `recover` saves, which `export --data` must print too, and all other output. */
  async function rescued(...directories: readonly string[]) {
    const file = `${join(parent, 'rescued')}-${++files}.backup`;
    const { code, out, err } = await runDkvs(['recover', ...directories, '--to', file]);
    assert.equal(code, 0, err);
    const exported = await runDkvs(['export', '--from', file]);
    const flags = directories.flatMap((directory) => ['--data', directory]);
    assert.deepEqual(await runDkvs(['export', ...flags]), { code: 0, out: exported.out, err });
    const pairs = unmarked(exported.out)
      .split('\n')
      .filter((line) => line !== '');
    const state = pairs.map((line) => JSON.parse(line)).map(({ key, value }) => `${key}=${value}`);
    return { state: state.sort().join(' '), out, err };
  }
  let files = 0;

  /** The data directory of n1, n2, … with this log, of which it knows that so much is committed. */
  const member = (id: number, log: readonly Entry[], committed = 0) =>
    new MemberDirectory(id).write(log, committed).saveBelow(parent, `${++files}-n${id}`);
  const five = clusterOf(5);

  it('takes all members in the folder of a local cluster', async () => {
    const cluster = mkdtempSync(join(parent, 'local-'));
    for (const [i, words] of ['1:a=x', '1:a=x 1:b=y'].entries())
      new MemberDirectory(i + 1).write(logOf(five, words), 1).saveBelow(cluster, `n${i + 1}`);
    assert.equal((await rescued(cluster)).state, 'a=x b=y');
  });

  it('keeps what is known to be committed, even if another log has a higher term', {
    skip: slow,
  }, async () => {
    const lone = member(1, logOf(five, '1:a=x 2:b=lost'));
    const { state, out } = await rescued(lone, member(2, logOf(five, '1:a=x 1:b=y'), 3));
    assert.equal(state, 'a=x b=y');
    assert.match(
      out,
      /^n1 in .*: last entry 3 of term 2\nn2 in .*: last entry 3 of term 1, used\n/,
    );

    const covered = new MemberDirectory(3).write(logOf(five, '1:a=x 1:b=y'), 1);
    covered.snapshot(logOf(five, '1:a=x 1:b=y'), five);
    const bySnapshot = await rescued(lone, covered.saveBelow(parent, 'covered'));
    assert.equal(bySnapshot.state, 'a=x b=y', 'a snapshot has only what is committed');
  });

  it('refuses sources whose committed entries conflict, and takes each alone', {
    skip: slow,
  }, async () => {
    const [ours, theirs] = [logOf(five, '1:a=x 1:b=y 1:c=y'), logOf(five, '1:a=x 2:b=z')];
    const compacted = new MemberDirectory(1).write(ours, 4).snapshot(ours, five);
    const backupOfLog = async (log: readonly Entry[]) => {
      const file = join(parent, `${++files}.backup`);
      assert.equal((await runDkvs(['recover', member(3, log, log.length), '--to', file])).code, 0);
      return file;
    };
    const longer = logOf(five, '1:a=x 2:b=z 2:c=z 2:d=z');
    const stopped = new MemberDirectory(1).write(ours, 4);
    stopped.run.storage.saveIdentity({ contradictedAt: index(4) }, () => {});
    const alone = stopped.saveBelow(parent, 'contradicted');
    for (const sources of [
      [member(1, ours, 4), member(2, theirs, 3)],
      [member(1, ours, 4), member(2, longer, 5)],
      [compacted.saveBelow(parent, 'compacted'), member(2, theirs, 3)],
      [member(1, ours, 4), await backupOfLog(theirs)],
      [await backupOfLog(ours), await backupOfLog(theirs)],
      [member(1, ours, 4), member(2, longer, 1), await backupOfLog(longer)],
      [alone, await backupOfLog(longer)],
    ]) {
      for (const named of [sources, sources.toReversed()]) {
        const { code, err } = await runDkvs([
          'recover',
          ...named,
          '--to',
          join(parent, 'never.backup'),
        ]);
        assert.equal(code, 2, named.join());
        assert.match(err, /different histories|can't be combined/);
      }
    }
    const { state, err } = await rescued(alone);
    assert.equal(state, 'a=x b=y c=y');
    assert.doesNotMatch(err, /corrupt/);
  });

  it('leaves out what a majority of the logs shows to be unacknowledged', {
    skip: slow,
  }, async () => {
    const long = member(1, logOf(five, '1:a=x 1:b=y 1:c=z'));
    const others = [2, 3, 4].map((id) => member(id, logOf(five, '1:a=x')));
    const { state, out, err } = await rescued(long, ...others);
    assert.deepEqual([state, err], ['a=x', '']);
    assert.match(out, /data after entry 2\.\n.* every write that was acknowledged until then/);
    const three = await rescued(long, ...others.slice(1));
    assert.equal(three.state, 'a=x b=y c=z', 'the two missing members may have them too');
  });

  it('counts the voters of the latest configuration, not members that have left', {
    skip: slow,
  }, async () => {
    // The voters were n1, n2 and n3, then n1, n4 and n5.
    const [before, during, after] = [votersIn('123'), votersIn('145', '123'), votersIn('145')];
    const log = logOf(before, '1:a=x', during, after, '1:b=y');
    const left = [2, 3].map((id) => member(id, log.slice(0, 3)));
    const { state, err } = await rescued(member(1, log), ...left);
    assert.equal(state, 'a=x b=y', 'n4 and n5 may have b');
    assert.match(err, /intact data of 1 of 3 members/);
    const stayed = await rescued(member(1, log), member(4, log.slice(0, 5)), member(5, log));
    assert.deepEqual([stayed.state, stayed.err], ['a=x b=y', '']);
    // b was acknowledged by the old majority before the change, which n4 and n5 know nothing about.
    const early = logOf(before, '1:a=x 1:b=y', during);
    const learners = [4, 5].map((id) => member(id, early.slice(0, 2)));
    assert.equal((await rescued(member(1, early), ...learners)).state, 'a=x b=y');
  });

  it('uses old copies, but never counts them', async () => {
    const log = logOf(clusterOf(3), '1:a=x 1:b=y');
    const old = new MemberDirectory(1).write(log.slice(0, 2));
    const copy = old.copyBelow(parent, 'old-n1');
    const newer = old.write(log.slice(2)).restart().saveBelow(parent, 'newer-n1');
    const file = join(parent, 'copies.backup');
    const { code, err } = await runDkvs(['recover', copy, newer, '--to', file]);
    assert.equal(code, 0, err);
    assert.match(err, /old-n1 is an older copy of \S+newer-n1; used up to entry 2\n/);
    assert.match(err, /intact data of 1 of 3 members/);

    // n2 has met a start of n1 that the copy lacks.
    const witness = new MemberDirectory(2).write(log.slice(0, 2)).knows(1, 2);
    const both = await rescued(copy, witness.saveBelow(parent, 'witness-n2'));
    assert.match(both.err, /old-n1 is an old copy: n2 knows a later one; used up to entry 2\n/);
    assert.match(both.err, /intact data of 1 of 3 members/);
  });

  it('refuses to mix clusters, and never replaces a file unless it is told to', async () => {
    const mine = member(1, logOf(five, '1:a=x'));
    const restored = member(2, logOf(clusterOf(5, 'another cluster!'), '9:a=z'));
    const to = join(parent, 'mixed');
    const mixed = await runDkvs(['recover', mine, restored, '--to', to]);
    assert.deepEqual([mixed.code, existsSync(to)], [2, false]);
    assert.match(mixed.err, /n1 and \S+n2 belong to different clusters/);
    assert.equal((await runDkvs(['recover', mine, '--to', to])).code, 0);
    const again = await runDkvs(['recover', mine, '--to', to]);
    assert.match(again.err, /mixed already exists\n {2}name another file, or add --force/);
    assert.equal((await runDkvs(['recover', mine, '--to', to, '--force'])).code, 0);
  });

  it('refuses what it could not use, and writes nothing', async () => {
    const directory = survivor(3, '1:a=x', 'n3');
    const before = readdirSync(parent);
    const to = join(parent, 'never');
    const wrong: readonly (readonly [readonly string[], number, RegExp])[] = [
      [['--to', to], 2, /name the data directories that are left/],
      [[directory], 2, /--to is missing/],
      [[directory, '--to', directory], 2, /n3 is a directory/],
      [[join(parent, 'absent'), '--to', to], 2, /absent doesn't exist/],
      [[import.meta.dirname, '--to', to], 2, /is not the data directory of a node/],
      [[directory, '--to', join(to, 'file')], 1, /^dkvs: can't write .*never\/file: no such file/],
    ];
    for (const [argv, expectedCode, expected] of wrong) {
      const { code, err } = await runDkvs(['recover', ...argv]);
      assert.match(err, expected);
      assert.equal(code, expectedCode);
    }
    assert.deepEqual(readdirSync(parent), before);
  });

  it('refuses the directory of a node that runs', async () => {
    const directory = survivor(4, '1:a=x', 'n4');
    const lock = await acquireDirectoryLock(directory, {});
    assert.ok('release' in lock);
    try {
      const { code, err } = await runDkvs(['recover', directory, '--to', join(parent, 'never')]);
      assert.equal(code, 1);
      assert.match(
        err,
        new RegExp(`^dkvs: process ${process.pid} uses .*n4\n {2}stop the node first`),
      );
    } finally {
      lock.release();
    }
  });
});
