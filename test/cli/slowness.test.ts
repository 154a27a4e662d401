import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slownessHints } from '../../src/cli/monitor/slowness.ts';
import { statusTable } from '../../src/cli/monitor/status-table.ts';
import {
  type MemberFacts,
  type MemberReport,
  unreachable,
} from '../../src/client/members/member-reports.ts';
import { FakeIo } from './fake-io.ts';

function report(name: string, diskSpeed: string, recentFsyncMs: number, facts = {}): MemberReport {
  const status = { ...unreachable(`${name}:7001`, name), diskSpeed, recentFsyncMs };
  return { status: { ...status, role: 'follower' }, facts: facts as MemberFacts };
}

test('dkvs status names slow and stalled disks', () => {
  const reports = [report('n1', 'slow', 700), report('n2', 'stalled', 2000), report('n3', 'ok', 1)];
  const [slow, stalled, ...others] = slownessHints(reports);
  assert.match(slow!, /^Slow fsync on n1 \(700 ms\)\./);
  assert.match(stalled!, /^Stalled fsync on n2 \(2000 ms\)\. .* raise --election-timeout/);
  assert.deepEqual(others, []);
  const health = statusTable(new FakeIo(), reports).map((line) => line.split('  ').at(-1));
  assert.deepEqual(health, ['HEALTH', 'disk slow', 'disk stalled', 'ok']);
});

test('dkvs status names slow votes, unless a disk explains them', () => {
  const leader = report('n1', 'ok', 1, { slowVotesMs: 412 });
  assert.match(slownessHints([leader]).join(), /^The votes for n1 took 412 ms .* distant/);
  assert.doesNotMatch(slownessHints([leader, report('n2', 'slow', 200)]).join(), /distant/);
  assert.deepEqual(slownessHints([report('n1', 'ok', 1)]), []);
});
