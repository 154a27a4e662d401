import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { integer } from '../../../src/base/replies/reply.ts';
import { type PendingReply, ReplyQueue } from '../../../src/service/connections/reply-queue.ts';

const limits = {
  ...defaultLimits,
  clientPipelineMax: 20,
  clientPipelineBytesMax: 1000,
  clientPauseOutputBytes: 300,
};

const place = (bytes = 1): PendingReply => ({ reply: null, bytes });

/** How many commands it takes until it is full. */
function fill(queue: ReplyQueue): number {
  while (!queue.isFull) queue.push(place());
  return queue.length;
}

function drain(queue: ReplyQueue, places: readonly PendingReply[]): void {
  for (const one of places) one.reply = integer(0);
  while (queue.takeReply() !== null);
}

describe('the reply queue of a connection', () => {
  it('returns the replies in the order of the commands', () => {
    const queue = new ReplyQueue(limits);
    const [a, b, c] = [place(), place(), place()];
    for (const one of [a, b, c]) queue.push(one);
    b.reply = integer(2);
    assert.equal(queue.isNext(b), false);
    assert.equal(queue.takeReply(), null);
    a.reply = integer(1);
    assert.equal(queue.isNext(a), true);
    assert.deepEqual(queue.takeReply(), integer(1));
    assert.deepEqual(queue.takeReply(), integer(2));
    assert.equal(queue.takeReply(), null);
    assert.equal(queue.length, 1);
    assert.equal(queue.isNext(c), true);
  });

  it('allows few commands at first, and more once the client reads its replies', () => {
    const widened = (times: number) => {
      const queue = new ReplyQueue(limits);
      for (let i = 0; i < times; i++) queue.widen();
      return fill(queue);
    };
    assert.deepEqual([0, 1, 2, 3].map(widened), [8, 16, 20, 20]);
  });

  it('is full while its commands use too much memory', () => {
    const queue = new ReplyQueue(limits);
    const places = [place(600), place(400)];
    queue.push(places[0]!);
    assert.equal(queue.isFull, false);
    queue.push(places[1]!);
    assert.equal(queue.isFull, true);
    drain(queue, places);
    assert.equal(queue.isFull, false);
  });

  it('expects replies as long as recent ones', () => {
    const queue = new ReplyQueue(limits);
    queue.wrote(200);
    queue.push(place());
    assert.equal(queue.isFull, false);
    queue.push(place());
    assert.equal(queue.isFull, true);
    for (let i = 0; i < 10; i++) queue.wrote(1);
    assert.equal(queue.isFull, false);
  });
});
