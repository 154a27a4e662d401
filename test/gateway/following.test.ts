import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { add } from '../replica/world.ts';
import { GatewayWorld } from './gateway-world.ts';

const logOf = ({ logs }: GatewayWorld): string => logs.map(({ message }) => message).join('\n');

describe('the gateway', { skip: slow }, () => {
  test('uses the leader of the highest term, although a frozen leader has not stepped down', () => {
    const world = new GatewayWorld();
    const program = world.program('INCR n');
    const old = world.leader!;
    old.process!.pause();
    program.pipeline('INCR n');
    world.until(() => world.leader !== old);
    assert.equal(program.take(1, 150), ':2');
    const { moves } = world.gateway.stats;
    world.cutFromPeers(old);
    old.process!.resume();
    world.run(1000);
    assert.equal(world.gateway.stats.moves, moves);
  });

  test('uses a follower while it alone is cut off from the leader, and then returns to the leader', () => {
    const world = new GatewayWorld();
    const program = world.program('INCR n');
    const { leader } = world;
    world.cutFromGateway(leader!);
    assert.equal(program.call('WATCH n', 'MULTI', 'INCR n', 'EXEC'), '+OK +OK +QUEUED [:2]');
    assert.ok(world.gateway.stats.isForwarded);
    program.pipeline('INCR n', 'GET n', 'INCR n');
    world.kill(world.doubt('INCR', 'applied'));
    assert.equal(program.take(3), ':3 $3 :4');
    world.repair();
    program.pipeline('INCR n');
    assert.equal(world.untilSent('INCR'), leader);
  });

  test('uses a follower if its packets to the leader are lost, although replies still arrive', () => {
    const world = new GatewayWorld();
    const program = world.program('INCR n');
    for (const seconds of [1, 2, 3]) world.program().pipeline(`BLPOP jobs ${seconds}`);
    world.run(50);
    program.pipeline('INCR n');
    world.doubt('INCR', 'lost');
    assert.equal(program.take(1, 2000), ':2');
  });

  test('learns all members from a single address', () => {
    const world = new GatewayWorld({
      prepare: (early) => Object.assign(early, { seeds: [early.members[0]] }),
    });
    const program = world.program('INCR n');
    world.kill(world.node('n1'));
    assert.equal(program.call('INCR n'), ':2');
  });

  test('learns the members from a node without a leader', () => {
    const world = new GatewayWorld({
      prepare: (early) => {
        early.seeds = [early.members[0]!];
        early.cutFromGateway(early.nodes[0]!);
      },
    });
    world.cutFromPeers(world.nodes[0]!);
    world.run(2000);
    world.resetLinks(world.nodes[0]!);
    world.until(() => world.gateway.whyNotReady === null, 1000);
    assert.equal(world.program().call('INCR n'), ':1');
  });

  test('keeps serving while all members are replaced', () => {
    const world = new GatewayWorld();
    const program = world.program();
    for (const at of [1, 2, 3]) {
      add(world, world.client(world.elect()), `m${at}`, 'REPLACE', `n${at}`);
      world.until(() => world.node(`n${at}`).failure?.code === 'removed', 15_000);
      assert.equal(program.call('INCR n'), `:${at}`);
    }
    world.kill(world.elect());
    assert.equal(program.call('INCR n'), ':4');
  });

  test('follows a member to its new address', () => {
    const world = new GatewayWorld();
    const program = world.program('INCR n');
    const moved = world.followers[0]!;
    const { name } = moved.member;
    world.kill(moved);
    moved.place = { ...moved.member, host: 'elsewhere' };
    world.start(moved);
    assert.match(world.direct(`MEMBER MOVE ${name} elsewhere:7001@17001`), /^\[/);
    world.run(1000);
    world.direct(`TRANSFER ${name}`);
    world.run(500);
    program.pipeline('INCR n');
    assert.equal(world.untilSent('INCR'), moved);
    assert.equal(program.take(), ':2');
  });

  test("connects to nodes that it couldn't reach when it started", () => {
    const world = new GatewayWorld({
      prepare: (early) => {
        for (const node of early.nodes) early.cutFromGateway(node);
      },
    });
    const program = world.program();
    assert.equal(program.call('INCR n'), '(waiting)');
    assert.notEqual(world.gateway.whyNotReady, null);
    world.network.healAll();
    assert.equal(program.take(1, 2000), ':1');
  });

  test('refuses a cluster with a different id, and says what to do', () => {
    const world = new GatewayWorld();
    const program = world.program('INCR n');
    for (const node of world.nodes) {
      world.kill(node);
      world.restore(node, new Map());
    }
    world.startAll();
    world.run(12_000);
    assert.match(program.call('INCR n'), /^-LOADING /);
    assert.equal(world.direct('GET n'), '(nil)');
    for (const text of [logOf(world), `${world.gateway.whyNotReady}`])
      assert.match(text, /different cluster.*restart/is);
  });
});

describe('with nodes of a different version, the gateway', { skip: slow }, () => {
  test('asks for an upgrade if the nodes are too old, and serves after the upgrade', () => {
    const tap = (text: string) => text.replaceAll('GATEWAY', 'UNKNOWN');
    const world = new GatewayWorld({ prepare: (early) => Object.assign(early, { tap }) });
    const program = world.program();
    program.pipeline('INCR n');
    for (const text of [program.take(1, 12_000), logOf(world), `${world.gateway.whyNotReady}`])
      assert.match(text, /upgrade/i);
    world.tap = (text) => text;
    world.repair();
    assert.equal(program.call('INCR n'), ':1');
  });

  /** Nodes that have the command `known` under a name that the gateway lacks. */
  function withNewCommand(known: string): GatewayWorld {
    const world = new GatewayWorld();
    world.tap = (text) => text.replace(/\$5\r\nNEWER/gi, () => `$${known.length}\r\n${known}`);
    return world;
  }

  test('never runs an unknown command twice', () => {
    const world = withNewCommand('INCR');
    const program = world.program('NEWER n');
    program.pipeline('NEWER n');
    world.kill(world.doubt('n', 'applied'));
    program.take();
    assert.equal(world.direct('GET n'), '$2');
  });

  test('lets an unknown command block', () => {
    const world = withNewCommand('BLPOP');
    const program = world.program();
    program.pipeline('NEWER jobs 0');
    assert.equal(program.take(1, 12_000), '(waiting)');
    world.direct('RPUSH jobs a');
    assert.equal(program.take(), '[$jobs $a]');
  });
});
