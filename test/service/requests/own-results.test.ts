import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { writeTime } from '../../../src/base/command-time.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/entry.ts';
import { index, term } from '../../../src/base/ids.ts';
import { error } from '../../../src/base/reply.ts';
import { droppedReply } from '../../../src/protocol/errors.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { ELSEWHERE } from '../../../src/service/requests/request.ts';
import { entryOf } from '../../raft/harness.ts';
import { limited, Stage, withoutSessions } from './stage.ts';

const { outcomeWaitMs } = defaultRequestTiming;
const DROPPED = `-${droppedReply.text}`;

describe('a follower that applies a write that it has forwarded', () => {
  test('answers it once, whether the reply or the entry comes first', () => {
    const stage = new Stage();
    const [first, second] = stage.forward('INCR a', 'INCR b');
    stage.apply('INCR other');
    stage.expectAnswers();
    stage.apply(stage.copyOf(first!));
    stage.expectAnswers('INCR a: 1');
    assert.equal(stage.client.lastIndex, ELSEWHERE);
    const copy = stage.copyOf(second!);
    stage.replies(':1', ':1');
    stage.apply(copy);
    stage.expectAnswers('INCR b: 1');
  });

  const endings: Record<string, (stage: Stage) => void> = {
    'retries it': (stage) => stage.pass(20),
    'lets it time out': (stage) => stage.pass(outcomeWaitMs),
    'refuses it when it stops': (stage) => stage.router.refuseWaiting('stopping'),
  };
  for (const [what, end] of Object.entries(endings)) {
    test(`no longer ${what}`, () => {
      const stage = new Stage();
      const [write] = stage.forward('INCR a');
      stage.replies('-UNKNOWN why');
      stage.apply(stage.copyOf(write!));
      end(stage);
      stage.expectAnswers('INCR a: 1');
      stage.expectSent();
      assert.equal(stage.router.isWaiting, false);
    });
  }

  test('no longer holds back the next read of its client', () => {
    const stage = new Stage();
    const [write] = stage.forward('INCR a', 'GET a');
    stage.replies('-UNKNOWN why');
    stage.apply(stage.copyOf(write!));
    stage.replies('+1');
    stage.expectAnswers('INCR a: 1', 'GET a: 1');
  });

  test('still retries an earlier write after the late reply to a read that it has answered', () => {
    const stage = new Stage();
    const write = stage.forward('INCR x', 'GET a', 'INCR a')[2]!;
    stage.apply(stage.copyOf(write));
    stage.replies('-UNKNOWN why', '+late', '-UNKNOWN why');
    stage.pass(20);
    stage.expectAnswers('GET a: null', 'INCR a: 1');
    assert.match(stage.takeSent().join(), /INCR x$/);
  });

  test('answers the open reads directly before it, from the state before the write', () => {
    const stage = new Stage();
    const write = stage.forward('GET x', 'GET a', 'EXISTS a', 'INCR a', 'STRLEN a')[3]!;
    stage.replies('+x');
    stage.apply('SET a 5');
    stage.apply(stage.copyOf(write));
    stage.expectAnswers('GET x: x', 'EXISTS a: 1', 'GET a: 5', 'INCR a: 6');
  });

  test('also answers a read that came after the reply to an earlier one', () => {
    const stage = new Stage();
    stage.forward('GET x', 'GET a');
    stage.replies('+x');
    stage.apply(stage.copyOf(stage.forward('INCR a')[0]!));
    stage.expectAnswers('GET x: x', 'GET a: null', 'INCR a: 1');
  });

  test('counts TTLs by the time of the write, but lets no key expire before its entry', () => {
    const stage = new Stage();
    stage.apply('SET a 5 PX 100');
    stage.apply('SET c 5 PX 500');
    const copy = stage.copyOf(stage.forward('GET a', 'PTTL c', 'INCR b')[2]!);
    writeTime(copy, ENTRY_HEADER_BYTES, 200);
    stage.apply(copy);
    stage.expectAnswers('PTTL c: 300', 'GET a: 5', 'INCR b: 1');
  });

  test('answers only the latest reads if their replies fill half of the output limit', () => {
    const stage = new Stage(limited({ clientOutputBytesMax: 3000 }));
    stage.apply(`SET a ${'x'.repeat(1000)}`);
    const requests = stage.forward('GET a', 'GET a', 'GET a', 'DEL a');
    stage.apply(stage.copyOf(requests[3]!));
    assert.deepEqual(
      requests.map(({ isAnswered }) => isAnswered),
      [false, true, true, true],
    );
  });

  test('answers no read if an earlier copy of the write may be in the state', () => {
    const stage = new Stage();
    const [, write] = stage.forward('GET a', 'INCR a');
    write!.copyWas('lost');
    stage.apply(stage.copyOf(write!));
    stage.expectAnswers('INCR a: 1');
  });

  test('answers no read that it has appended to its own log meanwhile', () => {
    const stage = new Stage();
    const [read, write] = stage.forward('GET a', 'INCR a');
    read!.copyWas('refused');
    read!.appended(index(9), term(1));
    stage.apply(stage.copyOf(write!));
    stage.expectAnswers('INCR a: 1');
  });

  test('answers nothing if the session refuses that copy', () => {
    const stage = new Stage();
    const [, write] = stage.forward('GET a', 'INCR a');
    const { ownResults } = stage.router.forwarder;
    ownResults.applying(stage.copyOf(write!));
    ownResults.applied(error('ONCEFULL why'));
    stage.expectAnswers();
    stage.apply('SET a 5');
    stage.apply(stage.copyOf(write!));
    stage.expectAnswers('GET a: 5', 'INCR a: 6');
  });

  test('keeps the result for the copy that it has appended as the next leader', () => {
    const stage = new Stage();
    const [write] = stage.forward('INCR a');
    const copy = stage.copyOf(write!);
    stage.replies('-UNKNOWN why');
    stage.elect(2);
    stage.apply(copy);
    stage.expectAnswers();
    stage.proposals.applied(entryOf(write!.index, 1), error('REPLYTOOLONG why'));
    stage.expectAnswers('INCR a: 1');
  });
});

describe('a follower waits for its own result', () => {
  for (const [what, reply] of [
    ['dropped', DROPPED],
    ['not stored', '-REPLYTOOLONG why'],
  ]) {
    test(`of a write whose reply the leader has ${what}`, () => {
      const stage = new Stage();
      const [write] = stage.forward('INCR a');
      stage.replies(reply!);
      stage.pass(20);
      stage.expectSent();
      stage.apply(stage.copyOf(write!));
      stage.expectAnswers('INCR a: 1');
      assert.equal(stage.router.nextDeadlineMs, Infinity);
    });
  }

  test('of a read whose reply was dropped, if a write of the client has followed it', () => {
    for (const reply of [':1', DROPPED]) {
      const stage = new Stage();
      const [, write] = stage.forward('GET a', 'INCR a');
      stage.replies(DROPPED, reply);
      stage.pass(20);
      stage.expectSent();
      stage.apply(stage.copyOf(write!));
      stage.expectAnswers('GET a: null', 'INCR a: 1');
    }
  });

  test('only if it can recognize the write in the log', () => {
    for (const [stage, reply] of [
      [withoutSessions(), '+OK'],
      [new Stage(), '-NOPERM'],
    ] as const) {
      stage.forward('GET a', 'INCR a');
      stage.replies(DROPPED, reply);
      stage.expectAnswers('GET a: TRYAGAIN', `INCR a: ${reply.slice(1)}`);
    }
  });

  test('while it applies entries, unless a snapshot may have skipped the write', () => {
    for (const hasInstalled of [false, true]) {
      const stage = new Stage();
      stage.forward('GET a', 'INCR a');
      stage.replies(DROPPED, ':7');
      if (hasInstalled) stage.router.forwarder.ownResults.installed();
      stage.pass(1000);
      stage.apply('INCR other');
      const leftMs = hasInstalled ? outcomeWaitMs - 1000 : outcomeWaitMs;
      stage.expectAnswersAfter(leftMs, 'GET a: TRYAGAIN', 'INCR a: 7');
    }
  });
});
