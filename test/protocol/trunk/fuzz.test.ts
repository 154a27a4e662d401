import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf, concatBytes } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Stream, StreamHandlers } from '../../../src/platform/network.ts';
import {
  Frame,
  type FrameKind,
  FrameWriter,
  PIECE_BYTES,
  WINDOW_BYTES,
} from '../../../src/protocol/trunk/frames.ts';
import { ACCEPTED, encodeGreeting } from '../../../src/protocol/trunk/greeting.ts';
import { pick } from '../../../src/sim/pick.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { seeds } from '../../seeds.ts';
import { GREETING } from './trunk-network.ts';
import { NODE, TrunkWorld } from './trunk-world.ts';

const OFFER_BYTES = 256 * 1024;
const LENGTHS = [1, 10, 1000, PIECE_BYTES, PIECE_BYTES + 1, 50_000, 200_000];
const PATTERN = new Prng(1).bytes(4 * 1024 * 1024);

/** One end of a link that checks its input. Each link sends a different part of `PATTERN`. */
class End implements StreamHandlers {
  stream!: Stream;
  sent = 0;
  received = 0;
  isPaused = false;
  hasEnded = false;
  hasInputEnded = false;
  closed: string | null = null;
  private readonly offset: number;

  constructor(number: number) {
    this.offset = 1001 * number;
  }

  write(length: number): void {
    const from = this.offset + this.sent;
    if (this.hasEnded || from + length > PATTERN.length) return;
    this.stream.write(PATTERN.subarray(from, from + length));
    this.sent += length;
  }

  end(): void {
    this.hasEnded = true;
    this.stream.end();
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    if (isPaused) this.stream.pause();
    else this.stream.resume();
  }

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    assert.ok(!this.isPaused && !this.hasInputEnded && this.closed === null);
    const from = this.offset + this.received;
    assert.equal(Buffer.compare(chunk, PATTERN.subarray(from, from + chunk.length)), 0);
    this.received += chunk.length;
  }

  onEnd(): void {
    assert.ok(!this.hasInputEnded && this.closed === null);
    this.hasInputEnded = true;
  }

  onDrain(): void {
    assert.equal(this.stream.bufferedBytes, 0);
  }

  onClose(reason: string): void {
    assert.equal(this.closed, null);
    this.closed = reason;
  }
}

describe('links that write, pause and close at random', () => {
  for (const seed of seeds(8)) {
    test(`get only their own bytes, and stay within their memory limits (seed ${seed})`, {
      skip: slow,
    }, () => {
      const random = new Prng(seed);
      const world = new TrunkWorld(seed, 8 * OFFER_BYTES);
      const dialed: End[] = [];
      const accepted: End[] = [];
      const broken = new Set<number>();
      const add = (ends: End[], open: (end: End) => Stream) => {
        const end = new End(ends.length);
        end.stream = open(end);
        ends.push(end);
        return end;
      };
      world.links.listen(NODE, (stream) => add(accepted, () => stream), assert.ifError);
      let peakBytes = 0;
      for (let step = 0; step < 1500; step++) {
        if (step % 40 === 0) add(dialed, (end) => world.links.connect(NODE, end));
        const ends = accepted.length > 0 && random.chance(0.5) ? accepted : dialed;
        const end = pick(random, ends);
        const draw = random.below(100);
        if (draw < 50) end.write(pick(random, LENGTHS));
        else if (draw < 80) end.setPaused(random.chance(0.5));
        else if (draw < 98) world.run(2 * random.float());
        else if (draw === 98) end.end();
        else {
          end.stream.destroy();
          broken.add(ends.indexOf(end));
        }
        const beyond = ({ stream }: End) => Math.max(0, stream.heldBytes! - WINDOW_BYTES);
        // A link that the sender has closed has returned its borrowed memory.
        const open = ends.filter((_, at) => !dialed[at]!.closed && !accepted[at]?.closed);
        peakBytes = Math.max(
          peakBytes,
          open.reduce((sum, one) => sum + beyond(one), 0),
        );
      }
      assert.ok(peakBytes > 0 && peakBytes <= OFFER_BYTES, `${peakBytes}`);
      world.run(100);
      for (const end of [...dialed, ...accepted]) {
        end.setPaused(false);
        end.end();
      }
      world.msUntil(() => [...dialed, ...accepted].every(({ closed }) => closed !== null));
      for (const [at, near] of dialed.entries()) {
        const far = accepted[at]!;
        if (broken.has(at)) continue;
        assert.deepEqual(
          [near.received, far.received, near.closed, far.closed],
          [far.sent, near.sent, 'closed', 'closed'],
        );
      }
      assert.deepEqual([world.links.logs, world.links.violations], [[], []]);
    });
  }
});

type Head = readonly [kind: number, link: number, value: number];

function framesOf(heads: readonly Head[]): Uint8Array {
  const writer = new FrameWriter();
  for (const [kind, link, value] of heads) {
    writer.head(kind as FrameKind, link, value);
    if (kind === Frame.Data) writer.data(PATTERN, 0, Math.min(value, 2 * PIECE_BYTES));
  }
  return concatBytes(writer.take());
}

/** Sets up one real end of a trunk, whose link 1 is paused. A raw connection plays the other end. */
function rawPeerOf(victim: 'gateway' | 'node', world: TrunkWorld) {
  const raw = new Recorder();
  const links = victim === 'node' ? world.accepted : [new Recorder()];
  if (victim === 'node') {
    raw.stream = world.gateway.network.connect(NODE, raw);
    raw.stream.write(encodeGreeting(GREETING));
    links.length = 0;
  } else {
    const address = { ...NODE, port: 2 };
    const accept = (stream: Stream) => Object.assign(raw, { stream });
    const listener = world.node.network.listen(address, accept, assert.ifError);
    links[0]!.stream = world.links.connect(address, links[0]!);
    world.run(5);
    listener.close();
  }
  world.run(5);
  raw.stream.write(victim === 'node' ? framesOf([[Frame.Open, 1, 0]]) : bytesOf(ACCEPTED));
  world.run(5);
  links[0]!.stream.pause();
  return { raw, links };
}

const END: Head = [Frame.End, 1, 0];
const BAD_FRAMES: Readonly<Record<string, readonly Head[]>> = {
  'kind 0': [[0, 1, 0]],
  'kind 200': [[200, 0, 0]],
  'kind 2 without a link': [[Frame.Data, 0, 1]],
  'kind 7 for a link': [[Frame.Ping, 1, 0]],
  'opened a link twice': [[Frame.Open, 1, 0]],
  'ended a link twice': [END, END],
  "after a link's end": [END, [Frame.Data, 1, 1]],
  'of 0 bytes': [[Frame.Data, 1, 0]],
  'of 4294967295 bytes': [[Frame.Data, 7, 2 ** 32 - 1]],
  'exceeded its credit': Array(7).fill([Frame.Data, 1, PIECE_BYTES]),
  'credited bytes': [[Frame.Credit, 1, 1]],
  'answered a ping': [[Frame.Pong, 0, 1]],
  'a ping that was never sent': [[Frame.Pong, 0, 0]],
};

for (const victim of ['gateway', 'node'] as const) {
  describe(`the ${victim}'s end`, () => {
    const complaints = ({ links: { logs, violations } }: TrunkWorld) =>
      victim === 'node' ? logs.map(({ message }) => message) : violations;

    for (const [rule, heads] of Object.entries(BAD_FRAMES)) {
      test(`closes only that trunk, and says "${rule}"`, () => {
        const world = new TrunkWorld(1, 8 * OFFER_BYTES).listen();
        const [bystander] = world.pair();
        const { links, raw } = rawPeerOf(victim, world);
        raw.stream.write(framesOf(heads));
        world.run(20);
        links[0]!.stream.resume();
        world.run(1);
        assert.deepEqual(
          [raw.closed, links[0]!.closed, bystander.closed],
          [['reset'], ['reset'], []],
        );
        assert.match(complaints(world).join(), new RegExp(rule));
      });
    }

    test('closes a trunk whose other side asks for replies and never reads them', {
      skip: slow,
    }, () => {
      const world = new TrunkWorld().listen();
      const { raw } = rawPeerOf(victim, world);
      raw.stream.pause();
      raw.stream.write(framesOf(Array(600_000).fill([Frame.Ping, 0, 1])));
      world.msUntil(() => raw.closed.length > 0);
      assert.match(complaints(world).join(), /doesn't read/);
    });

    for (const seed of seeds(3)) {
      test(`survives random frames (seed ${seed})`, { skip: slow }, () => {
        const random = new Prng(seed);
        const world = new TrunkWorld(seed, 8 * OFFER_BYTES).listen();
        const [bystander, far] = world.pair();
        const VALUES = [0, 0, 1, 9, 1000, PIECE_BYTES, 2 ** 31, 2 ** 32 - 1];
        const LIKELY: readonly (() => Head)[] = [
          () => [Frame.Data, 1 + random.below(4), 1 + random.below(PIECE_BYTES)],
          () => [victim === 'node' ? Frame.Open : Frame.Reset, 2 + random.below(20), 0],
          () => [pick(random, [Frame.End, Frame.Reset]), 1 + random.below(12), 0],
          () => [pick(random, [Frame.Offer, Frame.Ping, Frame.Heartbeat]), 0, pick(random, VALUES)],
        ];
        for (let round = 0; round < 150; round++) {
          const { links, raw } = rawPeerOf(victim, world);
          for (let step = 0; step < 100 && raw.closed.length === 0; step++) {
            const head: Head = random.chance(0.95)
              ? pick(random, LIKELY)()
              : [random.below(11), random.below(3), pick(random, VALUES)];
            raw.stream.write(
              random.chance(0.99) ? framesOf([head]) : random.bytes(random.below(20)),
            );
            const { stream } = pick(random, links);
            if (random.chance(0.3)) stream.write(PATTERN.subarray(0, pick(random, LENGTHS)));
            if (random.chance(0.3))
              stream[pick(random, ['pause', 'resume', 'resume', 'end'] as const)]();
            assert.ok(stream.heldBytes! <= WINDOW_BYTES + OFFER_BYTES / 4);
            world.run(random.float());
          }
          raw.stream.destroy();
          world.run(20);
          for (const { stream } of links) stream.resume();
          world.run(1);
          for (const { closed, misplaced } of links)
            assert.deepEqual([closed.length, misplaced], [1, []]);
        }
        assert.ok(complaints(world).length > 100);
        bystander.stream.write(bytesOf('still here'));
        world.run(5);
        assert.equal(far.text, 'still here');
        assert.equal(world.links.trunks.all.size, 1);
      });
    }
  });
}
