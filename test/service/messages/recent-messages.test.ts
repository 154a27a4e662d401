import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Publication } from '../../../src/kv/changes/publications.ts';
import { RecentMessages } from '../../../src/service/messages/recent-messages.ts';

const KIB = 1024;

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
    assert.ok(recent.bytes <= bytesMax);
    assert.equal(clockMs, 10 * since);
    assert.deepEqual(
      [...recent.after(from)],
      all.filter(([entry]) => entry > from),
    );
  }
  assert.ok(recent.since.index > 300, 'old messages were forgotten');
});

for (const bytes of [50, 1000, 16_000, 17_000, 40_000, 1_000_000]) {
  test(`a node remembers 10 MB of messages of ${bytes} bytes, channel included`, () => {
    const recent = new RecentMessages(() => defaultLimits.recentMessagesBytesMax);
    const messages = [{ isSharded: false, channel: 'news', text: '.'.repeat(bytes - 4) }];
    for (let index = 1; index * bytes <= 10_000_000; index++) recent.add(index, 0, messages);
    assert.equal(recent.since.index, 0);
  });
}
