import assert from 'node:assert/strict';
import { it } from 'node:test';
import { listOf, pack } from '../../../src/base/replies/packed-reply.ts';
import {
  boolean,
  bulk,
  double,
  error,
  integer,
  NULL,
  NULL_ARRAY,
  type Reply,
  simple,
  verbatim,
} from '../../../src/base/replies/reply.ts';
import { isLongerThan, replyBytes } from '../../../src/kv/commands/reply-size.ts';
import { Work } from '../../../src/kv/work.ts';
import { RespWriter } from '../../../src/protocol/resp/reply-writer.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';

/** The length of a reply in the version of RESP that needs more bytes for it. */
function writtenBytes(reply: Reply): number {
  const lengths = ([2, 3] as const).map((protocol) => {
    const writer = new RespWriter();
    writer.protocol = protocol;
    writer.write(reply);
    return writer.length;
  });
  return Math.max(...lengths);
}

const { reply: replies } = fc.letrec<{ reply: Reply }>((tie) => ({
  reply: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(NULL, NULL_ARRAY, boolean(true)),
    fc
      .tuple(fc.constantFrom(bulk, simple, error, verbatim), fc.string())
      .map(([of, text]) => of(text)),
    fc.oneof(fc.integer(), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)).map(integer),
    fc
      .oneof(
        fc.double(),
        fc.integer().map((n) => n / 1000),
      )
      .map(double),
    fc
      .tuple(
        fc.constantFrom('array', 'set', 'map', 'pairs', 'by-key'),
        fc.array(fc.tuple(tie('reply'), tie('reply')), { maxLength: 6 }),
      )
      .map(([kind, pairs]) => listOf(kind, pairs.flat())),
  ),
}));

it('no kind of reply is longer than its computed size, packed or not', { skip: slow }, async () => {
  const work = new Work();
  const property = fc.property(replies, (reply) => {
    const bytes = replyBytes(reply, work);
    assert.ok(bytes >= writtenBytes(reply));
    assert.equal(replyBytes(pack(reply), work), bytes);
    assert.ok(isLongerThan(pack(reply), bytes - 1, work));
    assert.ok(!isLongerThan(pack(reply), bytes, work));
  });
  await fc.assert(property, { numRuns: 1000 });
});
