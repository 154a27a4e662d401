import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { LEVEL_WITH } from '../../../src/base/feature-level.ts';
import { blob } from '../../../src/base/reply.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { Stage, textOf } from './stage.ts';

const { electionWaitMs } = defaultRequestTiming;

/** The core confirms the rounds up to this one, and the node takes a turn. */
function confirm(stage: Stage, confirmed: number, at: number): void {
  stage.status.reads = { confirmed, index: at };
  stage.router.reads.run(stage.nowMs);
}

test('a node has caught up once it has applied the index that its own round had', () => {
  const stage = new Stage();
  const hasCaughtUp = stage.router.reads.beginCatchUp()!;
  assert.equal(hasCaughtUp(), false);
  confirm(stage, 1, 2);
  assert.equal(hasCaughtUp(), false);
  confirm(stage, 2, 9);
  stage.apply('SET a 1');
  assert.equal(hasCaughtUp(), true);
  stage.round = null;
  assert.equal(stage.router.reads.beginCatchUp(), null);
});

describe('a read at level index', () => {
  test('waits for its own round, and for the index that this round had', () => {
    const stage = new Stage({ reads: 'index' });
    const { reads } = stage.router;
    assert.equal(reads.isReady, false);
    stage.submit('GET a');
    stage.round = 2;
    stage.submit('GET b');
    stage.submit('GET c');
    confirm(stage, 0, 0);
    assert.equal(reads.isReady, false);
    confirm(stage, 1, 2);
    assert.equal(reads.isReady, true);
    stage.expectAnswers();
    stage.apply('SET a 1');
    confirm(stage, 2, 3);
    stage.expectAnswers('GET a: 1');
    stage.apply('SET b 2');
    confirm(stage, 3, 9);
    stage.expectAnswers('GET b: 2', 'GET c: null');
    assert.deepEqual(stage.client.counts, { entries: 0, reads: 0 });
    assert.equal(reads.nextDeadlineMs, Infinity);
  });

  test('finds a key until an entry has made it expire, as a write would', () => {
    const stage = new Stage({ reads: 'index' });
    stage.apply('SET a 1 PX 100');
    stage.pass(200);
    stage.submit('GET a');
    confirm(stage, 1, 1);
    stage.expectAnswers('GET a: 1');
  });

  test('goes to the log if no round can begin', () => {
    const levelWith = (change: (stage: Stage) => unknown) => {
      const stage = new Stage({ reads: 'index' });
      change(stage);
      return stage.submit('GET a').level;
    };
    const atLevel = (clusterLevel: number) =>
      levelWith(({ status }) => Object.assign(status.log, { clusterLevel }));
    assert.equal(atLevel(LEVEL_WITH.readIndex), 'index');
    assert.equal(atLevel(LEVEL_WITH.readIndex - 1), 'log');
    assert.equal(
      levelWith((stage) => Object.assign(stage, { round: null })),
      'log',
    );
  });

  for (const follower of ['proxy', 'redirect'] as const) {
    test(`that needs an entry after all takes the later reads of its client to the log (${follower})`, (t) => {
      const stage = new Stage({ reads: 'index', follower });
      stage.elect(2);
      t.mock.method(stage.machine, 'read', () => null, { times: 1 });
      const records = ['GET a', 'GET b'].map((command) => stage.submit(command).record);
      stage.submit('GET c', stage.newClient());
      confirm(stage, 1, 1);
      stage.expectAnswers('GET c: null');
      assert.deepEqual(stage.appended, records);
      assert.deepEqual(stage.client.counts, { entries: 2, reads: 0 });
      assert.equal(stage.router.isWaiting, false);
    });

    test(`that needs an entry after all takes the usual route from a follower (${follower})`, (t) => {
      const stage = new Stage({ follower });
      stage.client.profile.reads = 'index';
      t.mock.method(stage.machine, 'read', () => null, { times: 1 });
      const read = stage.submit('GET a');
      confirm(stage, 1, 1);
      stage.router.retry();
      if (follower === 'proxy') assert.deepEqual(stage.dialed, ['n1']);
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
      const stage = new Stage({ reads: 'index' });
      Object.assign(stage.view, view);
      const read = stage.submit('GET a');
      stage.submit('GET a');
      stage.round = 2;
      stage.submit('GET a');
      confirm(stage, round, 9);
      stage.expectAnswersAfter(ms, ...Array(3).fill(`GET a: ${reply.split(' ')[0]}`));
      assert.ok(textOf(read).startsWith(reply), textOf(read));
    });
  }
});

describe('a read at level stale', () => {
  test('needs no round, and lets keys expire by the time of this node', () => {
    const stage = new Stage({ reads: 'stale' });
    stage.apply('SET a 1 PX 100');
    stage.pass(200);
    stage.submit('GET a');
    assert.equal(stage.router.reads.isReady, true);
    confirm(stage, 0, 0);
    stage.expectAnswers('GET a: null');
  });

  test('is forwarded by a node that has no log yet', () => {
    const stage = new Stage({ reads: 'stale' });
    Object.assign(stage.view, { log: null });
    assert.equal(stage.submit('GET a').level, 'log');
  });

  test('waits for the next turn after 8 MiB of replies, or after much work', (t) => {
    for (const [bytes, work] of [
      [3 * 2 ** 20, 0],
      [0, 5000],
    ] as const) {
      const stage = new Stage({ reads: 'stale' });
      let total = 50_000;
      t.mock.getter(stage.machine, 'work', () => total);
      t.mock.method(stage.machine, 'read', () => {
        total += work;
        return blob(new Uint8Array(bytes));
      });
      for (let i = 0; i < 4; i++) stage.submit('GET a');
      confirm(stage, 0, 0);
      assert.equal(stage.router.unanswered, 1);
      confirm(stage, 0, 0);
      assert.equal(stage.router.unanswered, 0);
    }
  });
});

describe("R11: the leader's reply to a client that reads at level stale", () => {
  function forwarded(): Stage {
    const stage = new Stage({ reads: 'stale' });
    stage.forward('INCR a', 'GET a');
    stage.replies(':1');
    stage.expectAnswers('INCR a: 1');
    return stage;
  }

  test('is held back until this node has caught up', () => {
    const stage = forwarded();
    stage.replies('+leader');
    confirm(stage, 1, 2);
    stage.expectAnswers();
    stage.apply('INCR a');
    confirm(stage, 1, 2);
    stage.expectAnswers('GET a: leader');
  });

  test('is refused if this node cannot tell when it has', () => {
    const stage = forwarded();
    stage.round = null;
    stage.replies('+leader');
    stage.expectAnswers('GET a: TRYAGAIN');
  });

  test('is passed on at once if it is an error, or the node is stopping', () => {
    for (const [phase, reply] of [
      ['running', '-ERR'],
      ['stopping', '+leader'],
    ] as const) {
      const stage = forwarded();
      stage.view.phase = phase;
      stage.replies(reply);
      stage.expectAnswers(`GET a: ${reply.slice(1)}`);
    }
  });
});
