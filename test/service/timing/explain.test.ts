import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ExplainedReply, ExplainedStep, Explanation } from '../../../src/protocol/explain.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, World } from '../../replica/world.ts';

/** What a disk of `World` takes besides its `diskDelayMs`, in µs. */
const DISK_US = [100, 500] as const;
const TEN_MINUTES = 10 * 60 * 1000;

function startWorld(seed: number, size = 3): { world: World; leader: Node; client: SimClient } {
  const world = new World(seed, size);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  world.run(1000); // until no disk is busy
  return { world, leader, client: world.client(leader) };
}

function explained(client: SimClient, ...command: readonly string[]): ExplainedReply {
  const reply = client.ask('EXPLAIN', ...command);
  assert.match(reply, /^\$\{/);
  const explanation: ExplainedReply = JSON.parse(reply.slice(1));
  assertAddsUp(explanation);
  return explanation;
}

function assertAddsUp({ steps, totalUs }: Explanation): void {
  let atUs = 0;
  for (const { counts, fromUs, toUs } of steps) {
    assert.ok(0 <= fromUs && fromUs <= toUs && toUs <= totalUs);
    if (!counts) continue;
    assert.equal(fromUs, atUs);
    atUs = toUs;
  }
  assert.equal(atUs, totalUs);
}

const counted = ({ steps }: Explanation): readonly ExplainedStep[] =>
  steps.filter(({ counts }) => counts);
const namesOf = (steps: readonly ExplainedStep[]): string =>
  steps.map(({ name, node }) => `${name} ${node}`).join(', ');
const lengthOf = ({ fromUs, toUs }: ExplainedStep): number => toUs - fromUs;

function assertDisk(step: ExplainedStep | undefined, delayMs: number): void {
  const [min, max] = DISK_US.map((us) => us + 1000 * delayMs) as [number, number];
  const us = lengthOf(step!);
  assert.ok(min - 1 <= us && us <= max + 1, `${us} µs for a disk that takes ${min} to ${max}`);
}

describe('EXPLAIN', () => {
  it('runs a command, and returns steps that add up to its time', () => {
    const { world, leader, client } = startWorld(1);
    for (const node of world.followers) node.diskDelayMs = 20;
    const sentMs = world.scheduler.nowMs;
    const explanation = explained(client, 'SET', 'k', 'v');
    const waitedUs = 1000 * (world.scheduler.nowMs - sentMs);
    assert.ok(explanation.totalUs <= waitedUs);
    assert.equal(client.ask('GET', 'k'), '$v');

    const { name } = leader.member;
    const steps = counted(explanation);
    const follower = steps.find((step) => step.name === 'disk')!.node;
    assert.equal(
      namesOf(steps),
      `queued ${name}, appended ${name}, network ${follower}, disk ${follower}, network ${name}, ` +
        `quorum ${name}, applied ${name}, replied ${name}`,
    );
    assertDisk(steps[3], 20);
    const beside = explanation.steps.filter(({ counts }) => !counts);
    assert.equal(namesOf(beside), `disk ${name}`);
    assertDisk(beside[0], 0);
    const { batch, command, failed, fsyncs, messages, reply, unconfirmed } = explanation;
    const others = world.followers.map(({ member }) => member.name);
    assert.deepEqual(
      { batch, command, failed, fsyncs, messages, reply, unconfirmed, leader: explanation.leader },
      {
        batch: 1,
        command: 'SET',
        failed: false,
        fsyncs: 2,
        messages: 3,
        reply: 'OK',
        unconfirmed: others.filter((other) => other !== follower),
        leader: name,
      },
    );
  });

  it('blames the disk of the leader if that completes the majority', () => {
    const { world, leader, client } = startWorld(2);
    const [silent] = world.followers;
    world.kill(silent!);
    leader.diskDelayMs = 30;
    const explanation = explained(client, 'INCR', 'n');
    assert.equal(explanation.reply, '1');
    assert.deepEqual(explanation.unconfirmed, [silent!.member.name]);
    const { name } = leader.member;
    assert.match(
      namesOf(counted(explanation)),
      new RegExp(`appended ${name}, disk ${name}, quorum`),
    );
    assertDisk(counted(explanation)[2], 30);
  });

  it('shows how long a command waits for a disk that is still busy', () => {
    const { world, leader, client } = startWorld(3, 1);
    leader.diskDelayMs = 10;
    world.client(leader).send('SET', 'a', '1');
    world.until(() => leader.replica!.view.lastIndex > leader.replica!.view.commitIndex);
    world.run(4);
    const explanation = explained(client, 'SET', 'b', '2');
    assert.match(namesOf(counted(explanation)), /appended n1, queued n1, disk n1, quorum n1/);
    const [, , queued, disk] = counted(explanation);
    assertDisk(disk, 10);
    assert.ok(lengthOf(queued!) > 4000 && lengthOf(queued!) < 6500, `${lengthOf(queued!)} µs`);
  });

  it('tells the error of a command that failed when it was applied', () => {
    const { client } = startWorld(5);
    client.ask('SET', 'k', 'no number');
    const { failed, reply } = explained(client, 'INCR', 'k');
    assert.deepEqual([failed, reply], [true, 'ERR value is not an integer or out of range']);
  });

  it('keeps text as text', () => {
    const { client } = startWorld(6);
    const text = '<b>"ü\u{1f600}\\\n';
    client.ask('SET', 'k', text);
    assert.equal(explained(client, 'GET', 'k').reply, text);
    assert.equal(explained(client, 'GET', 'missing').reply, null);
    client.ask('SET', 'k', 'x'.repeat(5000));
    assert.match(explained(client, 'GET', 'k').reply!, /^x{200}… \(5000 bytes\)$/);
  });

  it('returns the reply itself if the command never ran', () => {
    const { world, client } = startWorld(7);
    const cases: [string[], RegExp][] = [
      [['SET', 'k'], /^-ERR wrong number of arguments for 'set'/],
      [['NONSENSE'], /^-ERR unknown command 'NONSENSE'/],
      [['SET', 'k', 'v', 'EX', '0'], /^-ERR invalid expire time/],
      [['PING'], /^-ERR EXPLAIN can't run PING: it doesn't go through the log/],
      [['EXPLAIN', 'GET', 'k'], /^-ERR EXPLAIN can't run EXPLAIN/],
      [['RECENT', 'COUNT'], /^-ERR syntax error/],
      [['RECENT', 'COUNT', '-1'], /^-ERR value is not an integer/],
    ];
    for (const [args, expected] of cases) assert.match(client.ask('EXPLAIN', ...args), expected);
    const follower = world.client(world.followers[0]!);
    assert.equal(follower.ask('EXPLAIN', 'SET', 'k', 'v'), follower.ask('SET', 'k', 'v'));
    client.ask('MULTI');
    assert.match(client.ask('EXPLAIN', 'SET', 'k', 'v'), /not allowed inside a transaction/);
    client.ask('DISCARD');
    for (const node of world.followers) world.kill(node);
    assert.match(client.ask('EXPLAIN', 'SET', 'k', 'v'), /^-UNKNOWN /);
  });

  it('is forwarded whole, so the leader explains it', () => {
    const world = new World(8, 3);
    world.follower = 'proxy';
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const explanation = explained(world.client(world.followers[0]!), 'SET', 'k', 'v');
    assert.equal(explanation.leader, leader.member.name);
  });

  it('keeps the order of replies, and refuses too many at once', () => {
    const { world, client } = startWorld(9);
    for (let i = 1; i <= 200; i++) client.send(...(i % 2 === 0 ? ['EXPLAIN'] : []), 'INCR', 'n');
    assert.ok(world.until(() => client.replies.length === 200));
    let refused = 0;
    let n = 0;
    for (const reply of client.replies) {
      if (reply.kind === 'error') {
        assert.match(reply.text, /^TRYAGAIN too many commands are being explained/);
        refused++;
      } else if (reply.kind === 'integer') assert.equal(reply.value, ++n);
      else if (reply.kind === 'bulk') {
        assert.equal(JSON.parse(Buffer.from(reply.bytes).toString()).reply, String(++n));
      }
    }
    assert.equal(n + refused, 200);
  });

  it('hashes a new password before the log gets it', () => {
    const { client } = startWorld(10);
    assert.equal(explained(client, 'ACL', 'SETUSER', 'ann', 'on', '>secret', '+@all').reply, 'OK');
    assert.match(client.ask('ACL', 'GETUSER', 'ann'), /passwords \[\$fake/);
    assert.equal(client.ask('AUTH', 'ann', 'secret'), '+OK');
  });
});

describe('EXPLAIN RECENT', () => {
  const recent = (client: SimClient, ...options: readonly string[]): readonly Explanation[] =>
    JSON.parse(client.ask('EXPLAIN', 'RECENT', ...options).slice(1));

  it('returns the slowest commands of ten minutes, without keys and values', { skip: slow }, () => {
    const { world, client, leader } = startWorld(11);
    for (const delayMs of [0, 40, 20]) {
      world.run(300);
      for (const node of world.nodes) node.diskDelayMs = delayMs;
      client.ask('SET', 'private-key', `private-${delayMs}`);
    }
    for (const node of world.nodes) node.diskDelayMs = 0;
    const commands = recent(client);
    for (const command of commands) assertAddsUp(command);
    const times = commands.map(({ totalUs }) => Math.floor(totalUs / 10_000));
    assert.deepEqual(times, [4, 2, 0]);
    assert.doesNotMatch(JSON.stringify(commands), /private/);
    assert.equal(recent(client, 'COUNT', '1').length, 1);
    assert.deepEqual(recent(world.client(world.followers[0]!)), []);
    assert.equal(world.leader, leader);
    world.run(TEN_MINUTES);
    assert.deepEqual(recent(client), []);
  });

  it('has a sample of many commands, so that the others cost nothing', { skip: slow }, () => {
    const { world, client } = startWorld(12);
    world.run(300);
    for (let i = 0; i < 500; i++) client.ask('SET', 'k', 'v');
    const passedMs = 500 * 3;
    const { length } = recent(client, 'COUNT', '100');
    assert.ok(length > 0 && length <= 1 + passedMs / 250, `${length} samples`);
  });

  it('goes on after commands that this node could not run', () => {
    const { world, leader } = startWorld(13);
    const follower = world.followers[0]!;
    assert.match(world.client(follower).ask('SET', 'k', 'v'), /^-MOVED/);
    world.kill(leader);
    const next = world.elect();
    world.run(300);
    const client = world.client(next);
    client.ask('SET', 'k', 'v');
    assert.equal(recent(client).length, 1);
  });
});

describe('STATUS', () => {
  it('says who has the vote of a node', { skip: slow }, () => {
    const { world, leader } = startWorld(15);
    const votes = world.nodes.map((node) => {
      const { term, votedFor } = JSON.parse(world.client(node).ask('STATUS').slice(1));
      return { term, votedFor };
    });
    const { term } = votes[0]!;
    const { name } = leader.replica!.view.self;
    // A majority has elected the leader. Another vote may have been too late.
    const given = votes.filter((vote) => vote.votedFor === name && vote.term === term);
    assert.ok(given.length >= 2, JSON.stringify(votes));
  });

  it('has what is on disk, and counters and latencies of commands', { skip: slow }, () => {
    const { world, client, leader } = startWorld(14);
    const status = () => JSON.parse(client.ask('STATUS').slice(1));
    world.run(2000);
    const before = status();
    assert.equal(before.latency, null);
    assert.equal(before.durableIndex, before.lastIndex);
    leader.diskDelayMs = 5;
    for (const node of world.followers) node.diskDelayMs = 50;
    for (let i = 0; i < 10; i++) client.ask('SET', 'k', 'v');
    const after = status();
    assert.equal(after.commands - before.commands, 10);
    const { p50Ms, p99Ms } = after.latency;
    assert.ok(p50Ms > 45 && p50Ms <= p99Ms && p99Ms < 60, `${p50Ms}, ${p99Ms}`);
    const fsyncMs = (after.fsyncMs - before.fsyncMs) / (after.fsyncs - before.fsyncs);
    assert.ok(fsyncMs > 5 && fsyncMs < 6, `${fsyncMs} ms`);
    world.client(leader).send('SET', 'k', 'v');
    assert.ok(world.until(() => leader.replica!.view.lastIndex > after.lastIndex));
    assert.ok(status().durableIndex < status().lastIndex);
  });
});
