import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { timingFor } from '../../../src/raft/timing.ts';
import { Outages } from '../../../src/service/unserved/outages.ts';

/** One of two members, a second after a pause. Its review is over, and no message has arrived. */
function afterPause(role: string, voters: readonly number[]) {
  let nowMs = 0;
  let wake = () => {};
  const clock = {
    now: () => nowMs,
    timer(_atMs: number, callback: () => void) {
      wake = callback;
      return { cancel() {} };
    },
  };
  const view = { members: [1, 2], voters, role, leader: {}, leaderId: 1, term: 1, progressAtMs: 0 };
  const options = { clock, raftTiming: timingFor(50, 300) };
  const outages = new Outages({ view, options, turns: { soon() {} } } as never);
  outages.start({ hasRequests: () => false, lastId: () => 1, readAhead() {}, tick() {} });
  for (nowMs = 2000; nowMs < 3000; nowMs++) wake();
  return {
    hear: (from: number) => outages.heard(from as never, nowMs),
    coversNewInput: () => outages.covers({ id: 1, mayMove: true, sentAtMs: ++nowMs } as never),
  };
}

describe('after a pause, new input of an old connection', () => {
  for (const [who, role, voters, peer] of [
    ['the leader of two voters', 'leader', [1, 2], 2],
    ['a follower', 'follower', [1, 2], 1],
    ['the learner of an only voter', 'follower', [1], 1],
  ] as const) {
    it(`may be abandoned until ${who} hears from the cluster`, () => {
      const node = afterPause(role, voters);
      assert.equal(node.coversNewInput(), true);
      node.hear(peer);
      assert.equal(node.coversNewInput(), false);
    });
  }

  it('is served as usual by an only voter, which may never hear from its learner', () => {
    assert.equal(afterPause('leader', [1]).coversNewInput(), false);
  });
});
