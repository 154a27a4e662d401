import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Publication } from '../../../src/kv/changes/publications.ts';
import { RecentMessages } from '../../../src/service/messages/recent-messages.ts';
import { pick } from '../../../src/sim/pick.ts';
import { seeds } from '../../seeds.ts';

const KIB = 1024;
/** The oldest and the newest chunk, and less than a head in each other one. */
const SLACK_BYTES = 2 * 64 * KIB + 16 * 10;

test('RecentMessages has exactly the messages after its `since` position, and stays within its limit', () => {
  const random = new Prng(1);
  let bytesMax = 0;
  const recent = new RecentMessages(() => bytesMax);
  const all: [number, Publication[]][] = [];
  for (let index = 1; index < 600; index += 1 + random.below(3)) {
    bytesMax = (random.chance(0.05) ? 70 : 300) * KIB;
    const messages = Array.from({ length: 1 + random.below(3) }, () => ({
      isSharded: random.chance(0.5),
      channel: `\xff${index}`.repeat(random.below(2)),
      text: '\0\xe9'.repeat(random.below(random.chance(0.1) ? 40 * KIB : KIB)),
    }));
    all.push([index, messages]);
    recent.add(index, 10 * index, messages);
    recent.shrinkTo(bytesMax);
    const { clockMs, index: since } = recent.since;
    const from = since + random.below(index - since + 1);
    assert.ok(recent.bytes <= bytesMax + SLACK_BYTES);
    assert.equal(clockMs, 10 * since);
    assert.deepEqual(
      [...recent.after(from)],
      all.filter(([entry]) => entry > from),
    );
  }
  assert.ok(recent.since.index > 300, 'old messages were forgotten');
});

const lengthOf = (messages: readonly Publication[]) =>
  messages.reduce((sum, { channel, text }) => sum + 16 + channel.length + text.length, 0);

for (const seed of seeds(3)) {
  test(`RecentMessages keeps all entries that fit into its limit, for random sizes (seed ${seed})`, () => {
    const random = new Prng(seed);
    const bytesMax = (64 + random.below(512)) * KIB;
    const recent = new RecentMessages(() => bytesMax);
    const sizes = Array.from({ length: 4 }, () => random.below(2 ** (1 + random.below(19))));
    const lengths: number[] = [];
    for (let index = 1; index <= 300; index++) {
      const messages = Array.from({ length: 1 + random.below(2) }, () => ({
        isSharded: false,
        channel: 'c'.repeat(random.below(3)),
        text: '.'.repeat(pick(random, [10, 66_000, ...sizes])),
      }));
      lengths.push(lengthOf(messages));
      recent.add(index, 0, messages);
      const fromLastForgotten = lengths.slice(recent.since.index - 1).reduce((a, b) => a + b);
      assert.ok(recent.since.index === 0 || fromLastForgotten > bytesMax, `entry ${index}`);
      assert.ok(recent.bytes <= bytesMax + SLACK_BYTES);
    }
    assert.ok(recent.since.index > 0, 'old messages were forgotten');
  });
}

for (const sizes of [[50], [17_000], [1_000_000], [66_000, 10]]) {
  test(`a node remembers 16 MiB of messages of ${sizes.join(' and ')} bytes`, () => {
    const recent = new RecentMessages(() => defaultLimits.recentMessagesBytesMax);
    const entries = sizes.map((size) => [
      { isSharded: false, channel: 'c', text: '.'.repeat(size) },
    ]);
    for (let index = 1, left = 16 * KIB * KIB; ; index++) {
      const messages = entries[index % entries.length]!;
      left -= lengthOf(messages);
      if (left < 0) break;
      recent.add(index, 0, messages);
    }
    assert.equal(recent.since.index, 0);
  });
}
