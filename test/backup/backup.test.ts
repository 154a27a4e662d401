import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, describe, it } from 'node:test';
import { chooseNode } from '../../src/backup/snapshot/fetch.ts';
import { main } from '../../src/cli/main.ts';
import { type MemberStatus, unreachable } from '../../src/client/members/member-reports.ts';
import { NodeClock } from '../../src/nodejs/time/clock.ts';
import { slow } from '../amount.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { type Answer, bulk, FakeServer } from '../cli/fake-server.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { until } from '../until.ts';
import { backupOf } from './backup-file.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-backup-'));
after(() => rmSync(root, { recursive: true, force: true }));

const BLOCK_BYTES = 200;
const HEADER_BYTES = 512;
const pairs = Array.from({ length: 60 }, (_, i) => [`key ${i}`, `value ${i}`] as const);
const POINT = 50;
/** Snapshots of the same state by two nodes. */
const files = [101, 102].map((id) => backupOf(pairs, { id, blockBytes: BLOCK_BYTES }));

interface FakeNode {
  readonly file: Uint8Array;
  readonly id: number;
  /** Its reply to a READ instead of the chunk; null: none. @param at counts the READs from 0. */
  readonly read?: (at: number, chunk: Buffer) => Buffer | string | null;
  /** If set, BEGIN gets no reply, and neither does a STATUS for which it returns true. */
  readonly frozen?: () => boolean;
}

/** The READs that all nodes received, as "id offset". */
let reads: string[] = [];
const servers: FakeServer[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) await server.close();
  reads = [];
});

/** Starts a leader, n1, and these followers. @returns the --connect flag. */
async function cluster(...followers: readonly FakeNode[]): Promise<string> {
  const members: { name: string; address: string }[] = [];
  const statusOf = (at: number) =>
    bulk(
      JSON.stringify({
        ...{ name: `n${at + 1}`, address: members[at]!.address, phase: 'running', term: 3 },
        // The first follower has applied most.
        ...{ role: at === 0 ? 'leader' : 'follower', lastApplied: 100 - at, commitIndex: 7 },
        members,
      }),
    );
  const leader: Answer = ([name, sub]) => {
    if (name === 'STATUS') return statusOf(0);
    if (name === 'DBSIZE') return ':60\r\n';
    return name === 'BACKUP' && sub === 'POINT' ? `:${POINT}\r\n` : '-NOBACKUP not here\r\n';
  };
  const answers = [leader, ...followers.map((node, i) => serve(node, () => statusOf(i + 1)))];
  for (const [i, answer] of answers.entries()) {
    const server = await FakeServer.listen(answer);
    servers.push(server);
    members.push({ name: `n${i + 1}`, address: server.address });
  }
  return `--connect=${members[0]!.address}`;
}

function serve(
  { file, id, read = (_, chunk) => chunk, frozen }: FakeNode,
  status: () => string,
): Answer {
  let count = 0;
  return ([name, sub, ...args]) => {
    if (name === 'STATUS') return frozen?.() === true ? null : status();
    if (sub === 'BEGIN') {
      if (frozen !== undefined) return null;
      assert.deepEqual(args, ['AFTER', `${POINT}`]);
      const fields = { index: 60, term: 3, id, bytes: file.length };
      const parts = Object.entries(fields).map(([field, value]) => `${bulk(field)}:${value}\r\n`);
      return `*8\r\n${parts.join('')}`;
    }
    reads.push(args.join(' '));
    assert.equal(args[0], `${id}`, 'the id of its own snapshot');
    const offset = Number(args[1]);
    const end = offset === 0 ? HEADER_BYTES : Math.min(offset + BLOCK_BYTES + 8, file.length);
    const said = read(count++, Buffer.from(file.subarray(offset, chunkEnd(file, offset, end))));
    if (said === null || typeof said === 'string') return said;
    return Buffer.concat([Buffer.from(`$${said.length}\r\n`), said, Buffer.from('\r\n')]);
  };
}

/** The last block is shorter than the others, and the footer has 32 bytes. */
function chunkEnd(file: Uint8Array, offset: number, end: number): number {
  const footerAt = file.length - 32;
  return offset < footerAt ? Math.min(end, footerAt) : file.length;
}

const backup = (...argv: string[]) => runDkvs(['backup', ...argv]);

let names = 0;
const newPath = (): string => join(root, `b${++names}`);
const leftovers = (): readonly string[] =>
  readdirSync(root).filter((name) => name.endsWith('.part'));

const [first, second] = [
  { file: files[0]!, id: 101 },
  { file: files[1]!, id: 102 },
];

describe('dkvs backup', () => {
  it('reads from the follower that has applied most', { skip: slow }, async () => {
    const path = newPath();
    const { code, out, err } = await backup(path, '--json', await cluster(first, second));
    assert.equal(code, 0, err);
    assert.deepEqual(Buffer.compare(readFileSync(path), files[0]!), 0);
    const { tookMs, ...facts } = JSON.parse(out);
    assert.ok(tookMs >= 0);
    assert.deepEqual([facts.node, facts.id, facts.keys, facts.revision], ['n2', 101, 60, 60]);
    assert.deepEqual(leftovers(), []);
  });

  it('reads from the node that --node names, or says why it could not', async () => {
    const path = newPath();
    const other = await backup(path, '--json', '--node=n3', await cluster(first, second));
    assert.equal(JSON.parse(other.out).node, 'n3');
    const leader = await backup(newPath(), '--node=n1', await cluster(first));
    assert.equal(leader.code, 5);
    assert.match(leader.err, /n1 failed: NOBACKUP not here; starting again/);
    assert.match(leader.err, /n1 couldn't send a backup \(n1: NOBACKUP/);
    assert.deepEqual(leftovers(), []);
  });

  it('names the members if --node is none of them, even while some are down', async () => {
    const connect = await cluster(first, second);
    await servers[1]!.close();
    for (const nodes of [connect, `${connect},127.0.0.1:1`]) {
      const { code, err } = await backup(newPath(), '--node=n9', nodes);
      assert.equal(code, 5);
      assert.match(err, /dkvs: No member is named n9 \(members: n1, n2, n3\)\.\n/);
    }
    assert.deepEqual(leftovers(), []);
  });

  const faults: [string, NonNullable<FakeNode['read']>, RegExp][] = [
    [
      'a corrupt byte',
      (at, chunk) => {
        if (at === 3) chunk[40]! ^= 1;
        return chunk;
      },
      /block 2 is corrupt/,
    ],
    ['half a chunk', (at, chunk) => (at === 3 ? chunk.subarray(0, 50) : chunk), /half a chunk/],
    ['an error', (at, chunk) => (at === 3 ? '-NOBACKUP idle\r\n' : chunk), /NOBACKUP idle/],
    ['nothing', (at, chunk) => (at === 3 ? '$0\r\n\r\n' : chunk), /no chunk/],
  ];
  for (const [what, read, why] of faults) {
    it(`starts again from another node after ${what}`, async () => {
      const path = newPath();
      const { code, out, err } = await backup(
        path,
        '--json',
        await cluster({ ...first, read }, second),
      );
      assert.equal(code, 0, err);
      assert.match(err, why);
      assert.equal(JSON.parse(out).id, 102);
      assert.deepEqual(Buffer.compare(readFileSync(path), files[1]!), 0);
      assert.equal(
        reads.find((one) => one.startsWith('102 ')),
        '102 0',
        'the second node was read from the first byte',
      );
    });
  }

  it('rejects a snapshot other than the announced one', async () => {
    const liar = { ...first, file: files[1]! };
    const { code, err, out } = await backup(newPath(), '--json', await cluster(liar, second));
    assert.equal(code, 0, err);
    assert.match(err, /n2 failed: it sent another snapshot/);
    assert.equal(JSON.parse(out).node, 'n3');
  });

  it('gives up on a node that stops answering while it writes the snapshot', {
    skip: slow,
  }, async () => {
    let looks = 0;
    // It answers until it is chosen.
    const frozen = { ...first, frozen: () => looks++ > 1 };
    const { code, out, err } = await backup(newPath(), '--json', await cluster(frozen, second));
    assert.equal(code, 0, err);
    assert.match(err, /n2 failed: it doesn't answer; starting again/);
    assert.equal(JSON.parse(out).node, 'n3');
    assert.ok(looks >= 4, 'it was asked for its status');
  });

  it('leaves no file after Ctrl-C', async () => {
    const silent = { ...first, read: (at: number, chunk: Buffer) => (at >= 5 ? null : chunk) };
    const io = new FakeIo();
    const path = newPath();
    const running = main(['backup', path, await cluster(silent)], io);
    await until(
      () => reads.length >= 6,
      () => 'six reads',
    );
    assert.equal(leftovers().length, 1);
    io.signal('SIGINT');
    assert.equal(await running, 1);
    assert.equal(io.listeners, 0);
    assert.match(io.stderr.text, /interrupted before the output was complete/);
    assert.deepEqual([existsSync(path), leftovers()], [false, []]);
  });

  it('replaces a file only with --force', async () => {
    const path = newPath();
    writeFileSync(path, 'precious');
    const connect = await cluster(first);
    const refused = await backup(path, connect);
    assert.equal(refused.code, 2);
    assert.match(
      refused.err,
      /already exists\n {2}name another file, or add --force to replace it/,
    );
    assert.equal(readFileSync(path, 'utf8'), 'precious');
    assert.equal((await backup(path, '--force', connect)).code, 0);
    assert.equal(readFileSync(path).length, files[0]!.length);
  });

  it('writes to standard output with -, and fails if the node fails', async () => {
    const io = new FakeIo();
    assert.equal(await main(['backup', '-', await cluster(first)], io), 0);
    assert.deepEqual(Buffer.compare(io.stdout.bytes, files[0]!), 0);
    const failing = {
      ...first,
      read: (at: number, chunk: Buffer) => (at === 3 ? '-ERR\r\n' : chunk),
    };
    const { code, err } = await backup('-', await cluster(failing, second));
    assert.equal(code, 5);
    assert.match(err, /The node failed, and standard output is incomplete/);
    assert.equal((await backup('-', '--json', await cluster(first))).code, 2);
  });

  it('makes the node keep the snapshot while the reader is slow', { skip: slow }, async (t) => {
    const timers = t.mock.method(NodeClock.prototype, 'timer').mock;
    const io = new FakeIo();
    let taken = () => {};
    /** The number of the timer for the next read. */
    let next = 0;
    io.stdout.flushed = () =>
      new Promise((resolve) => {
        taken = resolve;
        next = timers.callCount();
      });
    const running = main(['backup', '-', await cluster(first)], io);
    await until(
      () => io.stdout.bytes.length > 0,
      () => 'the first chunk',
    );
    assert.deepEqual(reads, ['101 0']);
    for (const count of [2, 3]) {
      const timer = timers.calls[next]!;
      const [atMs, fire] = timer.arguments;
      assert.ok(atMs - performance.now() <= 20_000);
      next = timers.callCount();
      timer.result!.cancel();
      fire();
      await until(
        () => reads.length === count,
        () => reads.join(),
      );
    }
    assert.deepEqual(reads, ['101 0', '101 0', '101 0']);
    io.stdout.flushed = async () => {};
    taken();
    assert.equal(await running, 0);
    assert.deepEqual(Buffer.compare(io.stdout.bytes, files[0]!), 0);
  });

  it('needs a leader, and says how many nodes are missing', async () => {
    const members = ['n1', 'n2', 'n3'].map((name, i) => ({ name, address: `127.0.0.1:${i + 1}` }));
    const status = { ...members[1], role: 'follower', phase: 'running', members };
    const server = await FakeServer.listen(() => bulk(JSON.stringify(status)));
    servers.push(server);
    const { code, err } = await backup(newPath(), '--timeout=300ms', `--connect=${server.address}`);
    assert.equal(code, 5);
    assert.match(err, /dkvs: No leader: 1 of 3 nodes reachable, 2 needed\.\n/);
    const nowhere = await backup(newPath(), '--timeout=100ms', '--connect=127.0.0.1:1');
    assert.equal(nowhere.code, 5);
    assert.match(nowhere.err, /dkvs: No node reachable \(\S+: connection refused\)\.\n/);
    assert.deepEqual(leftovers(), []);
  });
});

describe('the node to read from', () => {
  const node = (name: string, more: Partial<MemberStatus>): MemberStatus => ({
    ...unreachable(`${name}:7001`, name),
    role: 'follower',
    phase: 'running',
    lastApplied: 10,
    suspect: false,
    ...more,
  });
  const chosen = (statuses: readonly MemberStatus[], failed: readonly string[] = []) =>
    chooseNode(statuses, new Set(failed))?.name ?? null;

  it('is a healthy follower, or the leader if there is none', () => {
    const leader = node('n1', { role: 'leader', lastApplied: 99 });
    assert.equal(chosen([leader, node('n2', {}), node('n3', { lastApplied: 11 })]), 'n3');
    assert.equal(chosen([leader, node('n2', {}), node('n3', { suspect: true })]), 'n2');
    assert.equal(chosen([leader, node('n2', { phase: 'joining' })]), 'n1');
    assert.equal(chosen([leader, node('n2', { lastApplied: 0 })]), 'n2');
    assert.equal(chosen([leader, node('n2', {})], ['n2:7001', 'n1:7001']), null);
    assert.equal(chosen([unreachable('n1:7001', 'n1')]), null);
  });
});
