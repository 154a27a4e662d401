import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { writeTime } from '../../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { blob } from '../../../src/base/replies/reply.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import type { Request } from '../../../src/service/requests/request.ts';
import { RequestHarness, textOf } from './harness.ts';

const { electionWaitMs } = defaultRequestTiming;

/** The core confirms the rounds up to this one, and the node takes a turn. */
function confirm(harness: RequestHarness, confirmed: number, at: number): void {
  harness.status.reads = { confirmed, index: at };
  harness.router.reads.run(harness.nowMs);
}

test('a node has caught up once it has applied the index that its own round had', () => {
  const harness = new RequestHarness();
  const hasCaughtUp = harness.router.reads.beginCatchUp()!;
  assert.equal(hasCaughtUp(), false);
  confirm(harness, 1, 2);
  assert.equal(hasCaughtUp(), false);
  confirm(harness, 2, 9);
  harness.apply('SET a 1');
  assert.equal(hasCaughtUp(), true);
  harness.round = null;
  assert.equal(harness.router.reads.beginCatchUp(), null);
});

describe('a read at level index', () => {
  test('waits for its own round, and for the index that this round had', () => {
    const harness = new RequestHarness({ reads: 'index' });
    const { reads } = harness.router;
    assert.equal(reads.isReady, false);
    harness.submit('GET a');
    harness.round = 2;
    harness.submit('GET b');
    harness.submit('GET c');
    confirm(harness, 0, 0);
    assert.equal(reads.isReady, false);
    confirm(harness, 1, 2);
    assert.equal(reads.isReady, true);
    harness.expectAnswers();
    harness.apply('SET a 1');
    confirm(harness, 2, 3);
    harness.expectAnswers('GET a: 1');
    harness.apply('SET b 2');
    confirm(harness, 3, 9);
    harness.expectAnswers('GET b: 2', 'GET c: null');
    assert.deepEqual(harness.client.counts, { entries: 0, reads: 0 });
    assert.equal(reads.nextDeadlineMs, Infinity);
  });

  test('waits until an entry has made an overdue key expire', () => {
    const harness = new RequestHarness({ reads: 'index' });
    harness.apply('SET a 1 PX 100');
    harness.pass(200);
    harness.submit('GET a');
    confirm(harness, 1, 1);
    harness.expectAnswers();
    const { record } = harness.parse('SET b 2') as Request;
    writeTime(record, ENTRY_HEADER_BYTES, harness.nowMs);
    harness.apply(record);
    confirm(harness, 1, 1);
    harness.expectAnswers('GET a: null');
  });

  test('goes to the log if no round can begin', () => {
    const levelWith = (change: (harness: RequestHarness) => unknown) => {
      const harness = new RequestHarness({ reads: 'index' });
      change(harness);
      return harness.submit('GET a').level;
    };
    assert.equal(
      levelWith(() => {}),
      'index',
    );
    assert.equal(
      levelWith((harness) => Object.assign(harness, { round: null })),
      'log',
    );
  });

  for (const follower of ['proxy', 'redirect'] as const) {
    test(`that needs an entry after all takes the later reads of its client to the log (${follower})`, (t) => {
      const harness = new RequestHarness({ reads: 'index', follower });
      harness.elect(2);
      t.mock.method(harness.machine, 'read', () => null, { times: 1 });
      const records = ['GET a', 'GET b'].map((command) => harness.submit(command).record);
      harness.submit('GET c', harness.newClient());
      confirm(harness, 1, 1);
      harness.expectAnswers('GET c: null');
      assert.deepEqual(harness.appended, records);
      assert.deepEqual(harness.client.counts, { entries: 2, reads: 0 });
      assert.equal(harness.router.isWaiting, false);
    });

    test(`that needs an entry after all takes the usual route from a follower (${follower})`, (t) => {
      const harness = new RequestHarness({ follower });
      harness.client.settings.reads = 'index';
      t.mock.method(harness.machine, 'read', () => null, { times: 1 });
      const read = harness.submit('GET a');
      confirm(harness, 1, 1);
      harness.router.retry();
      if (follower === 'proxy') assert.deepEqual(harness.dialed, ['n1']);
      else assert.equal(textOf(read), 'MOVED 15495 n1:7001');
    });
  }

  const failures: readonly [view: object, round: number, ms: number, reply: string][] = [
    [{}, 0, electionWaitMs, 'CLUSTERDOWN n2 could not confirm that its state is recent'],
    [{ leader: null, hopefulUntilMs: 200 }, 0, 200, 'CLUSTERDOWN n2 knows of no leader'],
    [{ progressAtMs: 500 }, 2, 1500, 'TRYAGAIN n2 has started and is catching up'],
  ];
  for (const [view, round, ms, reply] of failures) {
    test(`fails after ${ms} ms: ${reply}`, () => {
      const harness = new RequestHarness({ reads: 'index' });
      Object.assign(harness.view, view);
      const read = harness.submit('GET a');
      harness.submit('GET a');
      harness.round = 2;
      harness.submit('GET a');
      confirm(harness, round, 9);
      harness.expectAnswersAfter(ms, ...Array(3).fill(`GET a: ${reply.split(' ')[0]}`));
      assert.ok(textOf(read).startsWith(reply), textOf(read));
    });
  }
});

describe('a read at level stale', () => {
  test('needs no round, and lets keys expire by the time of this node', () => {
    const harness = new RequestHarness({ reads: 'stale' });
    harness.apply('SET a 1 PX 100');
    harness.pass(200);
    harness.submit('GET a');
    assert.equal(harness.router.reads.isReady, true);
    confirm(harness, 0, 0);
    harness.expectAnswers('GET a: null');
  });

  test('is forwarded by a node that has no log yet', () => {
    const harness = new RequestHarness({ reads: 'stale' });
    Object.assign(harness.view, { log: null });
    assert.equal(harness.submit('GET a').level, 'log');
  });

  test('waits for the next turn after 8 MiB of replies, or after much work', (t) => {
    for (const [bytes, work] of [
      [3 * 2 ** 20, 0],
      [0, 5000],
    ] as const) {
      const harness = new RequestHarness({ reads: 'stale' });
      let total = 50_000;
      t.mock.getter(harness.machine, 'work', () => total);
      t.mock.method(harness.machine, 'read', () => {
        total += work;
        return blob(new Uint8Array(bytes));
      });
      for (let i = 0; i < 4; i++) harness.submit('GET a');
      confirm(harness, 0, 0);
      assert.equal(harness.router.unanswered, 1);
      confirm(harness, 0, 0);
      assert.equal(harness.router.unanswered, 0);
    }
  });
});

describe("R11: the leader's reply to a client that reads at level stale", () => {
  function forwarded(): RequestHarness {
    const harness = new RequestHarness({ reads: 'stale' });
    harness.forward('INCR a', 'GET a');
    harness.replies(':1');
    harness.expectAnswers('INCR a: 1');
    return harness;
  }

  test('is held back until this node has caught up', () => {
    const harness = forwarded();
    harness.replies('+leader');
    confirm(harness, 1, 2);
    harness.expectAnswers();
    harness.apply('INCR a');
    confirm(harness, 1, 2);
    harness.expectAnswers('GET a: leader');
  });

  test('is refused if this node cannot tell when it has', () => {
    const harness = forwarded();
    harness.round = null;
    harness.replies('+leader');
    harness.expectAnswers('GET a: TRYAGAIN');
  });

  test('is passed on at once if it is an error, or the node is stopping', () => {
    for (const [phase, reply] of [
      ['running', '-ERR'],
      ['stopping', '+leader'],
    ] as const) {
      const harness = forwarded();
      harness.view.phase = phase;
      harness.replies(reply);
      harness.expectAnswers(`GET a: ${reply.slice(1)}`);
    }
  });
});
