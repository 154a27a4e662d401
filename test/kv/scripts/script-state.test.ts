import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { configSet } from '../../../src/kv/commands/cluster/settings.ts';
import { levelOf } from '../../../src/kv/commands/command.ts';
import { scriptCacheLimits } from '../../../src/kv/scripts/script-cache.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { ReferenceMachine } from '../../../src/sim/reference/machine.ts';
import { SCRIPTS } from '../../../src/sim/reference/scripts.ts';
import { slow } from '../../amount.ts';
import { bytes, entryAt } from '../commands.ts';
import { machineOfLevel, restoreMachine, restoreState, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const NOW_MS = 1_800_000_000_999;

function machineAt(level: number): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  kv.clockMs = NOW_MS;
  return kv;
}

const evaluate = (kv: TestMachine, source: string, command = 'EVAL') =>
  plain(kv.runWords([command, source, '0']));

/** A machine that continues from a snapshot of this one. */
function restored(kv: TestMachine): TestMachine {
  const copy = new TestMachine({}, restoreMachine(takeAll(kv.machine.beginSnapshot())));
  assert.equal(copy.machine.hash(), kv.machine.hash());
  return copy;
}

describe('TIME in scripts', () => {
  const TIME = "return redis.call('TIME')";
  const time = (kv: TestMachine, command?: string) => String(evaluate(kv, TIME, command));

  it('rises by a microsecond while the clock stands still, and follows a later clock', () => {
    const kv = machineAt(FEATURE_LEVEL);
    assert.equal(time(kv), '1800000000,999000');
    assert.equal(time(kv, 'EVAL_RO'), '1800000000,999001');
    evaluate(kv, "for i = 1, 998 do redis.call('TIME') end");
    assert.equal(time(kv), '1800000001,0');
    kv.clockMs++;
    assert.equal(time(kv), '1800000001,1');
    kv.clockMs++;
    assert.equal(time(kv), '1800000001,1000');
  });

  it('lets a sliding window that uses the time as a member admit 10 of 500 calls', {
    skip: slow,
  }, () => {
    const limiter = `local t = redis.call('TIME') local now = t[1] * 1000000 + t[2]
      redis.call('ZREMRANGEBYSCORE', 'window', 0, now - 1000000)
      if redis.call('ZCARD', 'window') >= 10 then return 0 end
      redis.call('ZADD', 'window', now, now) return 1`;
    const admitted = (kv: TestMachine) =>
      Array.from({ length: 500 }, () => evaluate(kv, limiter)).filter((reply) => reply === 1)
        .length;
    assert.equal(admitted(machineAt(FEATURE_LEVEL)), 10);
    assert.equal(admitted(machineAt(7)), 500);
  });

  it('is in the hash and in snapshots, also beyond 2^53 microseconds', () => {
    for (const clockMs of [NOW_MS, 10_000_000_000_000]) {
      const kv = machineAt(FEATURE_LEVEL);
      kv.clockMs = clockMs;
      const [seconds, us] = time(kv).split(',');
      const hash = kv.machine.hash();
      time(kv);
      assert.notEqual(kv.machine.hash(), hash);
      assert.equal(time(restored(kv)), `${seconds},${Number(us) + 2}`);
    }
  });

  it('is undone with a script or an atomic transaction', () => {
    const kv = machineAt(FEATURE_LEVEL);
    time(kv);
    assert.match(String(evaluate(kv, "redis.call('TIME') error('no')")), /^ERR/);
    const failing = ['3', 'EVAL', TIME, '0', '4', 'LSET', 'missing', '0', 'x', 'ATOMIC'];
    assert.match(String(plain(kv.runWords(['TRANSACTION', ...failing]))), /^EXECABORT/);
    assert.equal(time(kv), '1800000000,999001');
  });

  it('adds nothing to the state at feature level 7', () => {
    const kv = machineAt(7);
    assert.equal(time(kv), '1800000000,999000');
    const hash = kv.machine.hash();
    assert.equal(time(kv), '1800000000,999000');
    assert.equal(kv.machine.hash(), hash);
  });

  it('is the same in the reference machine', () => {
    for (const level of [7, FEATURE_LEVEL]) {
      const kv = machineAt(level);
      const reference = new ReferenceMachine();
      reference.raiseFeatureLevel(level);
      for (const wish of ['', '', 'fail', '']) {
        const words = ['EVAL', SCRIPTS.stampTime.source, '1', 'k', wish];
        const expected = reference.apply(words, kv.clockMs).slice(1);
        assert.equal(String(plain(kv.runWords(words))).split(' ')[0], expected);
        assert.equal(reference.hash(kv.machine.partsDigest), kv.machine.hash());
      }
    }
  });
});

describe('script-steps-max', () => {
  const LOOP = 'for i = 1, 10000 do end return 1';
  const shown = (kv: TestMachine) => new Map(kv.machine.shownSettings).get('script-steps-max');

  it('stops scripts with an error that names it, also after a snapshot', () => {
    const kv = machineAt(FEATURE_LEVEL);
    assert.equal(evaluate(kv, LOOP), 1);
    assert.equal(kv.plain('CONFIG SET Script-Steps-Max 01000 maxmemory 1gb'), 'OK');
    for (const each of [kv, restored(kv)]) {
      assert.equal(shown(each), '1000');
      assert.match(String(evaluate(each, LOOP)), /more than 1000 steps .*script-steps-max/);
      each.run('CONFIG SET script-steps-max 100000');
      assert.equal(evaluate(each, LOOP), 1);
    }
  });

  it('shows the limit of the feature level until it is set', () => {
    const levels = [6, 7, FEATURE_LEVEL];
    assert.deepEqual(levels.map(machineAt).map(shown), ['1000000', '20000000', '40000000']);
  });

  it('refuses other values, and needs feature level 8', () => {
    const kv = machineAt(FEATURE_LEVEL);
    for (const text of ['999', '2000000001', '-1', '1e6', '""'])
      assert.match(
        String(kv.plain(`CONFIG SET script-steps-max ${text}`)),
        /^ERR CONFIG SET failed/,
      );
    const args = 'CONFIG SET hz 5 script-steps-max 5000'.split(' ').map(bytes);
    const command = configSet.parse(args, defaultLimits);
    assert.ok(command.kind !== 'error');
    assert.equal(levelOf(entryAt(1, command, 0).record), 8);
  });

  it('raises the limit on the work of an entry in proportion, also after a snapshot', () => {
    const limits = { ...defaultLimits, entryWorkMax: 1000 };
    const kv = new TestMachine({}, new StateMachine(undefined, limits));
    const restore = (from: TestMachine, to: TestMachine) =>
      to.machine.restore(
        restoreState(takeAll(from.machine.beginSnapshot())),
        from.machine.lastApplied,
      );
    const source = machineAt(FEATURE_LEVEL);
    restore(source, kv);
    const writes = "for i = 1, 1000 do redis.call('SET', i, i) end return 1";
    assert.match(String(evaluate(kv, writes)), /busy for too long/);
    kv.run('CONFIG SET script-steps-max 1000000000');
    const other = new TestMachine({}, new StateMachine(undefined, limits));
    restore(kv, other);
    for (const each of [kv, other]) assert.equal(evaluate(each, writes), 1);
  });
});

describe('the script cache', () => {
  const { countMax } = scriptCacheLimits;
  const shaOf = (n: number) => sha1Hex(bytes(`return ${n}`));

  /** Fills the cache, lets `use` touch its oldest script, and adds one more.
   *  @returns whether the two oldest scripts are still there */
  function survivors(level: number, use: (kv: TestMachine) => TestMachine): unknown {
    const full = machineAt(level);
    for (let n = 0; n < countMax; n++) evaluate(full, `return ${n}`);
    const kv = use(full);
    evaluate(kv, `return ${countMax}`);
    return kv.plain(`SCRIPT EXISTS ${shaOf(0)} ${shaOf(1)}`);
  }

  const running =
    (...words: string[]) =>
    (kv: TestMachine) => {
      kv.runWords(words);
      return kv;
    };
  const bySha = running('EVALSHA', shaOf(0).toUpperCase(), '0');

  it('forgets the script that was used least recently, also after a snapshot', {
    skip: slow,
  }, () => {
    const uses = [bySha, running('EVALSHA_RO', shaOf(0), '0'), running('EVAL', 'return 0', '0')];
    for (const use of [...uses, (kv: TestMachine) => restored(bySha(kv))])
      assert.deepEqual(survivors(FEATURE_LEVEL, use), [1, 0]);
  });

  it("doesn't count SCRIPT EXISTS as a use, because other nodes skip it", { skip: slow }, () => {
    assert.deepEqual(survivors(FEATURE_LEVEL, running('SCRIPT', 'EXISTS', shaOf(0))), [0, 1]);
  });

  it('forgets the oldest script at feature level 7', { skip: slow }, () => {
    assert.deepEqual(survivors(7, bySha), [0, 1]);
  });
});
