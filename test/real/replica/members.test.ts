import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Writers } from '../../../src/cli/demo/writers.ts';
import { askStatus } from '../../../src/client/members/member-reports.ts';
import { listMembers } from '../../../src/server/joining/member-list.ts';
import { defaultCheckLimits } from '../../../src/sim/linearizability/linearizability.ts';
import { until } from '../../until.ts';
import { Machines } from '../machines.ts';
import { assertLinearizable, RecordedClients, withStaleRead } from '../recorded-clients.ts';

const WRITERS = 3;
const CLIENTS = 4;

/** Waits until exactly these nodes are members with a vote. */
async function areVoters(machines: Machines, ...names: readonly string[]): Promise<void> {
  const client = machines.connect();
  const wanted = names.map((name) => `${name} voter`).sort();
  let found: readonly string[] = [];
  try {
    await until(
      async () => {
        const members = await listMembers(client).catch(() => []);
        found = members.map(({ name, role }) => `${name} ${role}`).sort();
        return found.join() === wanted.join() || null;
      },
      () => `the members ${wanted.join(', ')}, but there are ${found.join(', ')}`,
    );
  } finally {
    client.close();
  }
}

/** Waits until the node has everything that the cluster had committed: the others can do without one
 *  more. */
async function hasCaughtUp(machines: Machines, name: string): Promise<void> {
  const client = machines.connect();
  const statuses = () =>
    Promise.all(machines.addresses.map((node) => askStatus(client, node, 1000)));
  try {
    const committed = (await statuses()).map((answer) => answer?.status.commitIndex ?? 0);
    await until(
      async () => {
        const own = (await statuses()).find((answer) => answer?.status.name === name);
        return (own?.status.lastApplied ?? -1) >= Math.max(...committed) || null;
      },
      () => `${name} to catch up`,
    );
  } finally {
    client.close();
  }
}

describe('a cluster under load', () => {
  it('grows from one node to three, gets three other machines, grows to five and shrinks to three', async () => {
    const machines = await Machines.create();
    let writers: Writers | null = null;
    let clients: RecordedClients | null = null;
    try {
      await machines.found('n1');
      await machines.join('n2');
      await machines.join('n3');
      await areVoters(machines, 'n1', 'n2', 'n3');
      // They only know the first members, and must find the others.
      const seeds = machines.addresses;
      writers = new Writers(() => machines.connect({ deadlineMs: 1000 }, seeds), WRITERS, {
        pauseMs: 2,
      });
      writers.start();
      clients = new RecordedClients((options) => machines.connect(options, seeds), CLIENTS);
      clients.start();
      for (const [old, name] of [1, 2, 3].map((n) => [`n${n}`, `n${n + 3}`] as const)) {
        await machines.lose(old);
        await machines.join(name, `--replace=${old}`);
        const left = [1, 2, 3].map((n) => (n <= Number(old.slice(1)) ? `n${n + 3}` : `n${n}`));
        await areVoters(machines, ...left);
      }
      await machines.join('n7');
      await machines.join('n8');
      await areVoters(machines, 'n4', 'n5', 'n6', 'n7', 'n8');
      for (const name of ['n4', 'n5']) await machines.dkvs(`member remove ${name}`);
      await areVoters(machines, 'n6', 'n7', 'n8');
      for (const name of ['n6', 'n7', 'n8']) {
        await machines.end(name, 'SIGTERM');
        await machines.join(name);
        await hasCaughtUp(machines, name);
      }
      const enough = writers.acknowledged + 50;
      await until(
        () => writers!.acknowledged >= enough || null,
        () => 'acknowledged writes at the end',
      );
      await Promise.all([writers.stop(), clients.stop()]);
      const { history } = clients;
      assert.deepEqual(clients.failures, [], 'a client saw more than latency');
      assertLinearizable(history);
      const quickly = { ...defaultCheckLimits, windowStepsMax: 0 };
      assert.throws(() => assertLinearizable(withStaleRead(history), quickly), /not linearizable/);
      const client = machines.connect({ deadlineMs: 120_000 });
      assert.deepEqual((await writers.verify(client)).faults, []);
      client.close();
    } finally {
      writers?.stop().catch(() => {});
      clients?.close();
      await machines.close();
    }
  });
});
