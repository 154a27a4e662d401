import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BUSY_HEARTBEAT_MS, CONNECTIONS_MS_PER_TURN } from '../../../src/base/shares.ts';
import { ConnectionWork } from '../../../src/nodejs/network/connection-work.ts';

/** An event loop whose time passes only when the test says so. */
function handLoop() {
  const immediates: (() => void)[] = [];
  const time = { nowMs: 0 };
  const work = new ConnectionWork({
    now: () => time.nowMs,
    wallMs: () => 0,
    timer: () => assert.fail('no timer is needed'),
    soon: (callback) => void immediates.push(callback),
  });
  const pass = () => {
    for (const callback of immediates.splice(0)) callback();
  };
  /** Takes turns without a pause. @returns what `count` says in each */
  const keepBusy = (count: () => number) => {
    const counts: number[] = [];
    const turn = () => {
      counts.push(count());
      work.clock.soon(turn);
    };
    work.clock.soon(turn);
    return counts;
  };
  return { time, work, pass, keepBusy };
}

test('a busy node accepts many connections for each turn, and then takes a turn in each pass again', () => {
  const { time, work, pass, keepBusy } = handLoop();
  let accepted = 0;
  const turns = keepBusy(() => accepted);
  while (accepted < 123) {
    accepted++;
    time.nowMs += CONNECTIONS_MS_PER_TURN / 40;
    work.note();
    pass();
  }
  pass();
  pass();
  assert.deepEqual(turns, [41, 82, 123, 123, 123]);
});

test('handshakes that arrive together are spread over turns, and another port does not wait', () => {
  const { time, work, pass, keepBusy } = handLoop();
  let done = 0;
  const turns = keepBusy(() => done);
  const clients = work.pacer(1);
  for (let i = 0; i < 400; i++) {
    clients(() => {
      time.nowMs = ++done;
    });
  }
  let doneBeforeMember = 0;
  work.pacer(1)(() => {
    doneBeforeMember = done;
  });
  while (done < 400) pass();
  assert.equal(doneBeforeMember, 1);
  const perTurn = turns.map((count, i) => count - (turns[i - 1] ?? 0));
  assert.deepEqual([...new Set(perTurn)], [CONNECTIONS_MS_PER_TURN + 1]);
});

test('a pass with very many resets sends heartbeats', (t) => {
  const { time, work, pass } = handLoop();
  const heartbeat = t.mock.method(work, 'whileBusy');
  for (const endsPass of [true, false]) {
    work.note();
    time.nowMs += BUSY_HEARTBEAT_MS;
    if (endsPass) pass();
    work.note();
    assert.equal(heartbeat.mock.callCount(), endsPass ? 0 : 1);
  }
});
