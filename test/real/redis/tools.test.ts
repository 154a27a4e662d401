import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { Cluster, USUAL_TIMING, withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { Program } from '../program.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';

const run = promisify(execFile);
const skip = missingTool('redis-cli') || missingTool('redis-benchmark');

describe('the tools of Redis', { skip }, () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ withGateway: true });
  });
  after(() => cluster.close());

  const redisCli = (name: string, ...args: string[]) => redisCliAt(cluster.atNode(name), ...args);

  async function redisCliAt(at: Endpoint, ...args: string[]): Promise<string> {
    const { stdout } = await run('redis-cli', [...at.redisCli, ...args]);
    return stdout.trimEnd();
  }

  it('redis-cli follows redirects to the leader with -c, and prints them without', async () => {
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [string];
    assert.equal(await redisCli(follower, '-c', 'SET', 'greeting', 'hello'), 'OK');
    assert.equal(await redisCli(follower, '-c', 'GET', 'greeting'), 'hello');
    assert.equal(await redisCli(follower, '-c', 'INCR', 'counter'), '1');
    const moved = await redisCli(follower, 'GET', 'greeting');
    // CRC-16 (XMODEM) of the key, modulo 16384.
    assert.equal(moved, `MOVED 12714 ${cluster.address(leader)}`);
    assert.match(await redisCli(leader, 'NONSENSE'), /^ERR unknown command/);
  });

  for (const { endpointOf, options, title } of ENTRANCES) {
    it(`redis-cli uses RESP3 with -3 and gets its hints from COMMAND DOCS, ${title}`, async () => {
      const at = endpointOf(cluster, await cluster.leader(), 'admin');
      assert.equal(await redisCliAt(at, '-3', 'CONFIG', 'GET', 'appendonly'), 'appendonly yes');
      assert.match(await redisCliAt(at, '-3', 'INFO', 'raft'), /^# Raft\r\nraft_name:/);
      assert.equal(await redisCliAt(at, 'WAIT', '2', '5000'), '2');
      const shell = run('redis-cli', at.redisCli, {
        env: { ...process.env, FAKETTY: '1', TERM: 'dumb' },
      });
      shell.child.stdin!.end('help set\nhelp client setinfo\nhelp @cluster\n');
      // biome-ignore lint/suspicious/noControlCharactersInRegex: the colours of a terminal
      const shown = (await shell).stdout.replace(/\u001b\[[0-9;]*m/g, '');
      assert.match(shown, /SET key value \[NX\|XX\|IFEQ value\|/);
      assert.match(shown, /CLIENT SETINFO LIB-NAME libname\|LIB-VER libver\r\n/);
      assert.match(shown, /CLUSTER COUNTKEYSINSLOT slot\r\n/);
    });

    it(`redis-benchmark causes no errors and no election, ${title}`, () =>
      withCluster({ ...USUAL_TIMING, ...options }, async (cluster) => {
        const leader = await cluster.leader();
        const before = await cluster.runningStatus(leader);
        const args = ['-t', 'set,get,incr', '-c', '64', '-n', '5000', '-d', '256', '-r', '10000'];
        // It also sends CONFIG GET, and warns if that is refused.
        const { redisBenchmark } = endpointOf(cluster, leader, 'admin');
        const { stdout, stderr } = await run('redis-benchmark', [...redisBenchmark, '-q', ...args]);
        assert.equal(stderr, '');
        assert.deepEqual(stdout.match(/^(SET|GET|INCR): [\d.]+ requests per second/gm)?.length, 3);
        const now = await cluster.runningStatus(leader);
        assert.deepEqual([now.role, now.term], ['leader', before.term]);
        assert.ok(now.commitIndex >= before.commitIndex + 15_000);
        await cluster.caughtUp();
      }));
  }
});

/** A program of Redis that runs, with pipes for input and output. */
class Piped extends Program {
  constructor(program: 'redis-cli' | 'redis-benchmark', at: Endpoint, ...args: string[]) {
    super([program, ...(program === 'redis-cli' ? at.redisCli : at.redisBenchmark), ...args]);
  }

  get lines(): readonly string[] {
    return this.output.split('\n').slice(0, -1);
  }

  type(bytes: string | Uint8Array): void {
    this.process.stdin!.write(bytes);
  }

  /** Ends the input, and waits for the end of the program. */
  async finish(): Promise<number> {
    this.process.stdin!.end();
    return await this.ended();
  }
}

/** n1 leads, n2 redirects, and n3 forwards. */
function testTools(entrance: Entrance): void {
  let cluster: Cluster;
  const at = (name: string) => entrance.endpointOf(cluster, name);
  before(async () => {
    cluster = await Cluster.start({
      ...entrance.options,
      flags: (name) => (name === 'n3' ? ['--follower=proxy'] : []),
    });
    await cluster.makeLeader('n1');
  });
  after(() => cluster.close());

  it('redis-cli -3 prints maps', async () => {
    const cli = new Piped('redis-cli', at('n1'), '-3', '--no-raw');
    cli.type('HELLO\nGET nothing\n');
    await cli.finish();
    assert.match(cli.output, /^1# "server" => "dkvs"\n/);
    assert.match(cli.output, /\n\d# "proto" => \(integer\) 3\n/);
    assert.equal(cli.lines.at(-1), '(nil)');
  });

  it('redis-cli --pipe sends a thousand commands at once', async () => {
    for (const name of ['n1', 'n3']) {
      const cli = new Piped('redis-cli', at(name), '--pipe');
      for (let i = 0; i < 1000; i++) cli.type(encodeRequest(['SET', `${name}-${i}`, `${i}`]));
      assert.equal(await cli.finish(), 0, cli.output);
      assert.match(cli.output, /errors: 0, replies: 1000/);
      assert.equal((await cluster.ask('n1', 'GET', `${name}-999`)).text, '"999"');
    }
  });

  it('redis-cli --scan and --bigkeys read all keys', async () => {
    for (const key of ['scan-1', 'scan-2', 'scan-3']) await cluster.ask('n1', 'SET', key, 'x');
    for (const name of ['n1', 'n2', 'n3']) {
      const cli = new Piped('redis-cli', at(name), '--scan', '--pattern', 'scan-*');
      assert.equal(await cli.finish(), 0, cli.output);
      assert.deepEqual([...cli.lines].sort(), ['scan-1', 'scan-2', 'scan-3']);
    }
    // Here redis-cli doesn't follow redirects, even with -c, but it prints the leader.
    const redirected = new Piped('redis-cli', cluster.atNode('n2'), '-c', '--bigkeys');
    assert.equal(await redirected.finish(), 1);
    assert.match(redirected.output, new RegExp(`MOVED \\d+ ${cluster.address('n1')}`));
    await cluster.ask('n1', 'SET', 'scan-big', 'x'.repeat(5000));
    const cli = new Piped('redis-cli', at('n3'), '--bigkeys');
    assert.equal(await cli.finish(), 0, cli.output);
    assert.match(cli.output, /Biggest string found so far .*scan-big.* with 5000 bytes/);
  });

  it('redis-cli --stat reads INFO', async () => {
    const cli = new Piped('redis-cli', at('n3'), '--stat', '-i', '0.05');
    await until(
      () => cli.lines.length >= 4 || null,
      () => cli.output,
    );
    await cli.end('SIGKILL');
    // keys, memory, clients, blocked, requests, connections
    assert.match(cli.lines[3]!, /^\d+ +[\d.]+[KMG]? +\d+ +\d+ +\d+ \(\+\d+\) +\d+ *$/);
  });

  it('redis-cli continues after the leader dies', async (t) => {
    const cli = new Piped('redis-cli', at('n3'));
    const typed = async (count: number) => {
      for (let i = 0; i < count; i++) {
        const before = cli.lines.length;
        cli.type('INCR typed\n');
        await until(
          () => cli.lines.length > before || null,
          () => `an answer: ${cli.output}`,
        );
      }
    };
    // Few connections: a busy machine may hold up a node for a second while fifty arrive.
    const load = ['-t', 'get', '-c', '8', '-n', '2000', '-q', '-l'];
    const read = new Piped('redis-benchmark', at('n3'), ...load);
    // The reader starts round after round, and exits at the first error.
    const rounds = () => read.output.match(/GET: [\d.]+ requests per second/g)?.length ?? 0;
    const readsOn = async (count: number) => {
      const wanted = rounds() + count;
      await until(
        () => rounds() >= wanted || read.hasEnded,
        () => `${wanted} rounds of redis-benchmark`,
      );
    };
    t.after(() => read.end('SIGKILL'));
    await readsOn(1);
    await typed(5);
    await cluster.kill('n1');
    assert.equal(read.code, null, 'the reader is still at it');
    await typed(30);
    assert.equal(await cli.finish(), 0);
    // One increment may have been pending, with an unknown outcome.
    const unknown = cli.lines.filter((line) => /^UNKNOWN /.test(line));
    const counts = cli.lines.filter((line) => /^\d+$/.test(line)).map(Number);
    if (entrance.isGateway) assert.deepEqual(unknown, []);
    assert.ok(unknown.length <= 1 && counts.length === 35 - unknown.length, cli.output);
    assert.ok(counts.at(-1)! >= counts.length && counts.at(-1)! <= 35, cli.output);
    // The first of these rounds may have ended before the kill, if its line is printed late.
    await readsOn(2);
    assert.equal(read.code, null, 'reads are asked again: redis-benchmark hears of nothing');
    // With -c, it finds the new leader through a follower that redirects.
    const { stdout } = await run('redis-cli', [...at('n2').redisCli, '-c', 'GET', 'typed']);
    assert.equal(Number(stdout), counts.at(-1));
  });
}

for (const entrance of ENTRANCES)
  describe(`the tools of Redis ${entrance.title}`, { skip }, () => testTools(entrance));
