import assert from 'node:assert/strict';
import { test } from 'node:test';
import { peerPortHint, problemHints } from '../../src/cli/monitor/problem-hints.ts';
import { statusTable } from '../../src/cli/monitor/status-table.ts';
import { type MemberReport, statusIn } from '../../src/client/members/member-reports.ts';
import { NodeStatus } from '../../src/client/nodes/node-status.ts';
import { problemsOf } from '../../src/protocol/problems.ts';
import type { Status } from '../../src/protocol/status.ts';
import { FakeIo } from './fake-io.ts';

const report = (name: string, fields: Partial<Status> = {}): MemberReport =>
  statusIn(
    `${name}:7001`,
    new NodeStatus({
      name,
      peerPort: 17_001,
      problems: problemsOf({ name, ...fields }),
      ...fields,
    }),
  );

const healthOf = (reports: readonly MemberReport[]) =>
  statusTable(new FakeIo(), reports)
    .slice(1)
    .map((line) => line.split('  ').at(-1));

test('dkvs status names slow and stalled disks', () => {
  const reports = [
    report('n1', { diskSpeed: 'slow', recentFsyncMs: 700 }),
    report('n2', { diskSpeed: 'stalled', recentFsyncMs: 2000 }),
    report('n3', { leader: 'n1' }),
  ];
  const [slow, stalled, ...others] = problemHints(reports);
  assert.match(slow!, /^Slow fsync on n1 \(700 ms\)\./);
  assert.match(stalled!, /^Stalled fsync on n2 \(2000 ms\)\. .* raise --election-timeout/);
  assert.deepEqual(others, []);
  assert.deepEqual(healthOf(reports), ['disk slow', 'disk stalled', 'ok']);
});

test('dkvs status names slow votes, unless a disk explains them', () => {
  const leader = report('n1', { slowVotesMs: 412 });
  assert.match(problemHints([leader]).join(), /^The votes for n1 took 412 ms .* distant/);
  const slow = report('n2', { diskSpeed: 'slow' });
  assert.doesNotMatch(problemHints([leader, slow]).join(), /distant/);
  assert.deepEqual(problemHints([report('n1')]), []);
});

test('dkvs status shows a problem that only a newer node knows', () => {
  const problem = {
    code: 'on-fire',
    severity: 'error',
    message: 'It burns.',
    advice: 'Run.',
  } as const;
  const reports = [report('n1', { problems: [problem] })];
  assert.deepEqual(problemHints(reports), ['It burns. Run.']);
  assert.deepEqual(healthOf(reports), ['on fire']);
});

test('dkvs status blames the peer ports only for members that run and lack a leader', () => {
  const cut = report('n1', { unreachedVoters: ['n2'] });
  assert.match(
    peerPortHint([cut, report('n2'), report('n3')])!,
    /: n1 \(17001\) and n2 \(17001\)\./,
  );
  assert.equal(peerPortHint([cut, { ...report('n2'), details: null }]), null);
  const led = report('n1', { unreachedVoters: ['n2'], leader: 'n3' });
  assert.equal(peerPortHint([led, report('n2')]), null);
});

test('dkvs status names the member that is cut off, if the others have a leader', () => {
  const cut = report('n1', { unreachedVoters: ['n2'] });
  assert.match(peerPortHint([cut, report('n2', { leader: 'n2' })])!, /^n1 is cut off\. These/);
  assert.match(peerPortHint([cut, report('n2')])!, /^These members/);
});
