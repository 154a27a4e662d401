import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeId } from '../../src/base/log/ids.ts';
import type { MemberReport } from '../../src/protocol/peer/member-report.ts';
import { PreferredLeader } from '../../src/replica/driver/preferred-leader.ts';
import type { ReplicaContext } from '../../src/replica/replica-context.ts';
import { slow } from '../amount.ts';
import { acknowledgement, appendEntries } from '../raft/say.ts';
import { configurationOf, Solo } from '../raft/solo.ts';
import { DistantWorld, link } from './distant-world.ts';
import { type Node, World } from './world.ts';

function started(): World {
  const world = new World(1, 3);
  world.startAll();
  world.upgraded();
  return world;
}

/** Starts a follower again, with the flag. */
function prefer(world: World, node: Node = world.followers[0]!): Node {
  node.prefersLeader = true;
  world.kill(node);
  world.start(node);
  return node;
}

const transfers = ({ nodes }: World): number =>
  nodes.flatMap(({ logs }) => logs.filter(({ event }) => event === 'preferred-leader')).length;

function secondsUntilLeads(world: World, node: Node): number {
  const sinceMs = world.scheduler.nowMs;
  world.until(() => world.leader === node, 60_000);
  return Math.floor((world.scheduler.nowMs - sinceMs) / 1000);
}

describe('a node with --prefer-leader', { skip: slow }, () => {
  it('gets the leadership, and keeps it from another one with the flag', () => {
    const world = started();
    const node = prefer(world);
    assert.equal(secondsUntilLeads(world, node), 5);
    prefer(world);
    world.run(15_000);
    assert.deepEqual([world.leader === node, transfers(world)], [true, 1]);
  });

  it('delays no election, and waits twice as long after each crash as the leader', () => {
    const world = started();
    const node = prefer(world);
    for (const seconds of [5, 10, 20]) {
      assert.equal(secondsUntilLeads(world, node), seconds);
      world.run(500);
      world.kill(node);
      world.until(() => world.leader !== null, 300);
      world.start(node);
    }
  });

  it('never leads while it keeps crashing', () => {
    const world = started();
    const node = world.followers[0]!;
    for (let i = 0; i < 4; i++) {
      prefer(world, node);
      world.run(4000);
    }
    assert.equal(transfers(world), 0);
  });

  it('waits while its disk is slow', () => {
    const world = started();
    const client = world.client(world.leader!);
    const node = prefer(world);
    const write = (times: number) => {
      for (let i = 0; i < times; i++) {
        client.ask('INCR', 'n');
        world.run(400);
      }
    };
    node.diskDelayMs = 110;
    write(25);
    assert.equal(transfers(world), 0);
    node.diskDelayMs = 0;
    write(25);
    assert.ok(world.leader === node);
  });

  it('takes over at the first attempt, under load and 200 ms from two members that are close', () => {
    const world = new DistantWorld(link(1, 1000));
    const leader = world.leader!;
    const { term } = leader.replica!.view;
    const node = prefer(world);
    for (const { member } of world.nodes.filter((other) => other !== node)) {
      world.network.shapeAll([member.host, node.member.host], link(200, 1000));
    }
    const client = world.client(leader);
    world.run(4500);
    for (let i = 0; i < 400; i++) {
      client.send('INCR', 'n');
      world.run(10);
    }
    assert.deepEqual([world.leader === node, node.replica!.view.term], [true, term + 1]);
    // The transfer and the connection to the new leader take about as long as a request waits for one.
    const applied = world
      .repliesOf(client, 400)
      .filter((reply) => !reply.endsWith('nothing was applied'));
    assert.deepEqual(
      applied,
      applied.map((_, i) => `:${i + 1}`),
    );
    assert.equal(client.ask('GET', 'n'), `$${applied.length}`);
  });
});

const HOUR_MS = 3_600_000;

/** The preference on node 1, which leads. Its transfers begin, but the test decides how they end. */
class Preference {
  readonly node = Solo.leader();
  readonly context = {
    options: { prefersLeader: false },
    headroom: { growthBytes: 1 },
    operatorLog: { preferredLeader: () => this.transfers++ },
    view: {
      self: { name: 'n1' },
      phase: 'running',
      isCurrent: true,
      storageSpace: 'ok',
      unreachedVoters: [] as { id: number }[],
      stats: { log: { diskSpeed: { condition: 'ok' }, checks: { differing: ['n3'] } } },
    },
  };
  readonly preferred = new PreferredLeader(
    this.context as unknown as ReplicaContext,
    this.node.raft,
    { needsToLead: false },
  );
  transfers = 0;

  /** Node 2 answers after this time. */
  answer(afterMs: number, report: object = {}, life = 1): void {
    this.node.nowMs += afterMs;
    const whole = { asksToLead: true, unreachedVoters: 0, ...report } as MemberReport;
    this.preferred.heard(acknowledgement(2, 1, 1, 0, life), whole, this.node.nowMs);
  }

  /** For how many seconds node 2 has to ask until a transfer begins; null: more than `most`. */
  waitSeconds(most = 100, report: object = {}): number | null {
    const { transfers } = this;
    for (let seconds = 0; seconds <= most; seconds++) {
      this.answer(seconds === 0 ? 0 : 1000, report);
      if (this.transfers === transfers) continue;
      this.node.raft.state.asLeader!.setTransfer(null);
      return seconds;
    }
    return null;
  }

  /** @param leaders one after the other; 0: none is known */
  led(...leaders: number[]): void {
    for (const leader of leaders) this.preferred.leaderChanged(nodeId(leader), this.node.nowMs);
  }
}

describe('a node with the flag does not ask to lead', () => {
  const reasons: Record<string, (context: Preference['context']) => unknown> = {
    'once the flag is gone': ({ options }) => (options.prefersLeader = false),
    'while it stops': ({ view }) => (view.phase = 'stopping'),
    'while its state is not current': ({ view }) => (view.isCurrent = false),
    'with a full disk': ({ view }) => (view.storageSpace = 'full'),
    'without room for more data': ({ headroom }) => (headroom.growthBytes = 0),
    'with a slow disk': ({ view }) => (view.stats.log.diskSpeed.condition = 'slow'),
    'if its state differs from the others': ({ view }) =>
      view.stats.log.checks.differing.push('n1'),
  };
  for (const [reason, change] of Object.entries(reasons)) {
    it(reason, () => {
      const { context, preferred } = new Preference();
      context.options.prefersLeader = true;
      assert.equal(preferred.asksToLead, true);
      change(context);
      assert.equal(preferred.asksToLead, false);
    });
  }
});

describe('the wait of a preferred node', () => {
  const breaks: Record<string, (preference: Preference) => unknown> = {
    'it has stopped asking': (preference) => preference.answer(0, { asksToLead: false }),
    'another of its processes has asked': (preference) => preference.answer(0, {}, 2),
    'it was silent for over a second': (preference) => preference.answer(1001),
    'the leader was in doubt': (preference) => preference.led(0),
  };
  for (const [what, interrupt] of Object.entries(breaks)) {
    it(`begins again after ${what}`, () => {
      const preference = new Preference();
      assert.equal(preference.waitSeconds(4), null);
      interrupt(preference);
      assert.equal(preference.waitSeconds(), 5);
    });
  }

  const obstacles: Record<string, (preference: Preference) => unknown> = {
    'the leader has the flag too': ({ context }) => (context.options.prefersLeader = true),
    'it lags by an election timeout': ({ node }) => (node.progress(2).lag.ms = 300),
    'the leader probes its log': ({ node }) => node.connected(2),
    'it loads its data': ({ node }) => (node.progress(2).isLoading = true),
    'the members change': ({ node }) => node.raft.changeMembers(configurationOf([1, 2, 3], [4])),
    'another node leads': ({ node }) => node.hear(appendEntries(3, 1, 2, [0, 0])),
  };
  for (const [what, obstruct] of Object.entries(obstacles)) {
    it(`does not end while ${what}`, () => {
      const preference = new Preference();
      obstruct(preference);
      assert.equal(preference.waitSeconds(), null);
    });
  }

  it('does not begin while it misses a voter that the leader hears', () => {
    const preference = new Preference();
    preference.context.view.unreachedVoters = [{ id: 3 }];
    const { unreachedVoters } = preference.preferred;
    assert.equal(unreachedVoters, 0b100);
    // Node 3 counts as silent for the leader too after more than a second.
    assert.equal(preference.waitSeconds(100, { unreachedVoters }), 2 + 5);
    assert.equal(preference.waitSeconds(100, { unreachedVoters: 0b001 }), null);
  });

  it('doubles with each failed transfer, until a day has passed without one', () => {
    const preference = new Preference();
    assert.deepEqual([preference.waitSeconds(), preference.waitSeconds()], [5, 10]);
    preference.node.nowMs += 23 * HOUR_MS;
    assert.equal(preference.waitSeconds(), 20);
    preference.node.nowMs += 24 * HOUR_MS - 5000;
    assert.equal(preference.waitSeconds(), 5);
  });

  it('doubles once with each lost leadership, up to an hour', () => {
    const preference = new Preference();
    preference.node.nowMs += HOUR_MS;
    preference.waitSeconds();
    preference.led(2, 0, 2, 2, 1);
    assert.equal(preference.waitSeconds(), 10);
    preference.led(2, 1, 2, 1);
    assert.equal(preference.waitSeconds(), 40);
    for (let i = 0; i < 10; i++) preference.led(2, 1);
    assert.equal(preference.waitSeconds(4000), 3600);
  });

  it('is short again after it has led for an hour', () => {
    const preference = new Preference();
    preference.led(2, 1, 2);
    preference.node.nowMs += HOUR_MS;
    preference.led(1);
    assert.equal(preference.waitSeconds(), 5);
  });
});
