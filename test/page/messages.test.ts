import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { SubscriberEvent, TrafficReply } from '../../src/page/live-cluster.ts';
import { Messages } from '../../src/page/state/messages.ts';

const reply = (outcome: TrafficReply['outcome']): TrafficReply => ({
  outcome,
  text: outcome === 'ok' ? '' : 'NOPERM',
  strings: [],
});

/** A subscriber whose connection the test plays. */
class Rig {
  tell: (event: SubscriberEvent) => void = () => {};
  close: () => void = () => {};
  readonly messages = new Messages({
    sleep: () => turn(),
    alone: (task) => task(),
    subscribe: (_, onEvent, signal) =>
      new Promise((resolve) => {
        this.tell = onEvent;
        this.close = resolve;
        signal.addEventListener('abort', () => resolve());
      }),
  });
  readonly listening = this.messages.listen('news');

  publish(...numbers: readonly number[]): void {
    for (const n of numbers) this.messages.sent(n, reply('ok'));
  }

  deliver(...numbers: readonly number[]): void {
    for (const n of numbers) this.tell({ message: String(n) });
  }

  get counts(): readonly number[] {
    const { missed, published, received, repeated } = this.messages;
    return [published.length, received, missed, repeated];
  }
}

describe('the messages of the live page', () => {
  it('are published only after the first subscription is confirmed', () => {
    const { messages, tell } = new Rig();
    tell({ reply: reply('unavailable') });
    assert.equal(messages.mayPublish, false);
    tell({ reply: reply('ok') });
    assert.equal(messages.mayPublish, true);
  });

  it('count as missed if they were published while the subscriber reconnected', async () => {
    const rig = new Rig();
    rig.tell({ reply: reply('ok') });
    rig.publish(1, 2, 3);
    rig.deliver(1);
    const first = rig.close;
    first();
    while (rig.close === first) await turn();
    assert.deepEqual([rig.counts, rig.messages.mayPublish], [[3, 1, 0, 0], true]);
    rig.tell({ reply: reply('ok') });
    rig.publish(4);
    rig.deliver(4);
    assert.deepEqual([rig.counts, rig.messages.reconnects], [[4, 2, 2, 0], 1]);
  });

  it('count as repeated if they arrive twice', () => {
    const rig = new Rig();
    rig.publish(1, 2);
    rig.deliver(1, 2, 1, 2);
    assert.deepEqual(rig.counts, [2, 2, 0, 2]);
  });

  it('are not expected unless their PUBLISH was acknowledged', () => {
    const rig = new Rig();
    rig.messages.sent(1, reply('unknown'));
    rig.messages.sent(2, reply('unavailable'));
    rig.publish(3);
    rig.deliver(3);
    assert.deepEqual(rig.counts, [1, 1, 0, 0]);
  });

  it('get some time at the end of a run, and then count as missed', async () => {
    const rig = new Rig();
    rig.publish(1, 2);
    const finished = rig.messages.finish();
    await turn();
    rig.deliver(1);
    await Promise.all([finished, rig.listening]);
    assert.deepEqual(rig.counts, [2, 1, 1, 0]);
  });

  it('stop with a reason if the user may not subscribe', async () => {
    const { close, listening, messages, tell } = new Rig();
    tell({ reply: reply('error') });
    close();
    await listening;
    assert.deepEqual([messages.problem, messages.mayPublish], ['NOPERM', false]);
  });
});
