import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { type Node, type SimClient, show, World } from './world.ts';

/** No request waits longer at a node that can't help, in ms. */
const ANSWER_MS_MAX = 1000;
/** The same if the leader may have done what was asked. The node then tries to find that out. */
const OUTCOME_MS_MAX = 2000;

interface Roles {
  readonly world: World;
  readonly leader: Node;
  readonly first: Node;
  readonly second: Node;
}

type Cut = (roles: Roles) => void;

const oneWay = (world: World, from: Node, to: Node): void => {
  world.network.cutOneWay(from.member.host, to.member.host);
};
const bothWays = (world: World, one: Node, other: Node): void => {
  world.network.cut(one.member.host, other.member.host);
};

/** Every way to take its majority from a leader of three. */
const cuts: { readonly [name: string]: Cut } = {
  'in both directions': ({ world, leader, first, second }) => {
    bothWays(world, leader, first);
    bothWays(world, leader, second);
  },
  'so that it can only hear its followers': ({ world, leader, first, second }) => {
    oneWay(world, leader, first);
    oneWay(world, leader, second);
  },
  'so that only its followers can hear it': ({ world, leader, first, second }) => {
    oneWay(world, first, leader);
    oneWay(world, second, leader);
  },
  'in one direction from one follower, in the other from the other': ({
    world,
    leader,
    first,
    second,
  }) => {
    oneWay(world, leader, first);
    oneWay(world, second, leader);
  },
  'from one follower while the other is dead': ({ world, leader, first, second }) => {
    world.kill(second);
    bothWays(world, leader, first);
  },
  'by the death of both followers': ({ world, first, second }) => {
    world.kill(first);
    world.kill(second);
  },
  'by followers that freeze': ({ first, second }) => {
    first.process!.pause();
    second.process!.pause();
  },
  'from one follower, which hears the other': ({ world, leader, first }) => {
    bothWays(world, leader, first);
  },
};

/** Sends three commands whenever the last three are answered, and remembers how long each reply took. */
class Asker {
  readonly waits: { readonly sentMs: number; readonly ms: number }[] = [];
  readonly answers: string[] = [];
  private sentMs = 0;
  private sent = 0;
  private readonly world: World;
  private readonly client: SimClient;

  constructor(world: World, node: Node) {
    this.world = world;
    this.client = world.client(node);
    this.client.onChange = () => {
      this.waits.push(this.wait);
      this.answers.push(show(this.client.replies.at(-1)!).split(' ')[0]!);
      if (this.client.replies.length % 3 === 0) world.scheduler.after(10, () => this.ask());
    };
    this.ask();
  }

  /** How long the latest commands have waited until now. */
  get wait() {
    return { sentMs: this.sentMs, ms: this.world.scheduler.nowMs - this.sentMs };
  }

  /** Sends the next commands, unless some are pending. */
  ask(): void {
    if (this.sent > this.client.replies.length) return;
    this.sent += 3;
    this.sentMs = this.world.scheduler.nowMs;
    this.client.send('SET', 'key', 'value');
    this.client.send('GET', 'key');
    this.client.send('INCR', 'count');
  }
}

describe('a leader that is cut off', () => {
  for (const follower of ['redirect', 'proxy'] as const) {
    for (const [name, cut] of Object.entries(cuts)) {
      test(`${name}: every node replies within a second (--follower ${follower})`, {
        skip: slow,
      }, () => {
        for (const seed of [1, 4]) {
          const world = new World(seed, 3);
          world.follower = follower;
          world.startAll();
          const leader = world.elect();
          world.run(200 + 10 * seed);
          const [first, second] = world.followers as [Node, Node];
          const askers = new Map(world.nodes.map((node) => [node, new Asker(world, node)]));
          world.run(100);
          // Every node has commands pending at the cut, whose outcome it may have to find out.
          for (const asker of askers.values()) asker.ask();
          const cutMs = world.scheduler.nowMs;
          cut({ world, leader, first, second });
          world.run(2000);
          for (const [node, asker] of askers) {
            if (node.process?.state !== 'running') continue;
            for (const { sentMs, ms } of [...asker.waits, asker.wait]) {
              const maxMs = sentMs <= cutMs ? OUTCOME_MS_MAX : ANSWER_MS_MAX;
              assert.ok(ms < maxMs, `seed ${seed}: ${node.member.name} took ${Math.round(ms)} ms`);
            }
          }
        }
      });
    }
  }
});
