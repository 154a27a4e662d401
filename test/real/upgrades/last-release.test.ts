import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { Client } from '../../../src/client/client.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { LAST_RELEASE } from '../../releases.ts';
import { show } from '../../replica/world.ts';
import { PATIENCE_MS } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { buildRelease, missingRelease } from '../upgrade-build.ts';
import { agree, checked } from './state-checks.ts';

const WORKERS = 3;
/** Rounds of each worker between two steps of the upgrade. The collections soon become large ones. */
const ROUNDS = 15;

const ONCE = { deadlineMs: PATIENCE_MS, exactlyOnce: true } as const;

const RECORD = `
  redis.call('HSET', KEYS[1], ARGV[1], cjson.encode({ round = tonumber(ARGV[1]) }))
  redis.call('XADD', KEYS[2], '*', 'round', ARGV[1])
  return redis.call('INCR', KEYS[3])`;
/** What a script has written before it raises an error is undone. */
const FAIL = `redis.call('RPUSH', KEYS[1], 'undone') error('on purpose')`;

const textOf = (reply: RespValue): string => show(reply).slice(1);

/** A client that alone uses one key of each type, and so knows every reply. The library sends its writes
 *  in a session, so each takes effect once, however often its node is killed. */
class Worker {
  rounds = 0;
  private readonly client: Client;
  private readonly name: string;
  private readonly sha: string;

  constructor(client: Client, name: string, sha: string) {
    this.client = client;
    this.name = name;
    this.sha = sha;
  }

  async round(): Promise<void> {
    const round = this.rounds + 1;
    const member = `${round}`.padStart(40, '0');
    const keys = ['hash', 'stream', 'count'].map((type) => this.key(type));
    await Promise.all([
      this.expect(`:${round}`, 'EVALSHA', this.sha, '3', ...keys, `${round}`),
      this.expect(`:${round}`, 'RPUSH', this.key('list'), member),
      this.expect(':1', 'SADD', this.key('set'), member),
      this.expect(':1', 'ZADD', this.key('zset'), `${round / 4}`, member),
      this.expect(':1', 'RPUSH', this.key('jobs'), member),
    ]);
    await assert.rejects(this.client.command(['EVAL', FAIL, '1', this.key('list')]), /on purpose/);
    await this.expect(`$${member}`, 'LPOP', this.key('jobs'));
    await this.reachLimit();
    this.rounds = round;
  }

  /** Sends a transaction that all nodes must undo. */
  private async reachLimit(): Promise<void> {
    const key = this.key('undone');
    const request = ['TRANSACTION', '2', 'INCR', key, '4', 'SETRANGE', key, '99999999', 'x'];
    await assert.rejects(this.client.command(request), /EXECABORT.*limit valueBytesMax/);
  }

  async verify(): Promise<void> {
    await this.expect(':0', 'EXISTS', this.key('undone'));
    const sizes = { hash: 'HLEN', stream: 'XLEN', list: 'LLEN', set: 'SCARD', zset: 'ZCARD' };
    for (const [type, command] of Object.entries(sizes)) {
      await this.expect(`:${this.rounds}`, command, this.key(type));
    }
    await this.expect(`$${this.rounds}`, 'GET', this.key('count'));
    await this.expect(`$${JSON.stringify({ round: 1 })}`, 'HGET', this.key('hash'), '1');
  }

  close(): void {
    this.client.close();
  }

  private key(type: string): string {
    return `${this.name}:${type}`;
  }

  private async expect(reply: string, ...args: string[]): Promise<void> {
    assert.equal(show(await this.client.command(args)), reply, args.join(' '));
  }
}

/** Runs `step` while the workers work, and until each has done some more rounds after it. */
async function underLoad(workers: readonly Worker[], step: () => Promise<void>): Promise<void> {
  let isOver = false;
  const work = async (worker: Worker) => {
    while (!isOver) await worker.round();
    for (let i = 0; i < ROUNDS; i++) await worker.round();
  };
  const stepped = step().finally(() => {
    isOver = true;
  });
  // After a failure, the step must not start a node that nothing ends.
  await Promise.all([stepped, ...workers.map(work)]).finally(() => stepped);
}

const levelOf = async (cluster: Cluster) =>
  (await cluster.runningStatus(await cluster.leader())).clusterLevel;

const { commit, version, level } = LAST_RELEASE;

describe(`a cluster of version ${version}`, { skip: missingRelease(commit) }, () => {
  it('keeps its collections, scripts and sessions when it is upgraded under load', async (t) => {
    const old = checked(await buildRelease(commit));
    const upgraded = new Set<string>();
    const program = (name: string) => (upgraded.has(name) ? checked(DKVS) : old);
    await withCluster({ program, flags: () => ['--follower=proxy'] }, async (cluster) => {
      const ask = (...args: string[]) => cluster.client.command(args);
      const upgrade = async (name: string, end: 'kill' | 'stop') => {
        await cluster[end](name);
        upgraded.add(name);
        await cluster.start(name);
        await cluster.caughtUp([name]);
      };
      const sha = textOf(await ask('SCRIPT', 'LOAD', RECORD));
      const session = textOf(await ask('ONCE', 'OPEN'));
      const once = (sequence: number) => ask('ONCE', session, `${sequence}`, 'RPUSH', 'once', 'x');
      assert.equal(show(await once(1)), ':1');
      const workers = Array.from(
        { length: WORKERS },
        (_, at) =>
          new Worker(
            connect(cluster.addresses, { ...cluster.libraryOptions(), ...ONCE }),
            `worker${at}`,
            sha,
          ),
      );
      t.after(() => {
        for (const worker of workers) worker.close();
      });
      await underLoad(workers, async () => {});

      // Each build leads the other one for a while.
      const last = await cluster.leader();
      const [first, second] = cluster.others(last) as [string, string];
      await underLoad(workers, () => upgrade(first, 'kill'));
      await agree(cluster);
      await underLoad(workers, () => cluster.makeLeader(first));
      await underLoad(workers, () => upgrade(second, 'stop'));
      await agree(cluster);
      assert.equal(await levelOf(cluster), level);
      await underLoad(workers, () => cluster.makeLeader(last));
      await underLoad(workers, async () => {
        await upgrade(last, 'kill');
        await cluster.levelRaised();
      });
      assert.equal(await levelOf(cluster), FEATURE_LEVEL);
      await agree(cluster);

      await underLoad(workers, async () => {
        assert.equal(show(await ask('COPY', 'once', 'once', 'DB', '1')), ':1');
      });
      await agree(cluster);

      // The nodes start from snapshots, and have what the released build has stored.
      await cluster.killAll();
      await cluster.startAll();
      for (const name of cluster.names) assert.match(cluster.log(name), /Recovered a snapshot/);
      assert.equal(show(await once(1)), ':1');
      assert.equal(show(await once(2)), ':2');
      assert.equal(
        show(await ask('TRANSACTION', '2', 'SELECT', '1', '2', 'LLEN', 'once')),
        '[+OK :1]',
      );
      await underLoad(workers, async () => {});
      for (const worker of workers) await worker.verify();
      await agree(cluster);
    });
  });
});
