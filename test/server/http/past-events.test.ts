import assert from 'node:assert/strict';
import { it } from 'node:test';
import { NodeStatus } from '../../../src/client/nodes/node-status.ts';
import { mergedEvents } from '../../../src/server/http/past-events.ts';

type Report = readonly [atMs: number, event: string, member?: string, term?: number];

const statusOf = (name: string, ...reports: readonly Report[]) =>
  new NodeStatus({
    name,
    events: reports.map(([atMs, event, member, term]) => ({ atMs, event, member, term })),
  });

it('the reports of all nodes become one history, which dates no election by a late witness', () => {
  const events = mergedEvents([
    statusOf('n1', [60_000, 'recovered'], [60_100, 'leader', 'n2', 2], [70_000, 'leader', 'n4', 3]),
    statusOf('n2', [100, 'leader', 'n1', 1], [9000, 'peer-lost', 'n1'], [9050, 'leader', 'n2', 2]),
    statusOf('n3', [101, 'leader', 'n1', 1], [9001, 'peer-lost', 'n1']),
    new NodeStatus({ name: 'older' }),
  ]);
  assert.deepEqual(
    events.map(({ atMs, event, member, witnesses }) => `${atMs} ${event} ${member}: ${witnesses}`),
    [
      '100 leader n1: n2,n3',
      '9000 peer-lost n1: n2,n3',
      '9050 leader n2: n2',
      '60000 recovered n1: n1',
    ],
  );
});
