import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { LogLine } from '../../../src/platform/log.ts';
import { LogThrottle } from '../../../src/replica/reports/log-throttle.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { slow } from '../../amount.ts';
import { add, type Node, World } from '../world.ts';

const MINUTE = 60_000;

/** The lines that are printed of what the node logs from now on, as `dkvs serve` prints them. */
function printedBy(world: World, node: Node): LogLine[] {
  const lines: LogLine[] = [];
  const clock = new SimClock(world.scheduler, new SimProcess(world.scheduler));
  const throttle = new LogThrottle((line) => lines.push(line), clock);
  node.logs.push = (line) => {
    throttle.log(line!);
    return 0;
  };
  return lines;
}

const texts = (lines: readonly LogLine[]): string[] =>
  lines.map(({ level, event, message }) => `${level} ${event}: ${message}`);

describe('the log of a node', () => {
  test('reports when a follower is lost and when it is back', () => {
    const world = new World(1, 3);
    world.startAll();
    const leader = world.elect();
    const [follower] = world.followers as [Node, Node];
    const { name } = follower.member;
    const lines = printedBy(world, leader);
    world.kill(follower);
    world.run(1000);
    assert.deepEqual(texts(lines.splice(0)), [`warn peer-lost: Lost the connection to ${name}`]);
    world.start(follower);
    world.run(1000);
    assert.deepEqual(texts(lines), [`info peer-connected: Connected to ${name}`]);
  });

  test('warns once when the majority is lost, and names the missing members', {
    skip: slow,
  }, () => {
    const world = new World(2, 3);
    world.startAll();
    const leader = world.elect();
    const survivor = world.followers[0]!;
    const missing = world.nodes.filter((node) => node !== survivor);
    const lines = printedBy(world, survivor);
    for (const node of missing) world.kill(node);
    world.run(4000);
    assert.ok(lines.length <= 4, texts(lines).join('\n'));
    world.run(60 * MINUTE);
    assert.ok(lines.length < 30, `${lines.length} lines in an hour`);
    const names = missing.map(({ member }) => member.name).join(', ');
    const expected = `No leader: 1 of 3 nodes reachable, 2 needed (missing: ${names})`;
    assert.ok(texts(lines).includes(`warn no-leader: ${expected}`), texts(lines).join('\n'));
    lines.length = 0;
    world.start(leader);
    world.run(5000);
    assert.match(
      texts(lines).join('\n'),
      /^info (leader|role): n\d is the new leader \(term \d\)$/m,
    );
  });

  test('names the members of a node that joins or was away once, as they are then', () => {
    const world = new World(31, 1);
    world.startAll();
    const client = world.client(world.elect());
    world.upgraded();
    const voters = ({ replica }: Node) => {
      const { raft, voters: all } = replica!.view;
      return raft!.status.membership.outgoing.length === 0 ? all.length : 0;
    };
    for (const size of [2, 3]) {
      const node = add(world, client, `n${size}`);
      assert.ok(world.until(() => voters(node) === size));
    }
    const away = world.node('n2');
    world.kill(away);
    const four = add(world, client, 'n4');
    const joining = printedBy(world, four);
    assert.ok(world.until(() => voters(four) === 4));
    world.run(1000);
    const lines = printedBy(world, away);
    world.start(away);
    world.run(2000);
    for (const printed of [joining, lines]) {
      const members = printed.filter(({ event }) => event === 'members');
      assert.equal(members.at(-1)?.message, 'The members are n1, n2, n3, n4');
      assert.ok(members.length === 1, texts(members).join('\n'));
    }
  });

  test('reports when the data disk is full, and when it has room again', { skip: slow }, () => {
    const world = new World(21, 3);
    world.startAll();
    const leader = world.elect();
    const follower = world.followers[0]!;
    const lines = printedBy(world, follower);
    follower.disk.capacityBytes = 1;
    const client = world.client(leader);
    for (let i = 0; i < 20; i++) client.ask('SET', `k${i}`, 'x'.repeat(15 * 1024));
    world.run(MINUTE);
    assert.deepEqual(texts(lines.splice(0)), [
      'error disk-full: The next log file needs 1 MB; 0 MB are free. This node stores no new writes ' +
        'until there is room',
    ]);
    follower.disk.capacityBytes = Number.POSITIVE_INFINITY;
    world.run(MINUTE);
    assert.equal(texts(lines)[0], 'info disk-ok: The data disk has room again');
  });
});
