import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, concatBytes } from '../../src/base/bytes/bytes.ts';
import { checkLimits, defaultLimits } from '../../src/base/limits.ts';
import { type Request, RespParser, requestLimits } from '../../src/protocol/resp/request-parser.ts';
import type { Excess } from '../../src/protocol/resp/request-skipper.ts';
import { splitInline } from '../../src/protocol/resp/typed-line.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';
import { anyCuts, byteByByte, bytes, cutAt, pullAll, request } from './chunks.ts';

const limits = {
  argumentsMax: 1000,
  guardWordsMax: 0,
  bulkBytesMax: 5000,
  requestBytesMax: 20_000,
  inlineBytesMax: 100,
};

const texts = (request: Request) => request.args.map((arg) => byteString(arg));

/**
 * Requests as lists of byte strings, then the error. A typed request starts with "inline:", and an
 * oversized one is its name with the limit that it exceeds.
 */
function parse(chunks: readonly Uint8Array[]): { requests: string[][]; error: string | null } {
  const { values, error } = pullAll(new RespParser(limits), chunks);
  const requests = values.map((value) => {
    if ('excess' in value) return ['oversized:', byteString(value.name), sizes(value.excess)];
    return [...(value.inline ? ['inline:'] : []), ...texts(value)];
  });
  return { requests, error };
}

/** The values of the fields, such as "argument 1 6000". */
const sizes = (excess: Excess): string => Object.values(excess).join(' ');

/**
 * Parses the stream in one piece, byte by byte, and cut in two at every position. The results must
 * be equal.
 */
function parseEveryWay(stream: string): ReturnType<typeof parse> {
  const whole = bytes(stream);
  const result = parse([whole]);
  assert.deepEqual(parse(byteByByte(whole)), result);
  for (let at = 0; at <= whole.length; at++) {
    assert.deepEqual(parse([whole.slice(0, at), whole.slice(at)]), result);
  }
  return result;
}

test('a stream can mix arrays and typed lines', () => {
  const stream = '*1\r\n$4\r\nPING\r\nSET a "b c"\r\n*2\r\n$3\r\nGET\r\n$0\r\n\r\nGET k\n';
  assert.deepEqual(parseEveryWay(stream), {
    requests: [['PING'], ['inline:', 'SET', 'a', 'b c'], ['GET', ''], ['inline:', 'GET', 'k']],
    error: null,
  });
});

test('empty requests are ignored: *0, *-1, empty lines', () => {
  const stream = '*0\r\n*-1\r\n*-17\r\n\r\n\n   \r\n*1\r\n$4\r\nPING\r\n';
  assert.deepEqual(parseEveryWay(stream), { requests: [['PING']], error: null });
});

test('many empty requests use no memory, and end the turn after some', { skip: slow }, () => {
  for (const empty of ['*0\r\n', '\r\n', '\n', '*-1\r\n', '   \r\n', '*-2147483648\r\n']) {
    const parser = new RespParser(requestLimits(defaultLimits));
    const chunk = bytes(empty.repeat(Math.floor(65_536 / empty.length)));
    for (let i = 0; i < 20; i++) {
      parser.feed(chunk);
      let calls = 1;
      for (; parser.next() === 'again'; calls++);
      const empties = chunk.length / empty.length;
      assert.ok(calls >= empties / 16 && calls <= empties / 16 + 2, `${calls} calls`);
      assert.equal(parser.next(), 'more');
    }
    assert.equal(parser.heldBytes, 0);
  }
});

test('HTTP ends the stream at once, as in Redis, after the requests before it', () => {
  for (const stream of [
    'POST / HTTP/1.1\r\nHost: x\r\n\r\nSET k evil\r\n',
    'pOsT\r\n',
    '"HOST:" x\r\n',
    '*1\r\n$4\r\nPOST\r\n',
    '*2\r\n$5\r\nhost:\r\n$1\r\nx\r\n',
  ]) {
    assert.deepEqual(parseEveryWay(stream), { requests: [], error: '' }, stream);
  }
  const tricked = 'GET / HTTP/1.1\r\nHost: localhost\r\nPING\r\n';
  assert.deepEqual(parseEveryWay(tricked), {
    requests: [['inline:', 'GET', '/', 'HTTP/1.1']],
    error: '',
  });
  const others = 'HOST\r\nPOST: x\r\nhost;\r\nECHO POST\r\n';
  assert.equal(parseEveryWay(others).requests.length, 4);
});

test('a typed line can be as long as the limit, with LF or CR LF', () => {
  const longest = 'x'.repeat(limits.inlineBytesMax);
  for (const end of ['\n', '\r\n']) {
    const fits = parseEveryWay(longest + end);
    assert.deepEqual(fits, { requests: [['inline:', longest]], error: null });
    assert.deepEqual(parseEveryWay(`${longest}x${end}PING${end}`), {
      requests: [
        ['oversized:', `${longest}`, 'line'],
        ['inline:', 'PING'],
      ],
      error: null,
    });
  }
});

test('arguments can contain line ends, type bytes and NUL', () => {
  const arg = '\r\n*1\r\n$4\r\n\0\xff';
  assert.deepEqual(parseEveryWay(`*2\r\n$1\r\n\n\r\n$${arg.length}\r\n${arg}\r\n`).requests, [
    ['\n', arg],
  ]);
});

const refused: readonly (readonly [stream: string, error: string])[] = [
  ['*abc\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*-\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*-0\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*00\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*01\r\n$4\r\nPING\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*+1\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['* 1\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*1 \r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*1e1\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*0x1\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*1\n$4\nPING\n', 'ERR Protocol error: invalid multibulk length'],
  ['*1\rX$4\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*2147483648\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*99999999999\r\n', 'ERR Protocol error: invalid multibulk length'],
  ['*1\r\nPING\r\n', "ERR Protocol error: expected '$', got 'P'"],
  ['*1\r\n*1\r\n', "ERR Protocol error: expected '$', got '*'"],
  ['*1\r\n\r\n', "ERR Protocol error: expected '$', got ' '"],
  ['*1\r\n$-1\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$-0\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$+5\r\nhello\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$ 5\r\nhello\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$05\r\nhello\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$1e3\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$0x10\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$536870913\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$4\nPING\r\n', 'ERR Protocol error: invalid bulk length'],
  ['*1\r\n$4\r\nPINGXX', 'ERR Protocol error: expected CR LF after a bulk string'],
  ['*1\r\n$4\r\nPING\n\n', 'ERR Protocol error: expected CR LF after a bulk string'],
  ['GET "a\r\n', 'ERR Protocol error: unbalanced quotes in request'],
  ['GET "a"b\r\n', 'ERR Protocol error: unbalanced quotes in request'],
];

test('protocol errors are those of Redis for any chunk sizes, after the requests before them', () => {
  for (const [stream, error] of refused) {
    assert.deepEqual(parseEveryWay(stream), { requests: [], error }, JSON.stringify(stream));
    const after = parseEveryWay(`PING\r\n${stream}*1\r\n$4\r\nPING\r\n`);
    assert.deepEqual(after, { requests: [['inline:', 'PING']], error });
  }
});

test('nothing is read after a protocol error', () => {
  const parser = new RespParser(limits);
  parser.feed(bytes('*x\r\n'));
  const failed = parser.next();
  parser.feed(request('PING'));
  assert.equal(parser.next(), failed);
  assert.equal(parser.unread, 0);
});

test('an oversized request is skipped, and later ones are read', { skip: slow }, () => {
  const long = 'v'.repeat(5001);
  const most = 'v'.repeat(4990);
  const many = Array.from({ length: 1000 }, () => 'x');
  const cases: readonly (readonly [args: readonly string[], name: string, excess: string])[] = [
    [['SET', 'k', long], 'SET', 'argument 2 5001'],
    [['SET', long, 'v'], 'SET', 'argument 1 5001'],
    [['SET', long, long, long], 'SET', 'argument 1 5001'],
    [['SET', 'k', `${long}\r\n*1\r\n$4\r\nPING\r\n`], 'SET', 'argument 2 5017'],
    [[long, 'k'], '', 'argument 0 5001'],
    [['MSET', ...many], 'MSET', 'arguments 1001'],
    [['MSET', ...many, long], 'MSET', 'arguments 1002'],
    [['x'.repeat(200), ...many], '', 'arguments 1001'],
    [['MSET', most, most, most, most, 'k', 'v'], 'MSET', 'request 19966'],
  ];
  for (const [args, name, excess] of cases) {
    const stream = concatBytes([request('ONE'), request(...args), request('TWO')]);
    const expected = { requests: [['ONE'], ['oversized:', name, excess], ['TWO']], error: null };
    assert.deepEqual(parse([stream]), expected, excess);
    assert.deepEqual(parse(byteByByte(stream)), expected, excess);
    for (const at of [9, 20, 30, 5020, 5030, 9000]) {
      assert.deepEqual(parse(cutAt(stream, [at])), expected, `${excess}, cut at ${at}`);
    }
  }
});

test('skipped requests are checked as strictly as others', () => {
  const long = `*3\r\n$3\r\nSET\r\n$5001\r\n${'x'.repeat(5001)}`;
  const cases: readonly (readonly [stream: string, error: string])[] = [
    [`${long}xx$1\r\nv\r\n`, 'ERR Protocol error: expected CR LF after a bulk string'],
    [`${long}\r\n$-1\r\n`, 'ERR Protocol error: invalid bulk length'],
    [`${long}\r\n$536870913\r\n`, 'ERR Protocol error: invalid bulk length'],
    [`${long}\r\n*1\r\n`, "ERR Protocol error: expected '$', got '*'"],
    [`*1001\r\n$4\r\nPOST\r\n${'$1\r\nx\r\n'.repeat(1000)}`, ''],
  ];
  for (const [stream, error] of cases) {
    for (const chunks of [[bytes(stream)], byteByByte(bytes(stream))]) {
      assert.deepEqual(parse(chunks), { requests: [], error });
    }
  }
});

test('unbalanced quotes end the stream in skipped lines too', { skip: slow }, async () => {
  const { inlineBytesMax } = limits;
  const piece = fc.constantFrom('"', "'", '\\', ' ', 'a', '\\"', "\\'", '" ', "' ");
  const lines = fc.array(piece, { minLength: 5, maxLength: 30 }).map((pieces) => pieces.join(''));
  await fc.assert(
    fc.property(lines, anyCuts, (line, cuts) => {
      const long = bytes(`${'x'.repeat(inlineBytesMax)} ${line}\r\nPING\r\n`);
      const isBalanced = splitInline(bytes(line)) !== null;
      const { requests, error } = parse(cutAt(long, cuts));
      assert.deepEqual(requests.slice(1), isBalanced ? [['inline:', 'PING']] : []);
      assert.equal(error, isBalanced ? null : 'ERR Protocol error: unbalanced quotes in request');
    }),
    { numRuns: 2000 },
  );
});

test('skipping uses no memory, and takes several turns for many arguments', () => {
  const parser = new RespParser(requestLimits({ ...defaultLimits, argumentsMax: 65_536 }));
  const chunk = new Uint8Array(65_536).fill(0x78);
  parser.feed(bytes(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${400 * chunk.length}\r\n`));
  for (let i = 0; i < 400; i++) {
    assert.equal(parser.next(), 'more');
    assert.equal(parser.heldBytes, 0);
    parser.feed(chunk);
  }
  parser.feed(bytes('\r\n'));
  assert.ok('excess' in (parser.next() as object));

  parser.feed(bytes('*100001\r\n$4\r\nMSET\r\n'));
  let turns = 0;
  for (let i = 0; i < 100; i++) {
    parser.feed(bytes('$1\r\nx\r\n'.repeat(1000)));
    let next = parser.next();
    for (; next === 'again'; next = parser.next()) turns++;
    assert.equal(next === 'more', i < 99);
    assert.ok(parser.heldBytes < 65_536);
  }
  assert.ok(turns >= 100_000 / 16 - 100, `${turns} turns`);
});

test('lines, arguments and requests can be as long as their limits', () => {
  const line = `${'k'.repeat(99)}\r\n`;
  assert.deepEqual(parse([bytes(line)]).requests, [['inline:', 'k'.repeat(99)]]);
  const value = 'v'.repeat(5000);
  assert.deepEqual(parse([request(value)]).requests, [[value]]);
  const many = Array.from({ length: 1000 }, (_, i) => String(i));
  assert.deepEqual(parse(cutAt(request(...many), [1, 777, 3000])).requests, [many]);
});

const anyArgs = fc.array(fc.uint8Array({ maxLength: 300 }), { minLength: 1, maxLength: 6 });

test('any requests are read back unchanged, for any chunk sizes', async () => {
  await fc.assert(
    fc.property(fc.array(anyArgs, { maxLength: 8 }), anyCuts, (requests, cuts) => {
      const stream = concatBytes(requests.map((args) => request(...args)));
      const { requests: parsed, error } = parse(cutAt(stream, cuts));
      assert.equal(error, null);
      assert.deepEqual(
        parsed,
        requests.map((args) => args.map((arg) => byteString(arg))),
      );
    }),
    { numRuns: 300 },
  );
});

test('the result never depends on the chunk sizes, even for random bytes', async () => {
  const piece = fc.constantFrom(
    '*1\r\n',
    '*2\r\n',
    '$1\r\n',
    'a\r\n',
    '$',
    '*',
    '\r\n',
    'PING',
    '"',
    '-1',
    '0',
    ' ',
  );
  const stream = fc.array(piece, { maxLength: 30 }).map((pieces) => bytes(pieces.join('')));
  await fc.assert(
    fc.property(stream, anyCuts, (whole, cuts) => {
      const result = parse([whole]);
      assert.deepEqual(parse(cutAt(whole, cuts)), result);
      assert.deepEqual(parse(byteByByte(whole)), result);
    }),
    { numRuns: 2000 },
  );
});

test("earlier arguments don't change when later chunks arrive", () => {
  const parser = new RespParser(limits);
  const stream = concatBytes([
    request('SET', 'first', 'a'.repeat(400)),
    request('SET', 'second', 'b'),
  ]);
  const given: Request[] = [];
  for (const chunk of cutAt(stream, [7, 300, stream.length - 3])) {
    parser.feed(chunk);
    for (let next = parser.next(); next !== 'more'; next = parser.next())
      given.push(next as Request);
  }
  assert.deepEqual(given.map(texts), [
    ['SET', 'first', 'a'.repeat(400)],
    ['SET', 'second', 'b'],
  ]);
});

test('a request within one chunk is not copied', () => {
  const chunk = request('SET', 'k', 'v');
  const parser = new RespParser(limits);
  parser.feed(chunk);
  const next = parser.next() as Request;
  assert.ok(next.args.every((arg) => arg.buffer === chunk.buffer));
});

test('more chunks can be fed while requests are unread', () => {
  const parser = new RespParser(limits);
  for (let i = 0; i < 100; i++) parser.feed(request('GET', `key${i}`));
  for (let i = 0; i < 100; i++)
    assert.deepEqual(texts(parser.next() as Request), ['GET', `key${i}`]);
  assert.equal(parser.next(), 'more');
});

test('a header that announces a long argument uses no memory for it', () => {
  const parser = new RespParser(requestLimits(defaultLimits));
  parser.feed(bytes('*2\r\n$3\r\nGET\r\n$1048576\r\n'));
  assert.equal(parser.next(), 'more');
  parser.feed(bytes('x'));
  assert.equal(parser.next(), 'more');
  assert.ok(heldBytes(parser) < 2048, `${heldBytes(parser)} bytes`);
});

test('a long value takes a buffer of about its length, and twice what has arrived at most', () => {
  const parser = new RespParser(requestLimits(defaultLimits));
  const chunk = new Uint8Array(65_536);
  parser.feed(bytes(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${65 * chunk.length}\r\n`));
  for (let i = 0; i < 65; i++) {
    assert.equal(parser.next(), 'more');
    parser.feed(chunk);
    assert.ok(heldBytes(parser) <= Math.min(2 * parser.unread, 70 * chunk.length));
  }
  parser.feed(bytes('\r\n'));
  assert.equal((parser.next() as Request).args[2]!.length, 65 * chunk.length);
});

/** The memory of the parser's buffers. */
function heldBytes(parser: RespParser): number {
  const { input } = parser as unknown as { input: { bytes: Uint8Array } };
  return input.bytes.buffer.byteLength;
}

test('parsing takes linear time for any chunk sizes', () => {
  const value = new Uint8Array(1024 * 1024).fill(0x76);
  const stream = request('SET', 'key', value);
  const parser = new RespParser(requestLimits(defaultLimits));
  let copied = 0;
  let buffer = stream.buffer as ArrayBufferLike;
  let next: ReturnType<RespParser['next']> = 'more';
  for (let at = 0; at < stream.length; at += 1000) {
    parser.feed(stream.subarray(at, at + 1000));
    next = parser.next();
    const { input } = parser as unknown as { input: { bytes: Uint8Array; end: number } };
    if (input.bytes.buffer !== buffer) copied += input.end;
    buffer = input.bytes.buffer;
  }
  assert.deepEqual((next as Request).args[2], value);
  assert.ok(copied < 3 * stream.length, `${copied} bytes copied`);
});

test('the limits for requests follow from those for keys and values', () => {
  checkLimits(defaultLimits);
  const { bulkBytesMax, requestBytesMax } = requestLimits(defaultLimits);
  assert.ok(bulkBytesMax > defaultLimits.valueBytesMax, 'so that a long value gets its own error');
  const longest = 2 * defaultLimits.valueBytesMax + defaultLimits.keyBytesMax + 256;
  assert.ok(requestBytesMax >= longest);
});
