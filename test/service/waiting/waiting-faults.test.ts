import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Prng } from '../../../src/base/prng.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { amount, slow } from '../../amount.ts';
import { type Node, type SimClient, show, World } from '../../replica/world.ts';
import { otherSeeds, seeds } from '../../seeds.ts';

const QUEUES = ['q0', 'q1'];
const SEEDS = seeds(amount(4, 30));
const ATTACK_MS = 5000;
/** A client gives up a node that is silent for so long. */
const PATIENCE_MS = 2500;

/** What became of the elements. */
class Ledger {
  readonly pushed = new Set<string>();
  /** Perhaps pushed. */
  readonly doubtful = new Set<string>();
  readonly taken = new Set<string>();
  /** Each may have taken an element whose reply was lost. */
  lostReplies = 0;

  take(element: string): void {
    assert.ok(!this.taken.has(element), `${element} was taken twice`);
    assert.ok(
      this.pushed.has(element) || this.doubtful.has(element),
      `${element} was never pushed`,
    );
    this.taken.add(element);
  }
}

/** An ordinary Redis client: it follows MOVED, and never sends a command twice. */
abstract class QueueClient {
  protected readonly world: World;
  protected readonly random: Prng;
  protected readonly ledger: Ledger;
  private client: SimClient | null = null;
  private at: Node;
  protected isStopped = false;

  constructor(world: World, ledger: Ledger) {
    this.world = world;
    this.random = world.scheduler.random.fork();
    this.ledger = ledger;
    this.at = world.nodes[0]!;
  }

  abstract step(): void;

  stop(): void {
    this.isStopped = true;
  }

  /** @param done gets null if the reply was lost */
  protected ask(args: readonly string[], done: (reply: RespValue | null) => void): void {
    const { nodes, scheduler } = this.world;
    // A connection that has closed between two commands reports nothing more.
    const client = this.client?.closed === false ? this.client : this.world.client(this.at);
    this.client = client;
    const before = client.replies.length;
    let isOver = false;
    const end = (reply: RespValue | null) => {
      if (isOver) return;
      isOver = true;
      if (reply === null || reply.kind === 'error') {
        client.abandon();
        this.client = null;
        const host =
          reply?.kind === 'error' ? /^MOVED \d+ (n\d):/.exec(reply.text)?.[1] : undefined;
        this.at = nodes.find(({ member }) => member.name === host) ?? this.pick();
      }
      done(reply);
      if (!this.isStopped) scheduler.after(this.random.float() * 20, () => this.step());
    };
    client.onChange = () => {
      const reply = client.replies[before];
      if (reply !== undefined) end(reply);
      else if (client.closed) end(null);
    };
    if (!this.isStopped) scheduler.after(PATIENCE_MS, () => end(null));
    client.send(...args);
  }

  private pick(): Node {
    const { nodes } = this.world;
    return nodes[this.random.below(nodes.length)]!;
  }
}

class Producer extends QueueClient {
  private count = 0;
  private readonly name: string;

  constructor(world: World, ledger: Ledger, name: string) {
    super(world, ledger);
    this.name = name;
  }

  step(): void {
    const { ledger, random } = this;
    const elements = Array.from(
      { length: 1 + random.below(3) },
      () => `${this.name}.${++this.count}`,
    );
    for (const element of elements) ledger.doubtful.add(element);
    this.ask(['RPUSH', QUEUES[random.below(2)]!, ...elements], (reply) => {
      if (reply?.kind === 'integer') for (const element of elements) ledger.pushed.add(element);
    });
  }
}

class Worker extends QueueClient {
  step(): void {
    const { ledger, random } = this;
    const timeout = ['0', '0.02', '0.3'][random.below(3)]!;
    const [first, second] = random.chance(0.5) ? QUEUES : QUEUES.toReversed();
    const command = random.chance(0.7)
      ? ['BLPOP', first!, ...(random.chance(0.5) ? [second!] : []), timeout]
      : ['BLMPOP', timeout, '2', first!, second!, 'LEFT', 'COUNT', '2'];
    this.ask(command, (reply) => {
      if (reply?.kind === 'array') {
        const [, ...elements] = show(reply).match(/(?<=\$)[^\s\]]+/g)!;
        for (const element of elements) ledger.take(element);
      } else if (reply === null) ledger.lostReplies += 2;
      else if (reply.kind === 'error') {
        const code = reply.text.split(' ')[0]!;
        if (code === 'UNKNOWN') ledger.lostReplies += 2;
        else assert.match(code, /^(MOVED|CLUSTERDOWN|TRYAGAIN|NOTAPPLIED)$/, reply.text);
      }
    });
  }
}

const coverage = { elections: 0, taken: 0, lostReplies: 0, lost: 0 };

function attack(world: World, random: Prng): void {
  const victim = random.chance(0.7) ? world.leader : world.nodes[random.below(3)]!;
  if (victim === null || victim.process === null) return;
  const others = world.nodes.filter((node) => node !== victim);
  const { process } = victim;
  switch (random.below(4)) {
    case 0:
      if (others.some((node) => node.process === null)) return;
      world.kill(victim);
      world.scheduler.after(random.below(800), () => world.start(victim));
      return;
    case 1:
      process.pause();
      world.scheduler.after(random.below(1000), () => process.resume());
      return;
    case 2:
      for (const other of others) world.network.cut(victim.member.host, other.member.host);
      return;
    default:
      world.network.healAll();
  }
}

function torture(seed: number, follower: FollowerMode): void {
  const world = new World(seed, 3);
  world.follower = follower;
  world.startAll();
  world.elect();
  world.upgraded();
  const random = world.scheduler.random.fork();
  const ledger = new Ledger();
  const producers = [1, 2].map((i) => new Producer(world, ledger, `p${i}`));
  const workers = [1, 2, 3, 4, 5].map(() => new Worker(world, ledger));
  for (const client of [...producers, ...workers]) client.step();
  const untilMs = world.scheduler.nowMs + ATTACK_MS;
  while (world.scheduler.nowMs < untilMs) {
    world.run(50 + random.below(400));
    attack(world, random);
  }
  world.network.healAll();
  for (const node of world.nodes) node.process?.resume();
  world.run(1000);
  for (const producer of producers) producer.stop();
  world.run(PATIENCE_MS);
  // The workers wait, so nothing may lie there.
  const client = world.client(world.elect());
  const isEmpty = () => QUEUES.every((queue) => client.ask('EXISTS', queue) === ':0');
  assert.ok(isEmpty(), 'an element lies there while clients wait');
  const missing = [...ledger.pushed].filter((element) => !ledger.taken.has(element));
  assert.ok(
    missing.length <= ledger.lostReplies,
    `${missing.length} elements are lost, with ${ledger.lostReplies} lost replies: ${missing.join(' ')}`,
  );
  assert.ok(ledger.taken.size > 100, `only ${ledger.taken.size} were taken`);
  coverage.taken += ledger.taken.size;
  coverage.lostReplies += ledger.lostReplies;
  coverage.lost += missing.length;
  for (const { trace } of world.nodes) {
    coverage.elections += trace.filter((e) => e.kind === 'role' && e.role === 'leader').length;
  }
}

describe('clients that wait for elements, with faults', () => {
  for (const seed of SEEDS) {
    test(`seed ${seed}`, { skip: slow }, () =>
      torture(seed, seed % 2 === 0 ? 'proxy' : 'redirect'),
    );
  }

  test('the faults had an effect', { skip: slow || otherSeeds }, (t) => {
    t.diagnostic(JSON.stringify(coverage));
    assert.ok(coverage.elections > SEEDS.length && coverage.lostReplies > 0);
  });
});
