import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { droppedReply } from '../../../src/protocol/errors.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { limited, RequestHarness, textOf, withoutSessions } from './harness.ts';

const { electionWaitMs, outcomeWaitMs } = defaultRequestTiming;

describe('a command that a follower has not sent yet', () => {
  test('is refused after 800 ms without a connection', () => {
    const harness = new RequestHarness();
    const request = harness.submit('DBSIZE');
    harness.expectAnswersAfter(800, 'DBSIZE: CLUSTERDOWN');
    assert.match(textOf(request), /n2 got no answer from the leader, n1/);
  });

  const waits: readonly [when: string, view: object, ms: number][] = [
    ['the leader is lost', {}, 800],
    ['the node has never known a leader', { elections: { leaders: 0 } }, electionWaitMs],
    ['no election can succeed', { hopefulUntilMs: 100 }, 100],
    ['the cluster has made progress meanwhile', { progressAtMs: 500 }, 1300],
  ];
  for (const [when, view, ms] of waits) {
    test(`waits ${ms} ms for a leader if ${when}`, () => {
      const harness = new RequestHarness();
      harness.elect(null);
      Object.assign(harness.view, view);
      const request = harness.submit('INCR a');
      harness.expectAnswersAfter(ms, 'INCR a: CLUSTERDOWN');
      assert.match(textOf(request), /n2 knows of no leader/);
    });
  }

  test('waits for room in the log if this node leads', () => {
    const harness = new RequestHarness();
    harness.elect(2);
    harness.logRefusal = 'overloaded';
    harness.submit('INCR a');
    harness.expectAnswersAfter(electionWaitMs, 'INCR a: TRYAGAIN');
  });

  test('is not charged for the completed steps of a handshake', () => {
    const harness = new RequestHarness();
    harness.elect(null);
    harness.submit('INCR a');
    harness.pass(100);
    harness.elect(1);
    harness.pass(200);
    harness.submit('INCR b');
    harness.pass(200);
    harness.handlers!.onOpen();
    harness.pass(100);
    harness.submit('INCR c');
    harness.expectAnswersAfter(600, 'INCR a: CLUSTERDOWN');
    harness.expectAnswersAfter(100, 'INCR b: CLUSTERDOWN');
    harness.expectAnswersAfter(100, 'INCR c: CLUSTERDOWN');
  });

  test('gets a new connection if the handshake has been silent for a second', () => {
    const harness = new RequestHarness();
    harness.submit('INCR a');
    harness.pass(900);
    harness.submit('INCR b');
    for (const ms of [99, 1, 19]) harness.pass(ms);
    assert.equal(harness.dialed.length, 1);
    harness.pass(1);
    assert.equal(harness.dialed.length, 2);
  });

  test('is not late while results of earlier commands arrive, whole or in parts', () => {
    const waitsMs = { '+result\r\n': electionWaitMs, '+part': electionWaitMs, '-ERR\r\n': 500 };
    for (const [bytes, ms] of Object.entries(waitsMs)) {
      const harness = new RequestHarness(limited({ clientPipelineMax: 1 }));
      const last = harness.forward('GET a', 'GET b', 'GET c').at(-1)!;
      harness.pass(500);
      harness.handlers!.onBytes(bytesOf(bytes));
      harness.pass(ms - 1);
      assert.equal(last.isAnswered, false);
      harness.pass(1);
      assert.match(textOf(last), /^CLUSTERDOWN/);
    }
  });
});

describe('a command that a follower has sent', () => {
  test('is given up after a second of redirects', () => {
    const harness = withoutSessions();
    const [request] = harness.forward('INCR a');
    do {
      harness.replies('-REDIRECT n3:7001');
      harness.pass(20);
    } while (harness.takeSent().length > 0 && harness.nowMs < 2000);
    assert.equal(harness.nowMs, electionWaitMs);
    assert.match(textOf(request!), /^CLUSTERDOWN/);
  });

  test('is sent again if its reply was dropped, however long the leader took for it', () => {
    const harness = new RequestHarness();
    harness.forward('GET a', 'GET b');
    for (let i = 0; i < 2; i++) {
      harness.pass(700);
      harness.replies(`-${droppedReply.text}`);
    }
    harness.pass(20);
    harness.expectSent('GET a', 'GET b');
  });

  test('waits while earlier replies or parts of its own arrive, and no longer', () => {
    const harness = withoutSessions();
    const last = harness.forward('INCR a', 'INCR b', 'INCR c').at(-1)!;
    for (const part of [':1\r\n', '+a', 'b', '\r\n+c']) {
      harness.pass(1500);
      harness.handlers!.onBytes(bytesOf(part));
    }
    harness.expectAnswers('INCR a: 1', 'INCR b: ab');
    harness.expectAnswersAfter(outcomeWaitMs, 'INCR c: UNKNOWN');
    assert.match(textOf(last), /n1 did not answer within 1800 ms/);
  });

  test('gets its whole time after a slow handshake', () => {
    const harness = withoutSessions();
    harness.submit('INCR a');
    harness.pass(700);
    harness.open();
    harness.expectAnswersAfter(outcomeWaitMs, 'INCR a: UNKNOWN');
  });

  test('begins its wait again after this node has run a long script itself', () => {
    const harness = withoutSessions();
    harness.forward('INCR a');
    harness.nowMs += 5000;
    harness.router.forwarder.stalled(harness.nowMs);
    harness.expectAnswersAfter(outcomeWaitMs, 'INCR a: UNKNOWN');
  });

  test('waits for a retry in its session as long as for a reply', () => {
    const harness = new RequestHarness();
    harness.forward('INCR a', 'INCR b');
    harness.pass(500);
    harness.replies(':1');
    harness.expectAnswers('INCR a: 1');
    harness.handlers!.onClose('reset');
    harness.expectAnswersAfter(outcomeWaitMs - 500, 'INCR b: UNKNOWN');
  });

  test('waits 200 ms for a deposed leader, and then the next one is dialed at once', () => {
    const harness = withoutSessions();
    const [request] = harness.forward('INCR a');
    harness.elect(3);
    harness.submit('INCR b');
    harness.pass(100);
    harness.router.retry();
    assert.deepEqual(harness.dialed, ['n1']);
    harness.expectAnswersAfter(100, 'INCR a: UNKNOWN');
    assert.match(textOf(request!), /n1 did not answer and is no longer known to lead/);
    assert.deepEqual(harness.dialed, ['n1', 'n3']);
  });

  for (const [view, ms] of [
    [{}, 800],
    [{ hopefulUntilMs: 300 }, 300],
    [{ progressAtMs: 100 }, 900],
  ] as const) {
    test(`waits ${ms} ms while no leader is known, with ${JSON.stringify(view)}`, () => {
      const harness = withoutSessions();
      harness.forward('INCR a');
      Object.assign(harness.view, view);
      harness.elect(null);
      harness.expectAnswersAfter(ms, 'INCR a: UNKNOWN');
    });
  }

  test('has its whole time again if the same leader is heard again', () => {
    const harness = withoutSessions();
    harness.forward('INCR a');
    harness.elect(null);
    harness.elect(1);
    harness.expectAnswersAfter(outcomeWaitMs, 'INCR a: UNKNOWN');
  });

  test('is neither retried nor answered after the node has closed', () => {
    const harness = withoutSessions();
    harness.forward('INCR a', 'GET a');
    harness.router.close();
    harness.replies(':1');
    harness.pass(20);
    harness.expectAnswers();
    assert.deepEqual(harness.dialed, ['n1']);
  });
});
