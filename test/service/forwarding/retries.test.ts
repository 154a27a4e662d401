import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { sessionOf } from '../../../src/kv/commands/command.ts';
import { ELSEWHERE } from '../../../src/service/requests/request.ts';
import { limited, RequestHarness, textOf, withoutSessions, wordsOf } from '../requests/harness.ts';

describe('a forwarded write in a session', () => {
  for (const code of ['REDIRECT', 'MOVED', 'CLUSTERDOWN', 'NOTAPPLIED', 'UNKNOWN']) {
    test(`is retried with the same number, 20 ms after ${code}`, () => {
      const harness = new RequestHarness();
      harness.forward('INCR a');
      harness.replies(`-${code} why`);
      harness.pass(19);
      harness.router.retry();
      harness.expectSent();
      assert.equal(harness.router.isWaiting, true);
      harness.pass(1);
      harness.expectSent('ONCE S1 1 ACK 0 INCR a');
      assert.equal(harness.router.isWaiting, false);
      harness.replies(':1');
      harness.expectAnswers('INCR a: 1');
      assert.equal(harness.client.lastIndex, ELSEWHERE);
      assert.equal(harness.router.nextDeadlineMs, Infinity);
    });
  }

  test('passes on TRYAGAIN, unless an earlier copy may have been applied', () => {
    const harness = new RequestHarness();
    harness.forward('INCR a', 'INCR b');
    harness.replies('-TRYAGAIN why', '-UNKNOWN why');
    harness.expectAnswers('INCR a: TRYAGAIN');
    assert.equal(harness.client.lastIndex, 0);
    for (const reply of ['-TRYAGAIN why', '-ERR why']) {
      harness.pass(20);
      harness.expectSent('ONCE S1 2 ACK 1 INCR b');
      harness.replies(reply);
    }
    harness.expectAnswers('INCR b: ERR');
  });

  for (const code of ['NOSESSION', 'ONCEFULL', 'ACKNOWLEDGED', 'NOPERM', 'NOAUTH', 'OOM']) {
    test(`has an unknown outcome if its first copy is lost and the second gets ${code}`, () => {
      const harness = new RequestHarness();
      harness.forward('INCR a');
      harness.reconnect();
      harness.expectSent('ONCE S1 1 ACK 0 INCR a');
      harness.replies(`-${code} why`);
      harness.expectAnswers('INCR a: UNKNOWN');
    });
  }

  test('is retried after ONCEFULL if the next copy frees room, but never after NOSESSION', () => {
    for (const code of ['ONCEFULL', 'NOSESSION']) {
      const harness = new RequestHarness();
      harness.forward('INCR a', 'INCR b');
      harness.reconnect();
      harness.expectSent('ONCE S1 1 ACK 0 INCR a', 'ONCE S1 2 ACK 0 INCR b');
      harness.replies(':1', `-${code} why`);
      if (code === 'ONCEFULL') harness.expectSent('ONCE S1 2 ACK 1 INCR b');
      else harness.expectAnswers('INCR a: 1', 'INCR b: UNKNOWN');
    }
  });

  test('may be sent again by its client if the leader has cancelled its lost copy', () => {
    const harness = new RequestHarness();
    const [write] = harness.forward('INCR a');
    harness.reconnect();
    harness.replies('-CANCELLED the command was not applied, and never will be');
    assert.match(textOf(write!), /^TRYAGAIN the disks were almost full/);
  });

  test('is certainly not applied if the connection broke before it was sent', () => {
    const harness = new RequestHarness();
    harness.forward('INCR a');
    harness.submit('INCR b');
    harness.handlers!.onClose('reset');
    harness.router.refuseWaiting('stopping');
    harness.expectAnswers('INCR a: UNKNOWN', 'INCR b: CLUSTERDOWN');
  });

  test('is not retried once its client has withdrawn it', () => {
    const harness = new RequestHarness();
    const requests = [...harness.forward('LPOP a'), harness.submit('LPOP b')];
    for (const request of requests) request.withdraw();
    harness.reconnect();
    harness.expectAnswers('LPOP a: UNKNOWN', 'LPOP b: TRYAGAIN');
    assert.match(textOf(requests[0]!), /the connection to the leader was lost/);
    assert.equal(harness.router.isWaiting, false);
  });

  test('keeps its session on this node as the next leader, only if a copy may be applied', () => {
    const harness = new RequestHarness();
    harness.forward('INCR a', 'INCR b');
    harness.replies('-UNKNOWN why', '-REDIRECT n2:7001');
    harness.elect(2);
    const numbers = harness.appended.map(
      (record) => sessionOf(record, ENTRY_HEADER_BYTES)?.sequence,
    );
    assert.deepEqual(numbers, [1, undefined]);
  });
});

describe('a forwarded write without a session', () => {
  for (const code of ['UNKNOWN', 'NOTAPPLIED', 'NOSESSION', 'REPLYTOOLONG']) {
    test(`passes on ${code}`, () => {
      const harness = withoutSessions();
      harness.forward('INCR a');
      harness.replies(`-${code} why`);
      harness.expectAnswers(`INCR a: ${code}`);
    });
  }

  test('is retried after a lost connection only if it was not sent', () => {
    const harness = withoutSessions();
    const [write] = harness.forward('INCR a', 'GET b');
    harness.submit('INCR c');
    harness.submit('GET d');
    harness.reconnect();
    harness.expectAnswers('INCR a: UNKNOWN');
    assert.match(textOf(write!), /the connection to n1 was lost/);
    harness.expectSent('GET b', 'INCR c', 'GET d');
  });

  test('is retried if the client has a session of its own, whose cluster errors it gets unchanged', () => {
    const harness = new RequestHarness();
    const session = { id: new Uint8Array(16), sequence: 1, acknowledged: 0 };
    const args = wordsOf('ONCE id 1 INCR a');
    harness.submit('INCR a', harness.client, { session, level: null, args });
    harness.open();
    harness.reconnect();
    harness.expectSent('ONCE id 1 INCR a');
    harness.replies('-CANCELLED the command was not applied, and never will be');
    harness.expectAnswers('INCR a: CANCELLED');
  });
});

describe('R10: a forwarded command', () => {
  test('is retried after a redirect, unless a later one of its client was applied', () => {
    const harness = withoutSessions();
    harness.forward('INCR a');
    harness.submit('INCR b', harness.newClient());
    harness.forward('INCR c');
    harness.replies('-REDIRECT n3:7001', '-REDIRECT n3:7001');
    harness.expectAnswers();
    harness.replies(':1');
    harness.expectAnswers('INCR a: TRYAGAIN', 'INCR c: 1');
    harness.elect(3);
    assert.deepEqual(harness.dialed, ['n1', 'n3']);
    harness.open();
    harness.expectSent('INCR b');
  });

  test('is retried if the later one had no effect', () => {
    const harness = withoutSessions();
    harness.forward('INCR a', 'INCR b', 'GET c');
    harness.replies('-REDIRECT n3:7001', '-TRYAGAIN why', '-UNKNOWN why');
    harness.pass(20);
    harness.expectSent('INCR a', 'GET c');
  });

  test('that reads is sent again if it has overtaken a refused command of its own client', () => {
    const harness = withoutSessions();
    harness.forward('INCR a');
    harness.submit('INCR b', harness.newClient());
    harness.submit('GET c', harness.newClient());
    harness.forward('GET a');
    harness.replies('-REDIRECT n3:7001', '-REDIRECT n3:7001', '+other', '+before');
    harness.expectAnswers('GET c: other');
    harness.pass(20);
    harness.expectSent('INCR a', 'INCR b', 'GET a');
  });

  test('that reads is not sent again if a later write of its client may have been applied', () => {
    for (const harness of [new RequestHarness(), withoutSessions()]) {
      const [read] = harness.forward('GET a', 'INCR a');
      harness.reconnect();
      assert.match(textOf(read!), /^TRYAGAIN .* later commands of this connection came first/);
    }
  });

  test('that reads is not sent again after this node has answered the next write itself', () => {
    for (const reply of [null, ':1', '-UNKNOWN why']) {
      const harness = new RequestHarness();
      // Only the leader can answer GETREV.
      const [, write] = harness.forward('GETREV a', 'INCR a');
      harness.apply(harness.copyOf(write!));
      harness.expectAnswers('INCR a: 1');
      if (reply === null) harness.reconnect();
      else harness.replies('-UNKNOWN why', reply);
      harness.expectAnswers('GETREV a: TRYAGAIN');
      harness.expectSent();
    }
  });

  test('with an unknown outcome is retried as long as the leader confirms no later write', () => {
    for (const reply of ['-UNKNOWN why', ':1']) {
      const harness = new RequestHarness();
      const [, second] = harness.forward('INCR a', 'INCR b');
      harness.apply(harness.copyOf(second!));
      harness.replies('-UNKNOWN why', reply);
      harness.pass(20);
      if (reply === ':1') harness.expectAnswers('INCR b: 1', 'INCR a: UNKNOWN');
      else harness.expectSent('ONCE S1 1 ACK 0 INCR a');
    }
  });

  test('waits while a refused one has yet to be retried', () => {
    const harness = withoutSessions();
    harness.forward('INCR a', 'INCR b');
    harness.replies('-REDIRECT n3:7001');
    harness.submit('INCR c');
    harness.pass(20);
    harness.expectSent();
    harness.replies('-REDIRECT n3:7001');
    harness.pass(20);
    harness.expectSent('INCR a', 'INCR b', 'INCR c');
  });

  test('is appended by this node only after the previous leader has answered', () => {
    const harness = withoutSessions();
    const other = harness.newClient();
    const [first] = harness.forward('INCR a');
    harness.submit('INCR b', other);
    harness.takeSent();
    harness.replies('-REDIRECT n2:7001');
    harness.elect(2);
    const last = harness.submit('INCR c', other);
    assert.deepEqual(harness.appended, []);
    harness.replies(':1');
    harness.expectAnswers('INCR b: 1');
    assert.deepEqual(harness.appended, [first!.record, last.record]);
  });

  test('waits, in its order, while the leader would not read it ahead', () => {
    // `GET a` has 20 bytes.
    for (const limit of [{ clientPipelineMax: 2 }, { inflightBytesMax: 40 }]) {
      const harness = new RequestHarness(limited(limit));
      for (const key of 'abcd') harness.submit(`GET ${key}`);
      harness.open();
      harness.expectSent('GET a', 'GET b');
      harness.replies('+1');
      harness.expectSent('GET c');
    }
    const harness = new RequestHarness(limited({ inflightBytesMax: 40 }));
    const long = `GET ${'x'.repeat(50)}`;
    harness.forward('GET a', long);
    harness.submit('GET b');
    harness.expectSent();
    harness.replies('+1');
    harness.expectSent(long);
  });
});
