import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseAddress } from '../../src/client/address.ts';
import { type Finding, type NodeError, whyUnavailable } from '../../src/client/nodes/findings.ts';
import { clusterDown, NOTHING_APPLIED, tryAgain } from '../../src/protocol/errors.ts';
import { type NoLeader, noLeaderError } from '../../src/protocol/no-leader.ts';

/** `a:1 answers, b:1 refused` */
const findings = (text: string): readonly Finding[] =>
  text.split(', ').map((one) => {
    const [address, state] = one.split(' ');
    return { address: parseAddress(address!)!, state: state as Finding['state'] };
  });

const text = (reply: string): NodeError => ({ kind: 'error', text: reply });

/** What n3 replies while it knows of no leader. */
const leaderless = (why: Partial<NoLeader>): NodeError => {
  const none = { node: 'n3', term: 2, voters: 3, reached: null, isDiskFull: false, corrupt: [] };
  return noLeaderError({ ...none, ...why }, NOTHING_APPLIED);
};

describe('why no node has carried out a command', () => {
  const cases: readonly [what: string, nodes: string, reply: NodeError | null, why: string][] = [
    [
      'all are down',
      'a:1 refused, b:1 refused, c:1 refused',
      null,
      'No node reachable (a:1, b:1, c:1: connection refused)',
    ],
    [
      'each has a trouble of its own',
      'a:1 unresolved, b:1 foreign, c:1 crowded',
      null,
      'No node reachable (a:1: host name not found; b:1: not a DKVS client port; c:1: too many clients)',
    ],
    [
      'the time ends while the leader works',
      'a:1 answers, b:1 untried, c:1 untried',
      null,
      'No reply before the timeout (b:1, c:1: not asked in time)',
    ],
    [
      'the time ends on the way to the leader',
      'a:1 answers, b:1 untried',
      text('REDIRECT b:1'),
      'No reply before the timeout (b:1: not asked in time)',
    ],
    [
      'a majority is down',
      'a:1 refused, b:1 unreachable, c:1 answers',
      leaderless({ reached: 1 }),
      'No leader: 1 of 3 nodes reachable, 2 needed (a:1: connection refused; b:1: no answer from the host)',
    ],
    [
      'the node that is up has not answered yet',
      'a:1 refused, b:1 refused, c:1 answers',
      null,
      'No leader: 1 of 3 nodes reachable, 2 needed (a:1, b:1: connection refused)',
    ],
    [
      'the client knows one node, which reaches no other',
      'c:1 answers',
      leaderless({ reached: 1 }),
      'No leader: 1 of 3 nodes reachable, 2 needed',
    ],
    [
      'a reply is still on its way',
      'a:1 answers',
      null,
      'No reply in time (1 of 1 nodes reachable)',
    ],
    [
      'no node has been elected yet',
      'a:1 answers, b:1 answers, c:1 answers',
      leaderless({}),
      'No leader: none was elected in time (3 of 3 nodes reachable)',
    ],
    [
      'a node knows what is special',
      'a:1 answers, b:1 answers, c:1 answers',
      leaderless({ isDiskFull: true }),
      'No leader: none was elected in time (3 of 3 nodes reachable). The disk of n3 is full',
    ],
    [
      'a log is corrupt',
      'a:1 answers, b:1 answers, c:1 answers',
      leaderless({ corrupt: ['n1', 'n2'] }),
      'No leader: none was elected in time (3 of 3 nodes reachable). Corruption was found in the log of n1, ' +
        'n2, so they do not vote, and too few others are left for a majority: "dkvs wal accept" is the way ' +
        'out, and may lose data',
    ],
    [
      'an older node says it only to people',
      'a:1 answers, b:1 answers',
      text(
        'CLUSTERDOWN n3 knows of no leader in term 2 and reaches 1 of 3 members, 2 needed; nothing was applied',
      ),
      'No leader: n3 knows of no leader in term 2 and reaches 1 of 3 members, 2 needed',
    ],
    [
      'it is the first start',
      'a:1 answers',
      clusterDown('first start: waiting for the other members to answer'),
      'No leader: first start: waiting for the other members to answer',
    ],
    [
      'only the leader is out of reach',
      'a:1 unreachable, b:1 answers, c:1 answers',
      text('REDIRECT a:1'),
      "The leader can't be reached (a:1: no answer from the host)",
    ],
    [
      'the nodes point at each other',
      'a:1 answers, b:1 answers',
      text('REDIRECT a:1'),
      'No leader: the nodes disagree on who leads, as during an election',
    ],
    [
      'the leader is overloaded',
      'a:1 answers, b:1 answers',
      tryAgain('too many requests are pending on this node'),
      "The leader can't take the command now: too many requests are pending on this node",
    ],
  ];
  for (const [what, nodes, reply, why] of cases) {
    test(`when ${what}`, () => assert.equal(whyUnavailable(findings(nodes), reply), why));
  }
});
