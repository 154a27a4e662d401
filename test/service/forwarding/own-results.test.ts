import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { writeTime } from '../../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { error } from '../../../src/base/replies/reply.ts';
import { droppedReply } from '../../../src/protocol/errors.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { ELSEWHERE } from '../../../src/service/requests/request.ts';
import { entryOf } from '../../raft/harness.ts';
import { limited, RequestHarness, withoutSessions } from '../requests/harness.ts';

const { outcomeWaitMs } = defaultRequestTiming;
const DROPPED = `-${droppedReply.text}`;

describe('a follower that applies a write that it has forwarded', () => {
  test('answers it once, whether the reply or the entry comes first', () => {
    const harness = new RequestHarness();
    const [first, second] = harness.forward('INCR a', 'INCR b');
    harness.apply('INCR other');
    harness.expectAnswers();
    harness.apply(harness.copyOf(first!));
    harness.expectAnswers('INCR a: 1');
    assert.equal(harness.client.lastIndex, ELSEWHERE);
    const copy = harness.copyOf(second!);
    harness.replies(':1', ':1');
    harness.apply(copy);
    harness.expectAnswers('INCR b: 1');
  });

  const endings: Record<string, (harness: RequestHarness) => void> = {
    'retries it': (harness) => harness.pass(20),
    'lets it time out': (harness) => harness.pass(outcomeWaitMs),
    'refuses it when it stops': (harness) => harness.router.refuseWaiting('stopping'),
  };
  for (const [what, end] of Object.entries(endings)) {
    test(`no longer ${what}`, () => {
      const harness = new RequestHarness();
      const [write] = harness.forward('INCR a');
      harness.replies('-UNKNOWN why');
      harness.apply(harness.copyOf(write!));
      end(harness);
      harness.expectAnswers('INCR a: 1');
      harness.expectSent();
      assert.equal(harness.router.isWaiting, false);
    });
  }

  test('no longer holds back the next read of its client', () => {
    const harness = new RequestHarness();
    const [write] = harness.forward('INCR a', 'GET a');
    harness.replies('-UNKNOWN why');
    harness.apply(harness.copyOf(write!));
    harness.replies('+1');
    harness.expectAnswers('INCR a: 1', 'GET a: 1');
  });

  test('still retries an earlier write after the late reply to a read that it has answered', () => {
    const harness = new RequestHarness();
    const write = harness.forward('INCR x', 'GET a', 'INCR a')[2]!;
    harness.apply(harness.copyOf(write));
    harness.replies('-UNKNOWN why', '+late', '-UNKNOWN why');
    harness.pass(20);
    harness.expectAnswers('GET a: null', 'INCR a: 1');
    assert.match(harness.takeSent().join(), /INCR x$/);
  });

  test('answers the open reads directly before it, from the state before the write', () => {
    const harness = new RequestHarness();
    const write = harness.forward('GET x', 'GET a', 'EXISTS a', 'INCR a', 'STRLEN a')[3]!;
    harness.replies('+x');
    harness.apply('SET a 5');
    harness.apply(harness.copyOf(write));
    harness.expectAnswers('GET x: x', 'EXISTS a: 1', 'GET a: 5', 'INCR a: 6');
  });

  test('also answers a read that came after the reply to an earlier one', () => {
    const harness = new RequestHarness();
    harness.forward('GET x', 'GET a');
    harness.replies('+x');
    harness.apply(harness.copyOf(harness.forward('INCR a')[0]!));
    harness.expectAnswers('GET x: x', 'GET a: null', 'INCR a: 1');
  });

  test('counts TTLs by the time of the write, but lets no key expire before its entry', () => {
    const harness = new RequestHarness();
    harness.apply('SET a 5 PX 100');
    harness.apply('SET c 5 PX 500');
    const copy = harness.copyOf(harness.forward('GET a', 'PTTL c', 'INCR b')[2]!);
    writeTime(copy, ENTRY_HEADER_BYTES, 200);
    harness.apply(copy);
    harness.expectAnswers('PTTL c: 300', 'GET a: 5', 'INCR b: 1');
  });

  test('answers only the latest reads if their replies fill half of the output limit', () => {
    const harness = new RequestHarness(limited({ clientOutputBytesMax: 3000 }));
    harness.apply(`SET a ${'x'.repeat(1000)}`);
    const requests = harness.forward('GET a', 'GET a', 'GET a', 'DEL a');
    harness.apply(harness.copyOf(requests[3]!));
    assert.deepEqual(
      requests.map(({ isAnswered }) => isAnswered),
      [false, true, true, true],
    );
  });

  test('answers no read if an earlier copy of the write may be in the state', () => {
    const harness = new RequestHarness();
    const [, write] = harness.forward('GET a', 'INCR a');
    write!.copyWas('lost');
    harness.router.forwarder.ownResults.installed();
    harness.apply(harness.copyOf(write!));
    harness.expectAnswers('GET a: TRYAGAIN', 'INCR a: 1');
  });

  test('answers no read that it has appended to its own log meanwhile', () => {
    const harness = new RequestHarness();
    const [read, write] = harness.forward('GET a', 'INCR a');
    read!.copyWas('refused');
    read!.appended(index(9), term(1));
    harness.apply(harness.copyOf(write!));
    harness.expectAnswers('INCR a: 1');
  });

  test('answers nothing if the session refuses that copy', () => {
    const harness = new RequestHarness();
    const [, write] = harness.forward('GET a', 'INCR a');
    const { ownResults } = harness.router.forwarder;
    ownResults.applying(harness.copyOf(write!));
    ownResults.applied(error('ONCEFULL why'));
    harness.expectAnswers();
    harness.apply('SET a 5');
    harness.apply(harness.copyOf(write!));
    harness.expectAnswers('GET a: 5', 'INCR a: 6');
  });

  test('keeps the result for the copy that it has appended as the next leader', () => {
    const harness = new RequestHarness();
    const [write] = harness.forward('INCR a');
    const copy = harness.copyOf(write!);
    harness.replies('-UNKNOWN why');
    harness.elect(2);
    harness.apply(copy);
    harness.expectAnswers();
    harness.proposals.applied(entryOf(write!.index, 1), error('REPLYTOOLONG why'));
    harness.expectAnswers('INCR a: 1');
  });
});

describe('a follower waits for its own result', () => {
  for (const [what, reply] of [
    ['dropped', DROPPED],
    ['not stored', '-REPLYTOOLONG why'],
  ]) {
    test(`of a write whose reply the leader has ${what}`, () => {
      const harness = new RequestHarness();
      const [write] = harness.forward('INCR a');
      harness.replies(reply!);
      harness.pass(20);
      harness.expectSent();
      harness.apply(harness.copyOf(write!));
      harness.expectAnswers('INCR a: 1');
      assert.equal(harness.router.nextDeadlineMs, Infinity);
    });
  }

  test('of a read whose reply was dropped, if a write of the client has followed it', () => {
    for (const reply of [':1', DROPPED]) {
      const harness = new RequestHarness();
      const [, write] = harness.forward('GET a', 'INCR a');
      harness.replies(DROPPED, reply);
      harness.pass(20);
      harness.expectSent();
      harness.apply(harness.copyOf(write!));
      harness.expectAnswers('GET a: null', 'INCR a: 1');
    }
  });

  test('only if it can recognize the write in the log', () => {
    for (const [harness, reply] of [
      [withoutSessions(), '+OK'],
      [new RequestHarness(), '-NOPERM'],
    ] as const) {
      harness.forward('GET a', 'INCR a');
      harness.replies(DROPPED, reply);
      harness.expectAnswers('GET a: TRYAGAIN', `INCR a: ${reply.slice(1)}`);
    }
  });

  test('while it applies entries, unless a snapshot may have skipped the write', () => {
    for (const hasInstalled of [false, true]) {
      const harness = new RequestHarness();
      harness.forward('GET a', 'INCR a');
      harness.replies(DROPPED, ':7');
      if (hasInstalled) harness.router.forwarder.ownResults.installed();
      harness.pass(1000);
      harness.apply('INCR other');
      const leftMs = hasInstalled ? outcomeWaitMs - 1000 : outcomeWaitMs;
      harness.expectAnswersAfter(leftMs, 'GET a: TRYAGAIN', 'INCR a: 7');
    }
  });
});
