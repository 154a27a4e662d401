import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import { index, nodeId, term } from '../../../src/base/log/ids.ts';
import type { LogPoint } from '../../../src/base/log/snapshot.ts';
import { OK } from '../../../src/base/replies/reply.ts';
import { errorCode } from '../../../src/protocol/errors.ts';
import type { Member } from '../../../src/raft/configuration.ts';
import type { ReplicaView } from '../../../src/replica/view/replica-view.ts';
import type { ClientRequester } from '../../../src/service/connections/client-requester.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { Proposals } from '../../../src/service/requests/proposals.ts';
import { REDIRECTED, Request } from '../../../src/service/requests/request.ts';
import { entryOf } from '../../raft/harness.ts';

const point = (at: number, ofTerm: number): LogPoint => ({ index: index(at), term: term(ofTerm) });

/** The replies, each after the term and index of its request. */
let replies: string[];
let proposals: Proposals;
let view: {
  log: object | null;
  latencies: object;
  announcedBy: () => null;
  deposedAtMs: number;
  progressAtMs: number;
  hopefulUntilMs: number;
  leaderFoundAtMs: number;
  leader: Member | null;
  self: Member;
};

const memberOf = (id: number): Member => {
  const name = `n${id}`;
  return { id: nodeId(id), name, host: name, port: 7001, peerPort: 17_001 };
};
const [self, successor] = [memberOf(1), memberOf(2)];

/** What the log has besides: no disk is full. */
const idle = { growth: { lackSpaceFor: () => [], sparesLogFrom: () => false }, now: () => 0 };

beforeEach(() => {
  replies = [];
  view = {
    log: null,
    latencies: { answered() {} },
    announcedBy: () => null,
    deposedAtMs: Number.POSITIVE_INFINITY,
    progressAtMs: Number.NEGATIVE_INFINITY,
    hopefulUntilMs: Number.POSITIVE_INFINITY,
    leaderFoundAtMs: 0,
    leader: null,
    self,
  };
  proposals = new Proposals(view as unknown as ReplicaView, defaultRequestTiming);
});

/** Proposes a request, for which the log has this place. */
function propose(at: number, ofTerm: number): boolean {
  const raft = { status: { currentTerm: term(ofTerm) } };
  view.log = { ...idle, propose: () => index(at), raft };
  const connection = {
    answered({ reply }: Request) {
      const text = reply !== null && 'text' in reply ? errorCode(reply.text) : '?';
      replies.push(`${ofTerm}/${at} ${text}`);
    },
  };
  const request = new Request(
    connection as unknown as ClientRequester,
    EMPTY_BYTES,
    false,
    'redirect',
    0,
    REDIRECTED,
  );
  return proposals.propose(request);
}

test('an applied entry answers the request of its index and term', () => {
  for (const at of [4, 5, 6]) propose(at, 2);
  proposals.applied(entryOf(4, 2), OK);
  proposals.applied(entryOf(5, 3), OK);
  assert.deepEqual(replies, ['2/4 OK', '2/5 NOTAPPLIED', '2/6 NOTAPPLIED']);
});

test('after a snapshot, the outcome of requests up to and including its last entry is unknown', () => {
  for (const at of [4, 5, 6]) propose(at, 2);
  proposals.jumped(point(5, 2));
  // If the request for entry 5 stayed, the next entry would answer it with NOTAPPLIED. The client
  // would then retry a command that may have been applied.
  assert.deepEqual(replies, ['2/4 UNKNOWN', '2/5 UNKNOWN']);
  proposals.applied(entryOf(6, 2), OK);
  assert.equal(replies.at(-1), '2/6 OK');
});

test('after a snapshot of a later term, later requests of earlier terms are not applied', () => {
  for (const at of [5, 6]) propose(at, 2);
  proposals.jumped(point(5, 3));
  assert.deepEqual(replies, ['2/5 UNKNOWN', '2/6 NOTAPPLIED']);
});

test('a request that the core refuses is not among them', () => {
  view.log = { ...idle, propose: () => 'not-leader' };
  const connection = {} as ClientRequester;
  const request = new Request(connection, EMPTY_BYTES, false, 'moved', 0, REDIRECTED);
  assert.equal(proposals.propose(request), false);
  assert.equal(proposals.nextDeadlineMs, Number.POSITIVE_INFINITY);
});

test('a request for a feature level that the log has lost was not applied', () => {
  view.log = { ...idle, propose: () => 'outdated' };
  const connection = {
    answered: ({ reply }: Request) =>
      replies.push(String(reply !== null && 'text' in reply && reply.text)),
  } as unknown as ClientRequester;
  const request = new Request(connection, EMPTY_BYTES, false, 'redirect', 0, REDIRECTED);
  assert.equal(proposals.propose(request), true);
  assert.match(replies[0]!, /^TRYAGAIN .*feature level.*; nothing was applied$/);
});

test('a request is late only if the log makes no progress either', () => {
  const { outcomeWaitMs } = defaultRequestTiming;
  propose(4, 2);
  propose(5, 2);
  proposals.applied(entryOf(4, 2), OK);
  // The entry before it has taken so long.
  proposals.expire(2 * outcomeWaitMs);
  assert.deepEqual(replies, ['2/4 OK']);
  proposals.expire(3 * outcomeWaitMs - 1);
  assert.deepEqual(replies, ['2/4 OK']);
  proposals.expire(3 * outcomeWaitMs);
  assert.deepEqual(replies, ['2/4 OK', '2/5 UNKNOWN']);
});

test('a deposed leader waits for the outcome while it may hear of another leader', () => {
  const { deposedWaitMs, outcomeWaitMs } = defaultRequestTiming;
  propose(4, 2);
  view.deposedAtMs = 100;
  // An election can succeed.
  proposals.expire(100 + deposedWaitMs);
  assert.deepEqual(replies, []);
  proposals.expire(outcomeWaitMs);
  assert.deepEqual(replies, ['2/4 UNKNOWN']);
  // A majority doesn't answer.
  propose(5, 3);
  view.hopefulUntilMs = 0;
  proposals.expire(99 + deposedWaitMs);
  assert.equal(replies.length, 1);
  proposals.expire(100 + deposedWaitMs);
  assert.equal(replies.length, 2);
});

test('a deposed leader gives up if no entries of the next one come', () => {
  const { deposedWaitMs } = defaultRequestTiming;
  for (const at of [4, 5]) propose(at, 2);
  Object.assign(view, { deposedAtMs: 100, leader: successor, leaderFoundAtMs: 600 });
  const lastMs = 599 + deposedWaitMs;
  proposals.expire(lastMs);
  proposals.applied(entryOf(4, 2), OK);
  proposals.expire(lastMs);
  proposals.expire(lastMs + deposedWaitMs - 1);
  assert.deepEqual(replies, ['2/4 OK']);
  proposals.expire(lastMs + deposedWaitMs);
  assert.deepEqual(replies, ['2/4 OK', '2/5 UNKNOWN']);
});
