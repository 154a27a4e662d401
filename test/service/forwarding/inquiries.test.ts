import assert from 'node:assert/strict';
import { test } from 'node:test';
import { index, term } from '../../../src/base/log/ids.ts';
import { RequestHarness } from '../requests/harness.ts';

const INQUIRY = 'ONCE S1 1 ACK 0';

function withForwardedWrite() {
  const harness = new RequestHarness({ follower: 'standalone' });
  Object.assign(harness.client, { needsOutcome: true });
  harness.forward('SET k 1');
  return harness;
}

/** The write has timed out, and the next connection to the leader is about to open. */
function withLateWrite() {
  const harness = withForwardedWrite();
  harness.pass(1800);
  harness.pass(20);
  harness.expectAnswers();
  return harness;
}

test("the inquiry about a write precedes its client's next write", () => {
  const harness = withLateWrite();
  harness.submit('SET k 2');
  harness.open();
  harness.expectSent(INQUIRY, 'ONCE S1 2 ACK 0 SET k 2');
});

test('after an inquiry has failed, the next write waits for another one', () => {
  const harness = withLateWrite();
  harness.open();
  harness.expectSent(INQUIRY);
  harness.replies('-TRYAGAIN log is full');
  harness.submit('SET k 2');
  harness.pass(99);
  harness.expectSent();
  harness.pass(1);
  harness.expectSent(INQUIRY, 'ONCE S1 2 ACK 0 SET k 2');
});

test('the session is not asked about a write that this node has appended without its slot', () => {
  const harness = withForwardedWrite();
  harness.replies('-CLUSTERDOWN no leader');
  harness.elect(2);
  assert.equal(harness.appended.length, 1);
  harness.proposals.jumped({ index: index(9), term: term(2) });
  harness.expectAnswers('SET k 1: UNKNOWN');
});
