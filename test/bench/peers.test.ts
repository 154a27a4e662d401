import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Contender } from '../../bench/peers/contenders.ts';
import { type Outcome, reportOf } from '../../bench/peers/report.ts';
import { heatsOf } from '../../bench/peers/speed.ts';

const contender = (title: string, more: Partial<Contender> = {}): Contender => ({
  title,
  hasTls: false,
  promise: 'nothing',
  run: (task) => task(0),
  pids: () => [],
  firstPort: 0,
  order: {},
  entrances: [{ suffix: '', order: {} }],
  writes: {},
  reads: [{ suffix: '', order: {} }],
  term: () => Promise.resolve(null),
  keyCount: () => Promise.resolve(0),
  failover: null,
  ...more,
});

const dkvs = contender('DKVS', {
  reads: [
    { suffix: '', order: {} },
    { suffix: ', READS index', order: { firstCommand: ['READS', 'index'] } },
  ],
});
const etcd = contender('etcd 3.4', { order: { protocol: 'etcd' } });
const redis = contender('Redis 7.0', { writes: { replicas: 1 } });

const run = (perSecond: number) => ({ perSecond, p50Ms: 1, p99Ms: 2, loadUs: 20 });
const settings = { rounds: 2, seconds: 1, clients: [1, 64], keys: 1000, valueBytes: 100 };

describe('the comparison with other systems', () => {
  it('has a row for each contender and read level, and only writes wait for replicas', () => {
    const heats = heatsOf([dkvs, etcd, redis], [1, 64], { keys: 1000 });
    assert.deepEqual(
      heats.map(({ title }) => title),
      ['SET, 1 client', 'SET, 64 clients', 'GET, 1 client', 'GET, 64 clients'],
    );
    const gets = heats[3]!.rows;
    assert.deepEqual(
      gets.map(({ title }) => title),
      ['DKVS', 'DKVS, READS index', 'etcd 3.4', 'Redis 7.0'],
    );
    const common = { keys: 1000, connections: 64 };
    const index = { ...common, firstCommand: ['READS', 'index'], getPercent: 100 };
    assert.deepEqual(gets[1]!.order, index);
    assert.deepEqual(gets[3]!.order, { ...common, getPercent: 100 });
    assert.deepEqual(heats[1]!.rows[2]!.order, { ...common, replicas: 1 });
    assert.deepEqual(heats[1]!.rows[1]!.order, { ...common, protocol: 'etcd' });
  });

  it("measures writes and each read level at the gateway's port too", () => {
    const entrances = [...dkvs.entrances, { suffix: ', gateway', order: { port: 9 } }];
    const rows = heatsOf([{ ...dkvs, entrances }], [64], {}).flatMap((heat) => heat.rows);
    assert.deepEqual(
      rows.map(({ title, order }) => [title, order.port, order.getPercent]),
      [
        ['DKVS', undefined, undefined],
        ['DKVS, gateway', 9, undefined],
        ['DKVS', undefined, 100],
        ['DKVS, gateway', 9, 100],
        ['DKVS, READS index', undefined, 100],
        ['DKVS, gateway, READS index', 9, 100],
      ],
    );
  });

  it('compares a contender with TLS to etcd with TLS', () => {
    const secure = (title: string) => contender(`${title}, TLS`, { hasTls: true });
    const [heat] = heatsOf([dkvs, secure('DKVS'), etcd, secure('etcd 3.4')], [64], {});
    for (const [i, rate] of [800, 600, 400, 200].entries()) heat!.rows[i]!.runs.push(run(rate));
    const nothing = { outcomes: [], loadCosts: [], missed: [], failures: [] };
    const text = reportOf(settings, { heats: [heat!], ...nothing }).lines.join('\n');
    assert.match(text, /^DKVS +800 +2\.00 /m);
    assert.match(text, /^DKVS, TLS +600 +3\.00 /m);
  });

  it('reports the ratio of each round, and what a contender lacks', () => {
    const heats = heatsOf([dkvs, etcd], [64], {});
    heats[0]!.rows[0]!.runs.push(run(200), run(900));
    heats[0]!.rows[1]!.runs.push(run(100), run(300));
    const outcome = (one: Contender, elections: number | null, gapsMs: number[]): Outcome => {
      return { contender: one, filledBytes: [2 ** 20], usedBytes: [2 ** 21], elections, gapsMs };
    };
    const { lines } = reportOf(settings, {
      heats: [heats[0]!],
      outcomes: [outcome(dkvs, 0, [50, 70]), outcome(redis, null, [])],
      loadCosts: [{ title: 'SET', runs: [[run(5)], [run(6), run(8)]] }],
      missed: ['etcd is not installed'],
      failures: [],
    });
    const text = lines.join('\n');
    assert.match(text, /^DKVS +550 \(200-900\) +2\.50 \(2\.00-3\.00\) +1\.00 +2\.00 +20$/m);
    assert.match(text, /^SET +5 +20 +7 +20$/m);
    assert.match(text, /^- not measured: etcd is not installed$/m);
    assert.match(text, /^DKVS +2 +50\.0 +70\.0 +70\.0$/m);
    assert.match(text, /^Redis 7\.0 +no failover without Sentinel$/m);
    assert.match(text, /^elections during the rounds: DKVS 0$/m);
  });
});
