import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';
import { show, smallLimits, World } from '../world.ts';

// The log waits for a snapshot to free space, and a snapshot needs space and the log. Whatever happens
// meanwhile, no node may wait for ever.

const KIB = 1024;
const VALUE = 'x'.repeat(8 * KIB);
const ROUNDS = 3;
const SEEDS = seeds(amount(0, 10));
/** Seeds in which a node once got stuck. */
const PINNED: readonly (readonly [seed: number, what: string])[] = [
  [3, 'after a received snapshot, the log begins with an empty segment'],
  [99, 'the reserve doesn’t quite fit, and no snapshot would help'],
  [177, 'a snapshot is a little longer than expected'],
  [31_575_931, 'a received snapshot frees the space that an earlier one lacked'],
  [31_840_145, 'a snapshot fails because an old segment is still being removed'],
];

/** Three nodes on small disks of different speeds, and a client that sends several commands at once. */
class TightCluster {
  private readonly random: Prng;
  private readonly world: World;
  private readonly capacityBytes: number;
  private readonly burst: number;
  private readonly keys: string[] = [];
  private written = 0;
  private client: ReturnType<World['client']>;

  constructor(seed: number) {
    const random = new Prng(seed);
    const segmentBytes = 256 * KIB;
    const limits = { ...smallLimits, historyBytesMax: 64 * KIB, segmentBytes };
    this.random = random;
    this.capacityBytes = Math.floor((3 + 4 * random.float()) * segmentBytes);
    this.burst = 2 ** random.below(4);
    this.world = new World(seed, 3, { ...limits, snapshotLogBytesMin: 4 * segmentBytes });
    for (const { disk } of this.world.nodes) disk.capacityBytes = this.capacityBytes;
    this.world.startAll();
    this.client = this.world.client(this.world.elect());
    this.world.upgraded();
    const delayMaxMs = [0, 5, 30][random.below(3)]!;
    for (const node of this.world.nodes) node.diskDelayMs = delayMaxMs * random.float();
  }

  /** The disks fill up, perhaps while a follower is away, and then the client deletes. */
  round(): void {
    const { keys, random, world } = this;
    const absent = random.chance(0.5) ? world.followers[0]! : null;
    if (absent !== null) world.kill(absent);
    this.fill();
    if (random.chance(0.6)) this.publish();
    if (absent !== null) world.start(absent);
    this.publish();
    const count = Math.ceil(keys.length * (0.3 + 0.6 * random.float()));
    for (const key of keys.splice(0, count)) this.ask([['DEL', key]]);
    this.allCatchUp();
  }

  private fill(): void {
    for (let isFull = false; !isFull;) {
      const keys = Array.from({ length: this.burst }, () => `k${this.written++}`);
      this.keys.push(...keys);
      isFull = this.ask(keys.map((key) => ['SET', key, VALUE])).some((reply) => reply !== '+OK');
    }
  }

  /** Messages make the log longer, but not the data. */
  private publish(): void {
    const bytes = this.random.float() * this.capacityBytes;
    for (let sent = 0; sent < bytes; sent += this.burst * VALUE.length) {
      this.ask(Array(this.burst).fill(['PUBLISH', 'news', VALUE]));
    }
  }

  /** A leader whose disk is much slower than the others may step down. Then its successor must answer. */
  private ask(commands: readonly (readonly string[])[]): readonly string[] {
    const isAnswer = (reply: string) => !reply.startsWith('-') || reply.startsWith('-MISCONF');
    const replies = this.send(commands);
    if (replies.every(isAnswer)) return replies;
    this.world.run(3000);
    this.client = this.world.client(this.world.elect());
    const again = this.send(commands);
    assert.ok(again.every(isAnswer), again.join('\n'));
    return again;
  }

  private send(commands: readonly (readonly string[])[]): readonly string[] {
    const { client, world } = this;
    const before = client.replies.length;
    for (const command of commands) client.send(...command);
    assert.ok(world.until(() => client.replies.length === before + commands.length));
    return client.replies.slice(before).map(show);
  }

  private allCatchUp(): void {
    const { world } = this;
    const { lastIndex } = world.elect().replica!.view;
    for (const { member, replica } of world.nodes) {
      const { view } = replica!;
      const isWell = () => view.lastApplied >= lastIndex && view.storageSpace === 'ok';
      assert.ok(
        world.until(isWell, 30_000),
        `${member.name} is stuck after entry ${view.lastApplied}`,
      );
    }
    // The leader learns that there is space again.
    world.run(2000);
  }
}

describe('nodes on tight disks never get stuck', () => {
  const others = SEEDS.map((seed) => [seed, 'any fault'] as const);
  for (const [seed, what] of [...PINNED, ...others]) {
    test(`seed ${seed}: ${what}`, { skip: slow }, () => {
      const cluster = new TightCluster(seed);
      for (let round = 0; round < ROUNDS; round++) cluster.round();
    });
  }
});
