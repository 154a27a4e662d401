import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { LiveCluster } from '../../src/page/live-cluster.ts';
import { EventStreamParser } from '../../src/page/server.ts';
import { adviceFor } from '../../src/page/state/advice.ts';
import { EventDetector } from '../../src/page/state/events.ts';
import { majorityWarning } from '../../src/page/state/majority-warning.ts';
import { MINUTE_MS, RecentSamples } from '../../src/page/state/recent-samples.ts';
import { entriesBehind, leaderOf, roleOf } from '../../src/page/state/roles.ts';
import { summaryOf } from '../../src/page/state/summary.ts';
import { problemsOf } from '../../src/protocol/problems.ts';
import type { HealthStatus } from '../../src/protocol/status.ts';
import { calm, down, elected, election, fullDisk, logAt, node } from './clusters.ts';

const clusterOf = (...nodes: LiveCluster['nodes']): LiveCluster => ({ canAct: true, nodes });
const leader = node('n2', { role: 'leader' });

describe('the warning about the majority', () => {
  it('comes only before the fault that would stop the cluster', () => {
    const five = [down('n1', 'lost'), leader, node('n3'), node('n4')];
    for (const [cluster, name, action, isWarned] of [
      [calm, 'n2', 'kill', false],
      [elected, 'n3', 'cut-off', true],
      [elected, 'n1', 'freeze', true],
      [elected, 'n2', 'start', false],
      [fullDisk, 'n1', 'kill', false],
      [fullDisk, 'n2', 'kill', true],
      [clusterOf(...five, node('n5')), 'n2', 'kill', false],
      [clusterOf(...five, down('n5', 'frozen')), 'n2', 'kill', true],
      [clusterOf(...five, node('n5', { vote: false })), 'n5', 'kill', false],
      [clusterOf(down('n1', 'stopped'), leader, down('n3', 'stopped')), 'n2', 'kill', false],
      [clusterOf(leader), 'n2', 'kill', true],
      [clusterOf(leader), 'n2', 'cut-off', false],
    ] as const) {
      assert.equal(majorityWarning(cluster, name, action) !== null, isWarned, `${action} ${name}`);
    }
  });
});

describe('the summary', () => {
  const cases: readonly (readonly [LiveCluster, string | null, string])[] = [
    [calm, 'n2', 'All 3 nodes work. Any one of them may fail.'],
    [election, null, 'n2 is stopped. The others are electing a leader.'],
    [
      clusterOf(node('n1'), { ...down('n2', 'stopped'), wasKilled: true }, node('n3')),
      null,
      'n2 was killed. The others are electing a leader.',
    ],
    [elected, 'n3', 'n2 is stopped. Writes go on, but no other node may fail.'],
    [fullDisk, 'n2', 'n1 is out of disk space. Writes go on, but no other node may fail.'],
    [
      clusterOf(down('n1', 'frozen'), down('n2', 'stopped'), node('n3', { leader: null })),
      null,
      'n1 is frozen. n2 is stopped. Writes need 2 of 3 nodes, and only 1 works.',
    ],
    [
      clusterOf(leader, ...['n1', 'n3', 'n4'].map((name) => node(name)), down('n5', 'cut-off')),
      'n2',
      'n5 is cut off. Writes go on, but 1 more may fail.',
    ],
    [
      clusterOf(
        leader,
        node('n1', { problems: problemsOf({ name: 'n1', growthBytes: 0 }) }),
        node('n3'),
      ),
      'n2',
      'n1: disk low. All 3 nodes work. Any one of them may fail.',
    ],
    [clusterOf(leader), 'n2', 'Every node works, and every one is needed.'],
    [
      clusterOf(leader, node('n1'), node('n3'), node('n4', { vote: false })),
      'n2',
      'All 3 nodes work. Any one of them may fail.',
    ],
    [
      clusterOf(leader, node('n1', { differs: true }), node('n3', { differs: true })),
      'n2',
      'n1 and n3 have different data. All 3 nodes work. Any one of them may fail.',
    ],
  ];
  for (const [cluster, name, text] of cases) {
    it(text, () => {
      const summary = summaryOf(cluster);
      assert.equal(summary.leader, name);
      assert.equal(summary.text, text);
    });
  }
});

describe('the role of a node', () => {
  it('is leader only for the one with the highest term', () => {
    const deposed = node('n1', { role: 'leader', leader: 'n1', term: 4 });
    const cluster = clusterOf(deposed, leader, node('n3'));
    assert.equal(leaderOf(cluster), leader);
    assert.equal(roleOf(cluster, deposed).text, 'waits for a leader');
    assert.equal(roleOf(cluster, cluster.nodes[2]!).text, 'follows n2');
  });

  it('names the vote while there is no leader', () => {
    const texts = election.nodes.map((one) => roleOf(election, one).text);
    assert.deepEqual(texts, ['voted for n3', 'stopped', 'asks for votes']);
  });

  it('counts missing entries, but not those that are only on their way', () => {
    const traffic = { ...leader.traffic!, commandsPerSecond: 100 };
    const busy = { ...leader, log: logAt(120), traffic };
    const cluster = clusterOf(node('n1'), busy);
    assert.equal(entriesBehind(cluster, cluster.nodes[0]!, new Map([['n1', logAt(100)]])), 0);
    assert.equal(entriesBehind(cluster, cluster.nodes[0]!, new Map([['n1', logAt(90)]])), 30);
    assert.equal(entriesBehind(cluster, down('n1', 'stopped'), new Map([['n1', logAt(119)]])), 1);
  });

  it('counts the committed entries that a node lacks, while there is no leader', () => {
    const cluster = clusterOf(down('n1', 'stopped'), down('n2', 'frozen'), node('n3'));
    const logs = new Map([
      ['n1', { ...logAt(52), committed: 50 }],
      ['n2', logAt(17)],
      ['n3', logAt(50)],
    ]);
    const behind = cluster.nodes.map((one) => entriesBehind(cluster, one, logs));
    assert.deepEqual(behind, [0, 33, 0]);
  });
});

describe('the advice for an operator', () => {
  it('says what to do about every defect, and nothing otherwise', () => {
    const todo = (one: LiveCluster['nodes'][number]) => adviceFor(one, 0, false).todo;
    assert.equal(todo(node('n1')), null);
    assert.equal(todo(leader), null);
    const having = (status: Partial<HealthStatus>) =>
      node('n1', { problems: problemsOf({ name: 'n1', ...status }) });
    assert.match(todo(having({ storage: 'full' }))!, /Free some space/);
    assert.match(todo(having({ suspect: true }))!, /check the disk/);
    assert.match(todo(having({ differing: ['n1'] }))!, /Start the missing members/);
    assert.match(todo(down('n1', 'unreachable'))!, /127\.0\.0\.1:7001/);
    for (const condition of ['stopped', 'frozen', 'cut-off'] as const) {
      assert.notEqual(todo(down('n1', condition)), null);
    }
  });
});

describe('what happened', () => {
  it('is found by comparing states', () => {
    const events = new EventDetector();
    const texts = (cluster: LiveCluster, atMs: number) =>
      events.compare(cluster, atMs).map(({ text }) => text);
    assert.deepEqual(texts(calm, 0), []);
    assert.deepEqual(texts(calm, 40), []);
    assert.deepEqual(texts(election, 100), ['n2 was stopped', 'n3 asks for votes in term 6']);
    const pause = 'n3 was elected in term 6, after 250 ms without a leader';
    assert.deepEqual(texts(elected, 350), [pause]);
    assert.deepEqual(texts({ ...calm, nodes: fullDisk.nodes }, 400), [
      'n1 has no disk space left',
      'n2 runs again',
      'n2 was elected in term 5',
    ]);
  });
});

describe('what happened before the page was opened', () => {
  it('has the times of the nodes, and no election that the page has seen itself', () => {
    const events = new EventDetector();
    events.compare(calm, 0);
    events.compare(elected, 40);
    const past = [
      { atMs: 1000, event: 'leader', member: 'n2', term: 5, witnesses: ['n2'] },
      { atMs: 2000, event: 'peer-lost', member: 'n1', term: null, witnesses: ['n3', 'n2'] },
      { atMs: 3000, event: 'leader', member: 'n3', term: 6, witnesses: ['n3'] },
    ];
    assert.deepEqual(
      events.earlier(past, calm).map(({ at, text }) => `${at?.getTime()} ${text}`),
      ['1000 n2 was elected in term 5', '2000 n2 and n3 lost the connection to n1'],
    );
  });

  it('includes the election of a leader whose first answer is late', () => {
    const silent = (name: string) => down(name, 'runs');
    const events = new EventDetector();
    events.compare(clusterOf(silent('n1'), silent('n2'), silent('n3')), 0);
    events.compare(clusterOf(node('n1'), silent('n2'), node('n3')), 20);
    assert.deepEqual(events.compare(calm, 40), []);
  });

  it('does not include an election that was in progress', () => {
    const events = new EventDetector();
    events.compare(election, 0);
    assert.equal(events.compare(elected, 40).at(-1)!.text, 'n3 was elected in term 6');
  });

  it('has no time for an election that no node remembers', () => {
    const text = 'n2 was elected in term 5';
    assert.deepEqual(new EventDetector().earlier([], calm), [{ at: null, kind: 'election', text }]);
  });
});

describe('a node that was cut off', () => {
  it('is reported as reconnected, because it has never stopped', () => {
    const events = new EventDetector();
    const texts = (['cut-off', 'runs'] as const)
      .map((condition) => clusterOf(leader, node('n1', { condition })))
      .flatMap((cluster) => events.compare(cluster, 0).map(({ text }) => text));
    assert.deepEqual(texts, ['n1 was reconnected']);
  });
});

describe('a node that starts again', () => {
  it('is not reported as missing before it answers', () => {
    const events = new EventDetector();
    const texts = (['runs', 'stopped', 'unreachable', 'runs', 'unreachable'] as const)
      .map((condition) => clusterOf(leader, node('n1', { condition })))
      .flatMap((cluster) => events.compare(cluster, 0).map(({ text }) => text));
    assert.deepEqual(texts, ['n1 was stopped', 'n1 runs again', 'n1 does not answer']);
  });
});

describe('the last minute', () => {
  it('has a sample for every quarter of a second, and for every leader', () => {
    const minute = new RecentSamples();
    for (let atMs = 0; atMs <= 2 * MINUTE_MS; atMs += 40) minute.add(calm, atMs);
    assert.ok(minute.samples.length < 250, `${minute.samples.length}`);
    assert.ok(minute.samples[0]!.atMs >= MINUTE_MS - 500);
    minute.add(election, 2 * MINUTE_MS + 1);
    minute.add(elected, 2 * MINUTE_MS + 2);
    assert.deepEqual(
      minute.samples.slice(-3).map((sample) => sample.leader),
      ['n2', null, 'n3'],
    );
  });
});

describe('a stream of events', () => {
  it('is put together from any pieces', () => {
    const stream = ':\n\ndata: {"a":1}\n\nevent: x\r\ndata: one\r\ndata: two\r\n\r\ndata: rest';
    for (let size = 1; size < stream.length; size++) {
      const parser = new EventStreamParser();
      const found: string[] = [];
      for (let i = 0; i < stream.length; i += size) {
        found.push(...parser.push(stream.slice(i, i + size)));
      }
      assert.deepEqual(found, ['{"a":1}', 'one\ntwo'], `pieces of ${size}`);
    }
  });
});
