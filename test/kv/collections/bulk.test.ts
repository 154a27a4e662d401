import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { Records } from '../../../src/kv/collections/streams/records.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

// Commands change many elements in one pass. Feature level 8 changes them one by one, so it is the model.

const SEEDS = seeds(amount(2, 4));
const UNDONE = "redis.call(unpack(ARGV)) error('undone')";

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** A snapshot compares each collection with its summary, and rebuilds the indexes. */
const copyOf = ({ machine }: TestMachine): TestMachine =>
  new TestMachine({}, restoreMachine(takeAll(machine.beginSnapshot()), machine.lastApplied));

/** The count, length and hash of the only collection, or its elements if it is small. */
const contentOf = ({ machine }: TestMachine) =>
  Array.from(machine.keysBefore(Number.MAX_SAFE_INTEGER), ({ value }) => value);

class Comparison {
  readonly now = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  private readonly model = new TestMachine({}, machineOfLevel(8));
  private restored = copyOf(this.now);
  private clockMs = 1_700_000_000_000;

  /** @returns the work, as a share of the model's */
  run(line: string): number {
    this.clockMs++;
    const [now, restored, model] = [this.now, this.restored, this.model].map((kv) => {
      kv.clockMs = this.clockMs;
      const before = kv.machine.work;
      const reply = kv.run(line);
      assert.notEqual(reply.kind, 'error', line.slice(0, 60));
      return { result: [plain(reply), contentOf(kv)], work: kv.machine.work - before };
    });
    assert.deepEqual(now!.result, model!.result, line.slice(0, 60));
    assert.deepEqual(now!.result, restored!.result);
    assert.ok(Math.abs(now!.work - restored!.work) < 1e-6, 'work depends on blocks');
    return now!.work / model!.work;
  }

  /** Runs a command in a script that fails, and then by itself. */
  change(line: string): void {
    const reply = this.now.runWords(['EVAL', UNDONE, '0', ...line.split(' ')]);
    assert.match(String(plain(reply)), /undone/);
    this.run(line);
    this.restored = copyOf(this.now);
  }
}

function compare(
  title: string,
  round: (all: Comparison, random: Prng, number: number) => void,
): void {
  test(title, { skip: slow }, () => {
    for (const seed of SEEDS) {
      const [all, random] = [new Comparison(), new Prng(seed)];
      for (let number = 0; number < 6; number++) round(all, random, number);
    }
  });
}

const oneOf = <T>(random: Prng, ...choices: T[]): T => choices[random.below(choices.length)]!;
const padding = (random: Prng): string =>
  '.'.repeat(random.chance(0.01) ? 3000 : random.below(200));

compare('lists lose the same elements in one pass', (all, random) => {
  const elements = times(oneOf(random, 200, 4000), () =>
    oneOf(random, 'x', 'y', `z${padding(random)}`),
  );
  all.run(`RPUSH k ${elements.join(' ')}`);
  all.change(`LREM k ${oneOf(random, 0, 100, -100)} x`);
  all.change(`LTRIM k ${random.below(700)} ${-1 - random.below(700)}`);
  all.run('LRANGE k 0 -1');
});

compare('sorted sets lose the same members in one pass', (all, random) => {
  const score = () => oneOf(random, '-inf', '-1.5', '-0', '0', '7', 'inf', `${random.below(50)}`);
  all.run(`ZADD k ${times(1500, (i) => `${score()} ${i}${padding(random)}`).join(' ')}`);
  all.change(`ZREMRANGEBYRANK k ${random.below(400)} ${400 + random.below(400)}`);
  all.change(oneOf(random, 'ZPOPMAX k 300', 'ZREMRANGEBYSCORE k 0 7', 'ZREMRANGEBYRANK k 1 -1'));
  all.run('ZSCAN k 0 COUNT 4000');
});

compare('groups have the same pending entries after one pass', (all, random, round) => {
  const consumer = () => oneOf(random, 'ann', 'bob');
  const first = 400 * round;
  const id = (n: number) => `${BigInt(n) ** 5n}-${n % 3}`;
  const someIds = (count: number) => times(count, () => id(first + random.below(400))).join(' ');
  all.run(
    `TRANSACTION ${times(400, (i) => `5 XADD k ${id(first + i + 1)} f v${padding(random)}`).join(' ')}`,
  );
  if (round === 0)
    for (const group of ['before', 'g', 'later']) all.run(`XGROUP CREATE k ${group} 0`);
  for (const group of ['before', 'g', 'later', 'g', 'g'])
    all.change(
      `XREADGROUP GROUP ${group} ${consumer()} COUNT ${40 + random.below(200)} STREAMS k >`,
    );
  for (const time of [5, 1_600_000_000_000, 1_700_000_000_000 - random.below(5000)])
    all.run(`XCLAIM k g ${consumer()} 0 ${someIds(40)} TIME ${time} JUSTID`);
  all.run(`XDEL k ${someIds(20)}`);
  all.run(`XPENDING k g IDLE ${random.below(9)} - ${someIds(1)} 300 ${consumer()}`);
  if (round > 1) all.change('XREADGROUP GROUP g cy COUNT 50 CLAIM 0 STREAMS k >');
  all.change(`XTRIM k MAXLEN ${200 + random.below(300)} DELREF`);
  all.change(
    oneOf(
      random,
      `XGROUP DELCONSUMER k g ${consumer()}`,
      `XDELEX k DELREF IDS 200 ${someIds(200)}`,
    ),
  );
  if (random.chance(0.3)) all.run(`XGROUP SETID k g ${someIds(1)}`);
});

compare('pending entries are delivered again alike in one pass', (all, random, round) => {
  const consumer = () => oneOf(random, 'ann', 'bob', 'cy');
  const id = (n: number) => `${BigInt(n) ** 5n}-${n % 3}`;
  const someIds = (count: number) =>
    times(count, () => id(random.below(500 * round + 500))).join(' ');
  const count = () => oneOf(random, 10, 64, 150, 5000);
  const idle = () => oneOf(random, 0, 0, 3, 10_000);
  const added = times(500, (i) => `5 XADD k ${id(500 * round + i + 1)} f v${padding(random)}`);
  all.run(`TRANSACTION ${added.join(' ')}`);
  if (round === 0)
    for (const group of ['before', 'g', 'later']) all.run(`XGROUP CREATE k ${group} 0`);
  for (const group of ['before', 'g', 'later'])
    all.run(`XREADGROUP GROUP ${group} ${consumer()} STREAMS k >`);
  for (let step = 0; step < 3; step++) {
    // Scatters the entries over consumers, times and counts of deliveries.
    for (const time of [5, 1_700_000_000_000 - random.below(5000)]) {
      const options = `TIME ${time} RETRYCOUNT ${oneOf(random, 0, 255, 70_000)} JUSTID`;
      all.run(`XCLAIM k g ${consumer()} 0 ${someIds(oneOf(random, 80, 400))} ${options}`);
    }
    all.run(`XDEL k ${someIds(oneOf(random, 2, 150))}`);
    const start = () => oneOf(random, '0', someIds(1));
    all.change(`XREADGROUP GROUP g ${consumer()} COUNT ${count()} STREAMS k ${start()}`);
    if (round > 1)
      all.change(`XREADGROUP GROUP g ${consumer()} COUNT ${count()} CLAIM ${idle()} STREAMS k >`);
    const options = `COUNT ${count()}${oneOf(random, '', ' JUSTID')}`;
    all.change(`XAUTOCLAIM k g ${consumer()} ${idle()} ${start()} ${options}`);
  }
});

test('delivering many entries again takes few searches', { skip: slow }, (t) => {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  for (let i = 0; i < 1000; i++) kv.run('XADD k * f v');
  kv.run('XGROUP CREATE k g 0');
  kv.run('XREADGROUP GROUP g ann CLAIM 0 STREAMS k >');
  const changes = (['set', 'delete'] as const).map((name) =>
    t.mock.method(Records.prototype, name),
  );
  for (const line of [
    'XREADGROUP GROUP g ann STREAMS k 0',
    'XAUTOCLAIM k g bob 0 0 COUNT 1000',
    'XREADGROUP GROUP g ann CLAIM 0 STREAMS k >',
  ]) {
    kv.clockMs++;
    assert.equal(JSON.stringify(kv.plain(line)).split('"f"').length - 1, 1000, line);
    for (const { mock } of changes) assert.ok(mock.callCount() < 20, line);
  }
});

test('one pass costs a fraction of the searches', { skip: slow }, () => {
  const pending = [
    ...times(500, () => 'XADD k * f v'),
    'XGROUP CREATE k g 0',
    'XREADGROUP GROUP g c STREAMS k >',
  ];
  const cases = {
    'LREM k 0 x': [`RPUSH k${' x y'.repeat(500)}`],
    'ZREMRANGEBYSCORE k 0 250': times(500, (i) => `ZADD k ${i} ${i}`),
    'XGROUP DELCONSUMER k g c': pending,
    'XREADGROUP GROUP g d COUNT 1 CLAIM 0 STREAMS k >': pending,
    'XPENDING k g IDLE 9999 - + 1 c': pending,
  };
  for (const [line, fill] of Object.entries(cases)) {
    const all = new Comparison();
    for (const command of fill) all.run(command);
    const share = all.run(line);
    assert.ok(share < 1 / 3, `${line}: ${share}`);
  }
});

test('SPOP of many members removes exactly those that it returns, in random order', () => {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  for (const [size, count] of [
    [100, 70],
    [600, 100],
    [600, 599],
    [600, 700],
  ] as const) {
    kv.runWords(['SADD', 'k', ...times(size, String)]);
    const before = kv.plain('SMEMBERS k') as string[];
    const popped = kv.plain(`SPOP k ${count}`) as string[];
    assert.equal(popped.length, Math.min(size, count));
    assert.deepEqual(
      [...popped, ...(copyOf(kv).plain('SMEMBERS k') as string[])].sort(),
      before.toSorted(),
    );
    if (count < size)
      assert.notDeepEqual(
        popped,
        before.filter((member) => popped.includes(member)),
      );
  }
});
