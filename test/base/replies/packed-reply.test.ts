import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, byteString, concatBytes } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import {
  listOf,
  pack,
  readReply,
  unpack,
  widthOf,
} from '../../../src/base/replies/packed-reply.ts';
import * as replies from '../../../src/base/replies/reply.ts';
import { ITEM_MEASURE } from '../../../src/kv/earlier/reply-measure.ts';
import { RespWriter } from '../../../src/protocol/resp/reply-writer.ts';
import { slow } from '../../amount.ts';

type Reply = replies.Reply;

const KINDS = ['array', 'set', 'map', 'pairs', 'by-key'] as const;

function randomLeaf(random: Prng): Reply {
  const text = byteString(random.bytes(random.chance(0.01) ? 100_000 : random.below(60)));
  const leaves = [
    ...[replies.bulk(text), replies.simple(text), replies.error(text), replies.verbatim(text)],
    ...[replies.integer(random.u32() - 2 ** 31), replies.integer(-(2n ** 63n))],
    ...[replies.double(random.float()), replies.double(Number.NEGATIVE_INFINITY)],
    ...[replies.NULL, replies.NULL_ARRAY, replies.OK],
  ];
  return leaves[random.below(leaves.length)]!;
}

function randomList(random: Prng, depth: number): Reply {
  const kind = KINDS[random.below(KINDS.length)]!;
  const items = Array.from({ length: widthOf(kind) * random.below(9) }, () =>
    depth > 0 && random.chance(0.4) ? randomList(random, depth - 1) : randomLeaf(random),
  );
  return listOf(kind, items);
}

function opened(packed: Reply): Reply {
  const reply = unpack(packed);
  if ('items' in reply) return listOf(reply.kind, reply.items.map(opened));
  return 'entries' in reply ? listOf(reply.kind, reply.entries.flat().map(opened)) : reply;
}

function resp(reply: Reply, settings: Partial<RespWriter>): Uint8Array {
  const writer = Object.assign(new RespWriter(), settings);
  writer.write(reply);
  const parts: Uint8Array[] = [];
  while (writer.length > 0) parts.push(writer.take());
  return concatBytes(parts);
}

test('a packed reply has the same content, size and RESP as its objects', { skip: slow }, () => {
  const random = new Prng(1);
  for (let round = 0; round < 40; round++) {
    const reply = randomList(random, 3);
    const packed = pack(reply);
    assert.ok(packed.kind === 'packed');
    assert.deepEqual(opened(packed), reply);
    assert.deepEqual(readReply(new ByteReader(packed.bytes)), reply);
    assert.equal(ITEM_MEASURE.reply(packed), ITEM_MEASURE.reply(reply));
    const clients = [{ protocol: 2 }, { protocol: 3 }, { protocol: 3, keepsPairs: true }] as const;
    for (const client of clients) assert.deepEqual(resp(packed, client), resp(reply, client));
  }
});

test('a reply that is cut off anywhere is noticed', () => {
  const packed = pack(replies.map([[replies.bulk('name'), replies.array([replies.integer(7)])]]));
  assert.ok(packed.kind === 'packed');
  for (let length = 0; length < packed.bytes.length; length++) {
    const reader = new ByteReader(packed.bytes.subarray(0, length));
    readReply(reader);
    assert.equal(reader.ok, false, `${length} bytes`);
  }
});
