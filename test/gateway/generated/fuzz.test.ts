import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { amount, slow } from '../../amount.ts';
import { pick } from '../../kv/generated/syntax.ts';
import { show } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';
import { encode, Front, type Words } from './front.ts';

const SEEDS = seeds(amount(1, 24));
const KIB = 1024;

const TIGHT = {
  clientsBytesMax: 2048 * KIB,
  clientStrangersBytesMax: 512 * KIB,
  clientOutputBytesMax: 512 * KIB,
  subscriberOutputBytesMax: 256 * KIB,
  clientPauseOutputBytes: 32 * KIB,
  clientPipelineBytesMax: 32 * KIB,
};

const LINES = `SET k v, GET k, INCR n, MULTI, EXEC, DISCARD, WATCH k, SELECT 1, RESET, PING,
    SUBSCRIBE a b, PSUBSCRIBE *, UNSUBSCRIBE, PUNSUBSCRIBE, CLIENT REPLY SKIP,
    ONCE x 1 GET k, AUTH default x, NOSUCH, HELP get, GATEWAY RESUME x,
    GATEWAY ATTACH, GATEWAY OUTCOME x 0, GATEWAY CLASSIFY`.split(/,\s*/);

const BAD = [
  ...[
    '*0\r\n',
    '*-1\r\n',
    '\r\n'.repeat(100),
    '*1\r\n$-5\r\n',
    '*1\r\n$1e3\r\n',
    '*99999999999\r\n',
  ],
  ...[
    '*2\r\n$3\r\nGET\r\n$999999999999\r\n',
    '*1\r\n+OK\r\n',
    'GET "k\r\n',
    '*9000000\r\n$3\r\nDEL\r\n',
  ],
  `GET ${'k'.repeat(70_000)}\r\n`,
  byteString(encode([['SET', 'k', 'v'.repeat(100_000)]])),
];

function drawChunks(random: Prng): readonly Uint8Array[] {
  const piece = (): string => {
    const line = pick(random, LINES);
    if (random.chance(0.8))
      return random.chance(0.3) ? `${line}\r\n` : byteString(encode([line.split(' ')]));
    return random.chance(0.8) ? pick(random, BAD) : byteString(random.bytes(1 + random.below(40)));
  };
  const bytes = bytesOf(Array.from({ length: 1 + random.below(12) }, piece).join(''));
  if (random.chance(0.3)) bytes[random.below(bytes.length)] = random.below(256);
  const cut = random.below(bytes.length);
  return [bytes.slice(0, cut), bytes.slice(cut)].filter(({ length }) => length > 0);
}

/** Starts a client that counts. @returns a function that ends it, and checks that it was never harmed */
function startBystander(front: Front): () => void {
  const client = front.connect();
  let sentMs = front.scheduler.nowMs;
  let longestMs = 0;
  const send = () => {
    sentMs = front.scheduler.nowMs;
    client.send('INCR', 'bystander');
  };
  client.onChange = () => {
    longestMs = Math.max(longestMs, front.scheduler.nowMs - sentMs);
    front.scheduler.after(20, send);
  };
  send();
  return () => {
    const { length } = client.replies;
    front.until(() => client.replies.length > length);
    client.abandon();
    assert.deepEqual(
      client.replies.map(show),
      client.replies.map((_, i) => `:${i + 1}`),
    );
    assert.ok(longestMs < 100, `another client has waited ${longestMs} ms`);
  };
}

const repeat = (count: number, request: Words): Uint8Array => encode(Array(count).fill(request));

describe('bad bytes and oversized requests get the same replies as at a node, and harm no other client', {
  skip: slow,
}, () => {
  for (const seed of SEEDS) {
    it(`seed ${seed}`, () => {
      const random = new Prng(seed);
      const [front, node] = [new Front('gateway'), new Front('node')];
      const check = startBystander(front);
      for (let i = 0; i < 40; i++) {
        const chunks = drawChunks(random);
        const input = chunks
          .map((one) => byteString(one))
          .join('')
          .replace(/(..)\1{20,}/gs, '$1…');
        const beganMs = front.scheduler.nowMs;
        assert.deepEqual([input, front.pipe(chunks)], [input, node.pipe(chunks)]);
        assert.ok(front.scheduler.nowMs - beganMs < 500, input);
      }
      check();
      front.assertClean();
    });
  }
});

it('a typed unknown command with long words gets the same error as at a node', {
  skip: slow,
}, () => {
  const [front, node] = [new Front('gateway'), new Front('node')];
  const word = 'k'.repeat(60_000);
  for (const line of [word, `NOSUCH ${word}`, `CLIENT ${word}`, `GET k ${word}`]) {
    const chunks = [bytesOf(`PING\r\n${line}\r\nPING\r\n`)];
    assert.equal(front.pipe(chunks), node.pipe(chunks));
  }
});

describe('the memory of the gateway', { skip: slow }, () => {
  const value = 'v'.repeat(16_000);

  it('buffers a whole pipeline for a client that reads only after sending it', () => {
    const front = new Front('gateway', TIGHT);
    const client = front.connect();
    client.pause();
    client.raw(repeat(4000, ['ECHO', 'e'.repeat(100)]));
    front.until(() => client.unsentBytes === 0);
    client.resume();
    front.until(() => client.replies.length === 4000);
  });

  for (const seed of [1, 2, 3]) {
    it(`stays bounded, and clients that never read are disconnected (seed ${seed})`, () => {
      const random = new Prng(seed);
      const front = new Front('gateway', { ...TIGHT, clientStuckMs: 3000 });
      front.pipe([encode([['SET', 'long', value.slice(0, 1000)]])]);
      const check = startBystander(front);
      for (let i = 0; i < 12; i++) {
        const client = front.connect();
        client.pause();
        client.raw(
          repeat(
            50_000,
            pick(random, [
              ['GET', 'long'],
              ['GETEX', 'long'],
              ['ECHO', value.slice(0, 50)],
            ]),
          ),
        );
        if (random.chance(0.5)) client.end();
        front.run(random.below(50));
      }
      let peakBytes = 0;
      front.until(() => {
        const { bufferedBytes, connections } = front.gateway!.stats;
        peakBytes = Math.max(peakBytes, bufferedBytes);
        return connections === 1;
      }, 15_000);
      assert.ok(
        peakBytes > TIGHT.clientsBytesMax / 2 && peakBytes <= TIGHT.clientsBytesMax,
        `${peakBytes}`,
      );
      check();
      front.assertClean();
    });
  }

  it('makes long requests take turns, instead of disconnecting their clients', () => {
    const sizes = {
      valueBytesMax: 1000 * KIB,
      entryBytesMax: 2048 * KIB,
      batchBytesMax: 2100 * KIB,
      segmentBytes: 4096 * KIB,
    };
    const front = new Front('gateway', {
      ...TIGHT,
      ...sizes,
      subscriberOutputBytesMax: 4096 * KIB,
      inflightBytesMax: 4096 * KIB,
      clientStrangersBytesMax: 8192 * KIB,
      clientsBytesMax: 24_000 * KIB,
    });
    const clients = Array.from({ length: 40 }, () => front.connect());
    const request = repeat(1, ['SET', 'long', 'v'.repeat(1000 * KIB)]);
    for (const client of clients) client.raw(request);
    front.until(() => clients.every(({ closed, replies }) => closed || replies.length > 0), 30_000);
    assert.deepEqual(
      clients.map(({ heard }) => heard),
      clients.map(() => '+OK\r\n'),
    );
  });

  it('disconnects a subscriber that reads no messages', () => {
    const front = new Front('gateway', TIGHT);
    const [subscriber, publisher] = [front.connect(), front.connect()];
    subscriber.ask('SUBSCRIBE', 'news');
    subscriber.pause();
    const counts = Array.from({ length: 100 }, () => publisher.ask('PUBLISH', 'news', value));
    assert.deepEqual([counts[0], counts.at(-1)], [':1', ':0']);
  });

  it('is protected by the client limit: a connection above the limit gets an error', () => {
    const front = new Front('gateway', { clientsMax: 4 });
    const replies = Array.from({ length: 5 }, () => front.connect().ask('PING'));
    assert.deepEqual([replies[0], replies[4]], ['+PONG', '-ERR max number of clients reached']);
  });
});
