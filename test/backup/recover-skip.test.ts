import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { type Entry, EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { encodeFeatureLevel, FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import type { CommandSession } from '../../src/kv/commands/command.ts';
import { newSessionId } from '../../src/kv/sessions/session-id.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { unmarked } from '../interchange/export-lines.ts';
import { nextEntry, words } from '../kv/entry-lines.ts';
import { changeWithoutStoring } from '../kv/half-change.ts';
import { takeAll } from '../kv/snapshots.ts';
import { compact } from '../storage/snapshots.ts';
import { clusterOf, logOf, MemberDirectory } from './member-directory.ts';

installNodeNative();

let parent: string;
let files = 0;
before(() => {
  parent = mkdtempSync(join(tmpdir(), 'dkvs-skip-'));
});
after(() => rmSync(parent, { recursive: true }));

/** A member, by default the only one. Its commands begin with entry 3. */
class Member {
  readonly machine = new StateMachine();
  private readonly directory: MemberDirectory;
  private readonly configuration: Uint8Array;

  constructor(id = 1, size = 1) {
    this.directory = new MemberDirectory(id);
    this.configuration = clusterOf(size);
    this.append(logOf(this.configuration)[0]!);
    const level = unsealedRecord(encodeFeatureLevel(FEATURE_LEVEL));
    this.append(sealEntry(level, EntryType.FeatureLevel, term(1), index(2)));
  }

  send(line: string, session?: CommandSession): this {
    this.append(nextEntry(this.machine, line, session === undefined ? {} : { session }));
    return this;
  }

  /** Sets n from 0 to 20, as a client does with WATCH, MULTI and EXEC. */
  countWithGuards(): this {
    this.send('SET n 0');
    for (let i = 1; i <= 20; i++)
      this.send(`TRANSACTION IFREV n ${this.machine.revision} 3 SET n ${i}`);
    return this;
  }

  /** The log is compacted by whole segments. */
  fillSegments(): this {
    for (let i = 0; i < 40; i++) this.send(`PUBLISH news ${'x'.repeat(500)}`);
    return this;
  }

  private append(entry: Entry): void {
    this.directory.write([entry], entry.index);
    this.machine.apply(entry);
  }

  /** Without verifying it, as older builds do. */
  snapshot(log: 'kept' | 'compacted'): this {
    const { run } = this.directory;
    const { lastApplied } = this.machine;
    const meta = { index: lastApplied, term: term(1), id: 1, configuration: this.configuration };
    const writer = run.storage.snapshots.begin(meta);
    for (const part of takeAll(this.machine.beginSnapshot())) writer.write(part);
    writer.finish(() => {});
    run.later.run();
    if (log === 'compacted') compact(run, lastApplied);
    return this;
  }

  save(): string {
    return this.directory.saveBelow(parent, `n1-${++files}`);
  }
}

/** With the keys of the backup, and the values of those that are strings. */
async function recover(directory: string, ...flags: string[]) {
  const file = join(parent, `${++files}.backup`);
  const result = await runDkvs(['recover', directory, '--to', file, ...flags]);
  const exported = result.code === 0 ? (await runDkvs(['export', '--from', file])).out : '';
  const items = unmarked(exported)
    .split('\n')
    .flatMap((line) => (line === '' ? [] : JSON.parse(line)));
  const keys = new Set(
    items.map(({ key, value }) => (value === undefined ? key : `${key}=${value}`)),
  );
  return { ...result, state: [...keys].sort().join(' ') };
}

describe('dkvs recover --skip', () => {
  it('is suggested for an entry that throws, and keeps the writes before and after it', async (t) => {
    const directory = new Member().send('SET a 1').send('INCR n').send('SET b 2').save();
    const { apply } = StateMachine.prototype;
    t.mock.method(StateMachine.prototype, 'apply', function (this: StateMachine, entry: Entry) {
      if (entry.index === 4 && entry.type === EntryType.Command) throw new RangeError('a bug');
      return apply.call(this, entry);
    });
    const failed = await recover(directory);
    assert.equal(failed.code, 1);
    assert.match(failed.err, /entry 4 \(INCRBY\) can't be applied: RangeError: a bug.*--skip 4/s);
    const { out, state } = await recover(directory, '--skip', '4');
    assert.equal(state, 'a=1 b=2');
    assert.match(out, /^left out entry 4 \(INCRBY\)$.*can't be known.* 1 later command.*a bug/ms);
    assert.doesNotMatch(out, /write is there/);
  });

  it('also leaves out the retries of a client', async () => {
    const id = newSessionId(1000, index(2), [1, 2]);
    const [first, second] = [1, 2].map((sequence) => ({ id, sequence, acknowledged: 0 }));
    const member = new Member().send('INCR n', first).send('INCR m', second).send('INCR n', first);
    const { out, state } = await recover(member.send('SET a 1').save(), '--skip=3', '--skip=6');
    assert.equal(state, 'm=1');
    assert.match(out, /^left out entry 5 \(INCRBY\), a retry/m);
  });

  it('begins before a snapshot that a backup has caused', async () => {
    const member = new Member().send('SET a 1').fillSegments().snapshot('compacted').send('DEL a');
    const skip = `--skip=${member.machine.lastApplied}`;
    assert.equal(
      (await recover(member.snapshot('kept').send('SET b 2').save(), skip)).state,
      'a=1 b=2',
    );
  });

  it('uses the log of another member that reaches back further', async () => {
    const [first, second] = [1, 2].map((id) =>
      new Member(id, 3).send('SET a 1').send('DEL a').fillSegments(),
    );
    const directory = first!.snapshot('compacted').send('SET b 2').save();
    assert.match((await recover(directory, '--skip=4')).err, /part of the snapshot/);
    assert.equal((await recover(directory, second!.save(), '--skip=4')).state, 'a=1 b=2');
  });

  for (const skipped of ['SUNIONSTORE o s', 'DEL missing']) {
    it(`keeps the revisions after ${skipped}, so that guards hold`, async () => {
      const directory = new Member().send('SADD s x').send(skipped).countWithGuards().save();
      const { out, state } = await recover(directory, '--skip=4');
      assert.equal(state, 'n=20 s');
      assert.match(out, /every other write that was acknowledged until then/);
    });
  }

  it('names the entries whose outcome changes, and keeps the revisions after those too', async () => {
    const member = new Member()
      .send('MSET a 1 b 1 c 1 d x e 1')
      .send('DEL a b c d e')
      .send('SET a 2 NX')
      .send('INCR b');
    member
      .send('SET c 2 XX')
      .send('TRANSACTION 2 INCR b 2 INCR d ATOMIC')
      .send('GETREV e')
      .send('SET e 2');
    const { out, state } = await recover(member.countWithGuards().save(), '--skip=4');
    assert.equal(state, 'a=1 b=2 c=2 d=x e=2 n=20');
    assert.deepEqual(out.match(/^entry .*/gm), [
      'entry 5 (SET) had changed keys, and now changes none',
      'entry 6 (INCRBY) now has another result',
      'entry 7 (SET) had changed no key, and now does',
      'entry 8 (TRANSACTION) had succeeded, and now fails',
    ]);
    assert.deepEqual(out.match(/(?<=^ {2}keys: ).*/gm), ['"a"', '"b"', '"c"', '"b" "d"']);
    assert.match(out, /4 later commands differs/);
    assert.doesNotMatch(out, /write is there/);
  });

  it('never runs the entry with --no-compare, and assumes that it took a revision', async (t) => {
    const directory = new Member().send('SET a 1').countWithGuards().save();
    const { mock } = t.mock.method(StateMachine.prototype, 'apply');
    const { out, state } = await recover(directory, '--skip=3', '--no-compare');
    assert.equal(state, 'n=20');
    assert.match(out, /can't be known.* 21 later commands/);
    const types = mock.calls.flatMap(({ arguments: [entry] }) =>
      entry.index === 3 ? entry.type : [],
    );
    assert.deepEqual(types, [EntryType.Noop]);
  });

  it('refuses what is not a command of the log', async () => {
    const whole = new Member().send('SET a 1').save();
    const covered = new Member().send('SET a 1').fillSegments().snapshot('compacted').save();
    for (const [directory, entry, why] of [
      [whole, '2', /it is not a command/],
      [whole, '4', /the log ends with entry 3/],
      [whole, 'x', /needs the index of an entry/],
      [covered, '3', /part of the snapshot/],
    ] as const) {
      const { code, err } = await recover(directory, '--skip', entry);
      assert.equal(code, 2);
      assert.match(err, why);
    }
  });
});

describe('dkvs recover with a snapshot that does not load', () => {
  function afterBug(change: 'add' | 'remove' | 'replace', log: 'kept' | 'compacted'): string {
    const member = new Member().send('SET a 1');
    for (const key of ['first', 'jobs', 'last']) {
      for (let i = 0; i < 8; i++)
        member.send(`RPUSH ${key} ${words(20, (at) => `job-number-${at}`)}`);
    }
    // The log is compacted by whole segments.
    for (let i = 0; i < 8; i++) member.send(`PUBLISH news ${'x'.repeat(500)}`);
    changeWithoutStoring(member.machine, 'jobs', change);
    return member.snapshot(log).send('SET b 2').save();
  }

  it('uses the log if that is complete', async () => {
    const { err, state } = await recover(afterBug('replace', 'kept'));
    assert.match(err, /the snapshot at entry 35 .* doesn't load/);
    assert.equal(state, 'a=1 b=2 first jobs last');
  });

  for (const change of ['add', 'remove', 'replace'] as const) {
    it(`otherwise saves all other keys: ${change}`, { skip: slow }, async () => {
      const directory = afterBug(change, 'compacted');
      assert.match((await runDkvs(['wal', 'verify', directory])).out, /doesn't load.*"jobs"/);
      assert.match((await runDkvs(['export', '--data', directory])).err, /try "dkvs recover"/);
      const { out, state } = await recover(directory);
      assert.match(out, /^left out the key "jobs"/m);
      assert.equal(state, 'a=1 b=2 first last');
    });
  }
});
