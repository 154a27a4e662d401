import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { index } from '../../../src/base/log/ids.ts';
import { error, OK } from '../../../src/base/replies/reply.ts';
import type { ReplicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { defaultRequestTiming, type NodeOptions } from '../../../src/service/options.ts';
import { newRequest } from '../../../src/service/requests/new-request.ts';
import { RefusalWindow } from '../../../src/service/requests/refusal-window.ts';
import { type Request, withdrawn } from '../../../src/service/requests/request.ts';
import { FallbackRedirect } from '../../../src/service/unserved/fallback-redirect.ts';
import { entryOf } from '../../raft/harness.ts';
import { limited, member, RequestHarness, textOf, wordsOf } from './harness.ts';

const { electionWaitMs, outcomeWaitMs, deposedWaitMs } = defaultRequestTiming;

function ledBy(leader: number | null, settings: Partial<NodeOptions> = {}): RequestHarness {
  const harness = new RequestHarness({ follower: 'redirect', ...settings });
  harness.elect(leader);
  return harness;
}

describe('a command that waits for a leader', () => {
  test('is redirected in the form that its client understands, unless it was withdrawn', () => {
    const harness = ledBy(null);
    const modern = harness.newClient({ capabilities: { redirect: true } });
    const requests = [
      harness.submit('INCR a'),
      harness.submit('INCR a', modern),
      harness.submit('LPOP a'),
    ];
    requests[2]!.withdraw();
    assert.equal(harness.router.isWaiting, true);
    harness.elect(3);
    const expected = ['MOVED 15495 n3:7001', 'REDIRECT n3:7001', withdrawn.text];
    assert.deepEqual(requests.map(textOf), expected);
    assert.equal(harness.router.isWaiting, false);
  });

  const failures: readonly [view: object, ms: number, reply: RegExp][] = [
    [{}, electionWaitMs, /n2 knows of no leader in term 1; nothing was applied$/],
    [{ hopefulUntilMs: 200, storageSpace: 'full' }, 200, /the disk of n2 is full/],
    [{ progressAtMs: 300, suspects: [member(3)] }, 1300, /corruption was found in the log of n3/],
    [{ phase: 'joining' }, electionWaitMs, /first start: waiting for the other members/],
  ];
  for (const [view, ms, reply] of failures) {
    test(`is refused after ${ms} ms: ${reply.source}`, () => {
      const harness = ledBy(null);
      Object.assign(harness.view, view);
      const request = harness.submit('INCR a');
      harness.expectAnswersAfter(ms, 'INCR a: CLUSTERDOWN');
      assert.match(textOf(request), reply);
    });
  }

  test('is refused when the node stops, and only a cluster client is sent to another node', () => {
    const harness = ledBy(null);
    const fallbackOf = () => error('MOVED 0 n3:7001');
    harness.submit('INCR a', harness.newClient({ fallbackOf }));
    harness.submit('INCR b', harness.newClient({ fallbackOf, capabilities: { redirect: true } }));
    harness.router.refuseWaiting('stopping');
    harness.expectAnswers('INCR a: MOVED', 'INCR b: CLUSTERDOWN');
  });
});

describe('a leader', () => {
  test('lets no command overtake those that wait for room in its log', () => {
    const harness = ledBy(2);
    harness.logRefusal = 'overloaded';
    const refused = harness.submit('INCR a');
    harness.expectAnswersAfter(electionWaitMs, 'INCR a: TRYAGAIN');
    assert.match(textOf(refused), /log is full.*waited 1000 ms/);
    const first = harness.submit('INCR b');
    harness.logRefusal = null;
    const second = harness.submit('INCR c');
    harness.router.retry();
    assert.deepEqual(harness.appended, [first.record, second.record]);
    assert.equal(harness.client.lastIndex, second.index);
  });

  test('copies a command for a later leader only if it has to wait', () => {
    const harness = ledBy(2, { follower: 'proxy' });
    assert.equal(harness.submit('INCR a').forwardedBytes, null);
    harness.logRefusal = 'overloaded';
    const args = wordsOf('GET b');
    const spec = resolveCommand(args) as ReplicatedCommand;
    const client = harness.newClient();
    harness.router.submit(newRequest(client, harness.services, spec, args) as Request, spec, args);
    for (const lent of args) lent.fill(0);
    harness.elect(1);
    harness.pass(20);
    harness.router.retry();
    harness.open();
    harness.expectSent('GET b');
  });

  /** The reply to a command that must neither be appended nor wait. */
  function refusalBy(harness: RequestHarness): string {
    const request = harness.submit('INCR a');
    assert.deepEqual([harness.appended, harness.router.isWaiting], [[], false]);
    return textOf(request);
  }

  test('refuses a command that is too long for an entry', () => {
    const harness = ledBy(2);
    harness.logRefusal = 'too-long';
    assert.match(refusalBy(harness), /^ERR .*command/);
  });

  test('names the members whose disks have no room for a command', () => {
    const harness = ledBy(2);
    harness.view.log.growth.lackSpaceFor = () => [3];
    assert.match(
      refusalBy(harness),
      /^MISCONF the disk of n3 is almost full.*nothing was applied$/,
    );
    harness.view.log.growth.lackSpaceFor = () => [1, 3];
    assert.match(refusalBy(harness), /^MISCONF the disks of n1, n3 are almost full/);
  });

  test('keeps the end of a log that cannot be compacted for deletes', () => {
    const harness = ledBy(2);
    harness.view.log.growth.sparesLogFrom = () => true;
    assert.match(refusalBy(harness), /^TRYAGAIN .* kept for deletes.*READS INDEX/);
  });

  test('with full disks asks the log whether an earlier copy of a write was applied', () => {
    for (const wasApplied of [false, true]) {
      const harness = ledBy(2);
      const session = { id: newSessionId(0, index(1), [1, 2]), sequence: 1, acknowledged: 0 };
      const outer = { session, level: null, args: [] };
      if (wasApplied)
        harness.apply((harness.parse('INCR a', harness.client, outer) as Request).record);
      harness.view.log.growth.lackSpaceFor = () => [1, 2];
      const retry = harness.submit('INCR a', harness.client, outer);
      harness.proposals.applied(entryOf(retry.index, 1), harness.apply(harness.appended[0]!));
      harness.expectAnswers(wasApplied ? 'INCR a: 1' : 'INCR a: MISCONF');
    }
  });

  test('needs the reply to an entry only if that entry decides a request', () => {
    const harness = ledBy(2);
    const { proposals } = harness;
    assert.deepEqual(
      [proposals.awaits(entryOf(2, 1)), proposals.requestOf(entryOf(2, 1))],
      [false, null],
    );
    const request = harness.submit('GET a');
    const entries = [entryOf(1, 1), entryOf(2, 1), entryOf(1, 2), entryOf(2, 2)];
    assert.deepEqual(
      entries.map((entry) => proposals.awaits(entry)),
      [false, true, true, true],
    );
    assert.deepEqual(
      entries.map((entry) => proposals.requestOf(entry)),
      [null, request, null, null],
    );
  });

  test('says why an outcome is unknown', () => {
    const harness = ledBy(2);
    const skipped = harness.submit('INCR a');
    harness.proposals.jumped(skipped);
    harness.expectAnswers('INCR a: UNKNOWN');
    assert.match(textOf(skipped), /a snapshot replaced its log entry/);
    const late = harness.submit('INCR b');
    harness.view.progressAtMs = 100;
    harness.expectAnswersAfter(100 + outcomeWaitMs, 'INCR b: UNKNOWN');
    assert.match(textOf(late), /not committed and applied within 1800 ms/);
    const orphan = harness.submit('INCR c');
    harness.view.deposedAtMs = harness.nowMs;
    harness.elect(1);
    harness.expectAnswersAfter(deposedWaitMs, 'INCR c: UNKNOWN');
    assert.match(textOf(orphan), /before n2 stopped leading/);
  });

  test('that was deposed redirects no client of a proxy, and none without a successor', () => {
    for (const [follower, next] of [
      ['proxy', 1],
      ['redirect', null],
    ] as const) {
      const harness = ledBy(2, { follower });
      harness.submit('INCR a');
      harness.elect(next);
      harness.proposals.applied(entryOf(2, 2), OK);
      harness.expectAnswers('INCR a: NOTAPPLIED');
    }
  });
});

describe('the budget for pending requests', () => {
  const { record } = new RequestHarness().parse('GET a') as Request;
  // The forwarded form of `GET a` has 20 bytes.
  for (const limit of [{ pendingRequestsMax: 4 }, { pendingBytesMax: 4 * (record.length + 20) }]) {
    test(`is crowded at half of ${Object.keys(limit)}, and full at all of it`, () => {
      const harness = new RequestHarness(limited(limit));
      const { router } = harness;
      const state = () => (router.isFull ? 'full' : router.isCrowded ? 'crowded' : 'free');
      for (const expected of ['free', 'crowded', 'crowded', 'full']) {
        harness.forward('GET a');
        assert.equal(state(), expected);
      }
      const reader = harness.newClient();
      reader.settings.reads = 'stale';
      assert.match(textOf(harness.submit('GET b', reader)), /^TRYAGAIN too many requests/);
      assert.deepEqual(reader.counts, { entries: 0, reads: 0 });
      // Only a result shows that a crowded node makes progress.
      for (const reply of ['+result', '-TRYAGAIN', '-TRYAGAIN', '+result']) {
        harness.pass(10);
        harness.replies(reply);
      }
      assert.deepEqual([state(), router.unanswered, router.resultAtMs], ['free', 0, 10]);
    });
  }
});

test("a broken invariant of one client's requests is reported to its connection", () => {
  const harness = ledBy(2, { reads: 'index' });
  const read = harness.submit('GET a');
  const write = harness.submit('INCR a');
  harness.expectAnswers('a command would enter the log before earlier reads are answered');
  for (const [request, command] of [
    [read, 'GET a'],
    [write, 'INCR a'],
  ] as const) {
    Object.assign(harness.client.counts, { entries: 0, reads: 0 });
    request.answer(OK);
    harness.expectAnswers(`${command}: OK`, 'more of its requests were answered than submitted');
  }
  write.answer(OK);
  harness.expectAnswers('a request was answered twice');
});

describe('a node without a leader sends a cluster client', () => {
  const served = (harness: RequestHarness, offset: number) => {
    harness.view.leader = null;
    return Object.assign(new FallbackRedirect(harness.services.view, offset), { firstReplyMs: -1 });
  };

  test('to a connected voter, else to one that may run, else to itself', () => {
    const harness = new RequestHarness();
    const { view } = harness;
    const targets = () => [0, 1].map((offset) => served(harness, offset).redirect(7, 0, 0)?.text);
    view.isConnectedTo = (id) => id !== 1;
    assert.deepEqual(targets(), ['MOVED 7 n3:7001', 'MOVED 7 n3:7001']);
    view.isConnectedTo = () => false;
    assert.deepEqual(targets(), ['MOVED 7 n1:7001', 'MOVED 7 n3:7001']);
    view.dialErrorOf = () => 'refused';
    assert.deepEqual(targets(), ['MOVED 7 n2:7001', 'MOVED 7 n2:7001']);
  });

  test('away with its whole pipeline, and only once in three seconds', () => {
    const fallback = served(new RequestHarness(), 0);
    const isSent = (nowMs: number, sentMs: number) => fallback.redirect(7, nowMs, sentMs) !== null;
    assert.deepEqual(
      [isSent(0, 0), isSent(5, 0), isSent(2999, 1), isSent(3000, 1)],
      [true, true, false, true],
    );
  });
});

describe('the window after a refusal', () => {
  test('dates input from before a pause or a backlog', () => {
    const window = new RefusalWindow();
    window.received(10, false);
    window.received(20, true);
    window.paused();
    window.received(30, false);
    assert.equal(window.inputSinceMs, 20);
    window.received(40, false);
    assert.equal(window.inputSinceMs, 40);
  });

  test('ends 20 ms after the refusal itself was written', () => {
    const window = new RefusalWindow();
    const reply = error('TRYAGAIN');
    window.refusing({ reply });
    window.wrote(OK, true, 0);
    assert.equal(window.covers(1000), true);
    window.wrote(reply, true, 100);
    window.wrote(OK, false, 110);
    assert.deepEqual([window.covers(119), window.covers(120)], [true, false]);
  });
});
