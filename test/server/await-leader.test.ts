import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeId } from '../../src/base/log/ids.ts';
import { nodeTransport } from '../../src/nodejs/network/client-transport.ts';
import type { LogLine } from '../../src/platform/log.ts';
import type { Member } from '../../src/raft/configuration.ts';
import { awaitLeader } from '../../src/server/joining/await-leader.ts';
import type { LeaderContact } from '../../src/server/open-server.ts';
import { slow } from '../amount.ts';
import { bulk, FakeServer } from '../cli/fake-server.ts';
import { until } from '../until.ts';

const SELF = { name: 'n4', host: '10.0.0.4', port: 7001, peerPort: 17_001 };

/** The first thing that a new member says while the leader tells this about it. */
async function told(status: object, contact: Partial<LeaderContact> | null): Promise<string> {
  const leader = await FakeServer.listen(() => bulk(JSON.stringify(status)));
  const [host, port] = leader.address.split(':') as [string, string];
  const one: Member = { id: nodeId(1), name: 'n1', host, port: Number(port), peerPort: 17_001 };
  const lines: LogLine[] = [];
  let isConnected = false;
  const server = {
    members: () => [one, { id: nodeId(4), ...SELF }],
    leaderContact: () => {
      if (isConnected) return { leader: one, isConnected, errorCode: null };
      return contact === null ? null : { leader: one, isConnected, errorCode: null, ...contact };
    },
  };
  try {
    const waiting = awaitLeader(server, SELF, (line) => lines.push(line), nodeTransport);
    await until(
      () => lines[0] ?? null,
      () => 'a reason',
    );
    isConnected = true;
    await waiting;
    return lines[0]!.message;
  } finally {
    leader.close();
  }
}

const leads = (errorCode: string | null) => ({
  ...{ name: 'n1', role: 'leader' },
  followers: [{ name: 'n4', trouble: errorCode }],
});

describe('a new member that gets no data', () => {
  it('says why the leader can’t reach it, and what to check', { skip: slow }, async () => {
    const [refused, wrongHost, unheard, leaderless] = await Promise.all([
      told(leads('refused'), null),
      told(leads('wrong-host'), null),
      told({ name: 'n1', role: 'leader', followers: [] }, null),
      told({ name: 'n1', role: 'candidate' }, null),
    ]);
    assert.match(
      refused,
      /^n4 is a member, but gets no data: n1, the leader, can't connect to it at 10\.0\.0\.4:17001: connection refused\. Check --address, .* port 17001$/,
    );
    assert.match(
      wrongHost,
      /for another host name\. The certificate in --tls-cert must name 10\.0/,
    );
    assert.match(unheard, /: it hasn't heard from n1, the leader$/, 'an older build');
    assert.match(leaderless, /: the cluster has no leader that answers$/);
  });

  it('says why it can’t reach the leader', { skip: slow }, async () => {
    const message = await told(leads(null), { errorCode: 'certificate-needed' });
    assert.match(
      message,
      /n4 can't connect to n1 at 127\.0\.0\.1:17001: it only accepts clients with a certificate/,
    );
  });
});
