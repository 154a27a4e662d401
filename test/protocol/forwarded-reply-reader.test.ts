import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf, concatBytes } from '../../src/base/bytes/bytes.ts';
import { Prng } from '../../src/base/prng.ts';
import { listOf, widthOf } from '../../src/base/replies/packed-reply.ts';
import * as reply from '../../src/base/replies/reply.ts';
import { RESULT_MARK } from '../../src/protocol/cluster-error.ts';
import { ForwardedReplyReader } from '../../src/protocol/resp/forwarded-reply-reader.ts';
import { RespWriter } from '../../src/protocol/resp/reply-writer.ts';
import { slow } from '../amount.ts';

const LEAVES: readonly reply.Reply[] = [
  reply.OK,
  reply.NULL,
  reply.NULL_ARRAY,
  reply.simple('\xff\x00\xc3'),
  reply.error('E \xe6\x97\xa5 \x80'),
  reply.error(''),
  reply.integer(-5),
  reply.integer(2n ** 62n),
  reply.double(0.1),
  reply.double(Number.NEGATIVE_INFINITY),
  reply.bulk(''),
  reply.bulk('a\r\n\xff'),
  reply.verbatim('text'),
];
const LISTS = ['array', 'set', 'map', 'pairs', 'by-key'] as const;

function anyReply(random: Prng, depth: number): reply.Reply {
  if (depth === 0 || random.chance(0.3)) return LEAVES[random.below(LEAVES.length)]!;
  const kind = LISTS[random.below(LISTS.length)]!;
  // No pairs are written as an empty array, for every client.
  const length = (random.below(3) + (kind === 'pairs' ? 1 : 0)) * widthOf(kind);
  return listOf(
    kind,
    Array.from({ length }, () =>
      kind === 'set' ? reply.bulk('member') : anyReply(random, depth - 1),
    ),
  );
}

function written(replies: readonly reply.Reply[]): Uint8Array {
  const writer = new RespWriter();
  writer.protocol = 3;
  writer.keepsPairs = true;
  for (const one of replies) {
    if (one.kind === 'error' && one.isResult) writer.writeEncoded(RESULT_MARK);
    writer.write(one);
  }
  const parts = [];
  while (writer.length > 0) parts.push(writer.take());
  return concatBytes(parts);
}

describe("the reader of a leader's replies", () => {
  test('returns what the leader has written, wherever the chunks end', { skip: slow }, () => {
    const random = new Prng(1);
    const replies = Array.from({ length: 500 }, () => {
      const one = anyReply(random, 4);
      return random.chance(0.5) ? reply.asResult(one) : one;
    });
    const bytes = written(replies);
    const reader = new ForwardedReplyReader();
    const read = [];
    for (let at = 0; at < bytes.length;) {
      const chunk = bytes.slice(at, at + 1 + random.below(12));
      at += chunk.length;
      reader.feed(chunk);
      for (let next = reader.next(); next !== 'more'; next = reader.next()) {
        assert.ok('kind' in next);
        read.push(next);
      }
      reader.keep();
      chunk.fill(0);
    }
    assert.deepEqual(read, replies);
  });

  test('makes no object for each element of a long reply', { skip: slow }, () => {
    const bytes = written([reply.array(new Array(100_000).fill(reply.bulk('x')))]);
    const reader = new ForwardedReplyReader();
    reader.feed(bytes);
    const read = reader.next() as reply.Reply;
    assert.equal(read.kind, 'packed');
    assert.deepEqual(written([read]), bytes);
  });

  test('refuses what no node sends', () => {
    const texts = [
      '#x',
      ':x',
      '>1',
      '%-1',
      '$1\r\nab',
      '=1\r\na',
      '~1\r\n*3',
      '~2\r\n*2\r\n_\r\n_\r\n:1',
    ];
    for (const text of [...texts, '|1\r\n$7\r\ndetails\r\n$2\r\n{}']) {
      const reader = new ForwardedReplyReader();
      reader.feed(bytesOf(`${text}\r\n`));
      assert.ok('protocolError' in Object(reader.next()), text);
    }
  });
});
