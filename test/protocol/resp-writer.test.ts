import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, bytesOf, concatBytes } from '../../src/base/bytes/bytes.ts';
import { formatDouble } from '../../src/base/numbers/double.ts';
import { INT64_MAX, INT64_MIN, parseInt64 } from '../../src/base/numbers/int64.ts';
import { pack, unpack } from '../../src/base/replies/packed-reply.ts';
import {
  array,
  blob,
  bulk,
  byKey,
  double,
  error,
  integer,
  map,
  NULL,
  OK,
  push,
  type Reply,
  set,
  simple,
  verbatim,
} from '../../src/base/replies/reply.ts';
import { RespReader, type RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { type ProtocolVersion, RespWriter } from '../../src/protocol/resp/reply-writer.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';
import { anyCuts, bytes, cutAt, pullAll } from './chunks.ts';

/** Everything written since the last call. */
function taken(writer: RespWriter): string {
  let text = '';
  while (writer.length > 0) text += byteString(writer.take());
  assert.equal(writer.take().length, 0);
  return text;
}

function written(...replies: Reply[]): string {
  const writer = new RespWriter();
  for (const reply of replies) writer.write(reply);
  return taken(writer);
}

test('each kind of reply is written in RESP2', () => {
  assert.equal(written(OK), '+OK\r\n');
  assert.equal(written(error('ERR syntax error')), '-ERR syntax error\r\n');
  assert.equal(written(integer(0)), ':0\r\n');
  assert.equal(written(integer(-42)), ':-42\r\n');
  assert.equal(written(integer(Number.MAX_SAFE_INTEGER)), ':9007199254740991\r\n');
  assert.equal(written(integer(INT64_MIN)), ':-9223372036854775808\r\n');
  assert.equal(written(bulk('')), '$0\r\n\r\n');
  assert.equal(written(bulk('a\r\n\xff')), '$4\r\na\r\n\xff\r\n');
  assert.equal(written(NULL), '$-1\r\n');
  assert.equal(written(array([])), '*0\r\n');
  assert.equal(
    written(array([integer(1), array([NULL]), bulk('x')])),
    '*3\r\n:1\r\n*1\r\n$-1\r\n$1\r\nx\r\n',
  );
});

test('RESP3 has its own types for null, maps, sets and verbatim text', () => {
  const both = (reply: Reply) =>
    ([2, 3] as const).map((protocol) => {
      const writer = new RespWriter();
      writer.protocol = protocol;
      writer.write(reply);
      return taken(writer);
    });
  assert.deepEqual(both(NULL), ['$-1\r\n', '_\r\n']);
  assert.deepEqual(both(map([])), ['*0\r\n', '%0\r\n']);
  assert.deepEqual(
    both(
      map([
        [bulk('a'), integer(1)],
        [integer(2), NULL],
      ]),
    ),
    ['*4\r\n$1\r\na\r\n:1\r\n:2\r\n$-1\r\n', '%2\r\n$1\r\na\r\n:1\r\n:2\r\n_\r\n'],
  );
  assert.deepEqual(both(set([simple('x')])), ['*1\r\n+x\r\n', '~1\r\n+x\r\n']);
  assert.deepEqual(both(verbatim('a\nb')), ['$3\r\na\nb\r\n', '=7\r\ntxt:a\nb\r\n']);
  assert.deepEqual(both(array([NULL])), ['*1\r\n$-1\r\n', '*1\r\n_\r\n']);
  assert.deepEqual(both(bulk('x')), ['$1\r\nx\r\n', '$1\r\nx\r\n']);
});

test('numbers of every length are written', () => {
  for (let value = 1; value < Number.MAX_SAFE_INTEGER; value *= 10) {
    for (const near of [value - 1, value, value + 1]) {
      assert.equal(written(integer(near)), `:${near}\r\n`);
      assert.equal(written(integer(-near)), `:${near === 0 ? 0 : -near}\r\n`);
    }
  }
});

test('a long blob follows the replies written before it', () => {
  const writer = new RespWriter();
  writer.write(integer(1));
  writer.write(blob(new Uint8Array(70_000).fill(0x61)));
  writer.write(OK);
  assert.equal(taken(writer), `:1\r\n$70000\r\n${'a'.repeat(70_000)}\r\n+OK\r\n`);
});

test('a line end within a line can’t forge a reply', () => {
  assert.equal(written(error('ERR a\r\n+OK')), '-ERR a  +OK\r\n');
  assert.equal(written(simple('a\nb')), '+a b\r\n');
});

const int64 = fc
  .oneof(fc.bigInt({ min: INT64_MIN, max: INT64_MAX }), fc.bigInt({ min: -999n, max: 999n }))
  .map((value) => integer(parseInt64(String(value))!));
const byteText = fc.uint8Array({ maxLength: 600 }).map((bytes) => bulk(byteString(bytes)));
const line = fc.string({ unit: fc.constantFrom('a', ' ', '-', '$') });
const leaf = fc.oneof(
  int64,
  byteText,
  fc.uint8Array({ maxLength: 600 }).map(blob),
  byteText.map((reply) => verbatim((reply as { bytes: string }).bytes)),
  line.map(simple),
  line.map(error),
  fc.double({ noNaN: true }).map(double),
  fc.constant(NULL),
);
const some = fc.array(fc.oneof(leaf, fc.array(leaf, { maxLength: 3 }).map(array)), {
  maxLength: 4,
});
const anyReply: fc.Arbitrary<Reply> = fc.oneof(
  leaf,
  some.map(array),
  some.map(set),
  some.map((items) => push([items])),
  fc.array(fc.tuple(leaf, leaf), { maxLength: 3 }).map(map),
  fc.array(fc.tuple(leaf, leaf), { maxLength: 3 }).map(byKey),
);

/** The reply as the reader returns it. */
function asRead(reply: Reply, protocol: ProtocolVersion): RespValue {
  const each = (items: readonly Reply[]) => items.map((item) => asRead(item, protocol));
  switch (reply.kind) {
    case 'bulk':
      return { kind: 'bulk', bytes: bytes(reply.bytes) };
    case 'double':
      return protocol === 2 ? { kind: 'bulk', bytes: bytes(formatDouble(reply.value)) } : reply;
    case 'blob':
      return { kind: 'bulk', bytes: reply.bytes };
    case 'verbatim':
      if (protocol === 2) return { kind: 'bulk', bytes: bytes(reply.bytes) };
      return { kind: 'verbatim', format: 'txt', bytes: bytes(reply.bytes) };
    case 'array':
      return { kind: 'array', items: each(reply.items) };
    case 'set':
      return { kind: protocol === 2 ? 'array' : 'set', items: each(reply.items) };
    case 'map':
      if (protocol === 2) return { kind: 'array', items: each(reply.entries.flat()) };
      return {
        kind: 'map',
        entries: reply.entries.map(([key, value]) => [
          asRead(key, protocol),
          asRead(value, protocol),
        ]),
      };
    case 'pairs':
      if (protocol === 2) return { kind: 'array', items: each(reply.entries.flat()) };
      return { kind: 'array', items: reply.entries.map((pair) => asRead(array(pair), protocol)) };
    case 'by-key':
      if (protocol === 2) return asRead(array(reply.entries.map(array)), protocol);
      return asRead(map(reply.entries), protocol);
    case 'packed':
      return asRead(unpack(reply), protocol);
    case 'null-array':
      return { kind: 'null' };
    case 'push':
      return { kind: protocol === 2 ? 'array' : 'push', items: each(reply.messages.flat()) };
    default:
      return reply;
  }
}

const byKind = (key: string, value: unknown) => (typeof value === 'bigint' ? key : value);

test('a long packed reply is written like its objects, whatever it mixes', { skip: slow }, () => {
  const text = (length: number) =>
    bulk(Array.from({ length }, (_, i) => String.fromCharCode((i * 7 + length) % 256)).join(''));
  const items = Array.from({ length: 3000 }, (_, i): Reply => {
    const one = text(i % 997 === 0 ? 20_000 : i % 211);
    if (i % 13 === 0) return array([one, array([]), array([integer(i), one, NULL]), set([one])]);
    return i % 101 === 0 ? byKey([[one, array([one, double(i / 8)])]]) : one;
  });
  for (const protocol of [2, 3] as const) {
    const [objects, packed] = [array(items), pack(array(items))].map((reply) => {
      const writer = new RespWriter();
      writer.protocol = protocol;
      for (const each of [OK, reply, OK]) writer.write(each);
      return taken(writer);
    });
    assert.ok(packed === objects, `RESP${protocol}`);
  }
});

test('integers keep their digits around each power of ten', () => {
  const powers = Array.from({ length: 16 }, (_, i) => 10 ** i);
  for (const value of [...powers.flatMap((n) => [n - 1, n, n + 1, 9 * n - 1]), 2 ** 53 - 1])
    assert.equal(written(integer(value)), `:${value}\r\n`);
});

test('written replies are read back unchanged, for any chunk sizes', { skip: slow }, async () => {
  const turns = fc.array(fc.array(anyReply, { maxLength: 6 }), { maxLength: 6 });
  await fc.assert(
    fc.property(turns, anyCuts, fc.constantFrom(2, 3), (turns, cuts, protocol) => {
      const writer = new RespWriter();
      writer.protocol = protocol;
      const parts: Uint8Array[] = [];
      for (const replies of turns) {
        for (const reply of replies) writer.write(reply);
        const isPlain = !JSON.stringify(replies, byKind).includes('blob');
        const before = parts.length;
        while (writer.length > 0) {
          const { length } = writer;
          const part = writer.take();
          assert.equal(writer.length, length - part.length);
          parts.push(part);
        }
        assert.ok(!isPlain || parts.length - before <= 1, 'a turn leaves in one piece');
      }
      // The chunks are joined only now, because chunks taken earlier must not change.
      const { values, error } = pullAll(new RespReader(), cutAt(concatBytes(parts), cuts));
      assert.equal(error, null);
      assert.deepEqual(
        values,
        turns.flat().map((reply) => asRead(reply, protocol)),
      );
    }),
    { numRuns: 500 },
  );
});

test("the buffer of a long reply isn't kept", () => {
  const writer = new RespWriter();
  writer.write(bulk('x'.repeat(1024 * 1024)));
  writer.write(bulk('y'.repeat(1024)));
  assert.equal(writer.take().length, 1024 * 1024 + 12 + 1024 + 9);
  assert.equal(writer.take().length, 0);
  writer.write(OK);
  assert.ok(writer.take().buffer.byteLength <= 16 * 1024);
});

test('short replies of several turns share a block', () => {
  const writer = new RespWriter();
  const buffers = new Set<ArrayBufferLike>();
  for (let i = 0; i < 100; i++) {
    writer.write(OK);
    buffers.add(writer.take().buffer);
  }
  assert.equal(buffers.size, 1);
});

test('the details of an error go only to a client that wants them, beside the same text', () => {
  const writer = new RespWriter();
  const refused = error('CLUSTERDOWN no leader', { reached: 1, node: 'é' });
  writer.write(refused);
  assert.equal(taken(writer), '-CLUSTERDOWN no leader\r\n');
  for (const cuts of [[], [5], [12, 30]]) {
    const again = new RespWriter();
    again.hasDetails = true;
    for (const reply of [refused, error('ERR none'), array([refused, OK])]) again.write(reply);
    const bytes = bytesOf(taken(again));
    const { values } = pullAll(new RespReader(), cutAt(bytes, cuts));
    assert.deepEqual(values, [refused, error('ERR none'), { kind: 'array', items: [refused, OK] }]);
  }
});
