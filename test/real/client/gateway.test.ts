import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createConnection, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { Operator } from '../operator.ts';
import { STEADY_MS } from '../timing.ts';

describe('a cluster whose members have addresses that lead elsewhere from here', () => {
  let operator: Operator;
  /** Where a member really accepts clients. n1 leads, and only n2 forwards. */
  const door = (n: number) => operator.address(n + 3);
  const dkvs = (words: string, n = 2) =>
    operator.run(`dkvs ${words} --timeout 20s --connect ${door(n)}`);

  const port = (n: number) => Number(operator.address(n).split(':')[1]);
  /** At the leader's address, followers find the leader, and DKVS's own clients find another cluster. */
  const junction = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (greeting) => {
      const target = createConnection(port(greeting.includes('ordered') ? 10 : 4), '127.0.0.1');
      target.write(greeting);
      pipeline(socket, target, socket, () => {});
    });
  });

  before(async () => {
    operator = await Operator.create();
    await once(junction.listen(port(1), '127.0.0.1'), 'listening');
    const peerPort = (n: number) => port(n + 6);
    const list = [1, 2, 3].map((n) => `n${n}=${operator.address(n)}@${peerPort(n)}`).join(',');
    const members = ['--prefer-leader', '--follower proxy', ''].map((flag, i) => {
      const place = `--listen ${door(i + 1)}@${peerPort(i + 1)}`;
      const usual = `--cluster ${list} --election-timeout ${STEADY_MS}`;
      return operator.serve(
        `dkvs serve --name n${i + 1} --data n${i + 1} ${usual} ${place} ${flag}`,
      );
    });
    await Promise.all(members);
    await operator.serve(`dkvs serve --name n1 --data other --cluster n1=${operator.address(10)}`);
    await until(
      async () => /^n1 .* leader /m.test(await dkvs('status', 1)),
      () => 'n1 to lead',
    );
    const db = connect(door(2));
    await until(
      async () => !/^0{32}/.test(await db.call<string>('CLUSTER', 'MYID')),
      () => 'n2 to know the id of its cluster',
    ).finally(() => db.close());
  });
  after(async () => {
    await operator.close();
    await once(junction.close(), 'close');
  });

  it('serves the library and the command line through a follower', async (t) => {
    const db = connect(door(2));
    t.after(() => db.close());
    await db.set('a', 'from the library');
    assert.equal(await dkvs('get a'), 'from the library\n');
    assert.equal(await dkvs('get a', 1), 'from the library\n');
  });

  it('gives a backup with the latest write through any follower', async () => {
    for (const n of [2, 3]) {
      await dkvs(`set k${n} v`, 1);
      const keys = Number(await dkvs('dbsize', 1));
      assert.match(await dkvs(`backup b${n}`, n), new RegExp(`^b${n}: ${keys} key`));
    }
  });

  it('is shown as working', async () => {
    const [forwarding, redirecting] = [await dkvs('status'), await dkvs('status', 3)];
    assert.match(forwarding, /^n1 .* it belongs to another cluster$/m);
    assert.match(forwarding, /The cluster works, but its leader, n1, .* n2 forwards/);
    assert.match(redirecting, /The cluster works.*--follower proxy/s);
    assert.doesNotMatch(forwarding + redirecting, /recover|member move/);
  });
});

it('a blocking pop leaves a leader that was stopped by a signal', (t) =>
  withCluster({}, async (cluster) => {
    await cluster.levelRaised();
    const leader = await cluster.leader();
    const db = connect(cluster.address(leader), { ...cluster.libraryOptions(), timeout: '1m' });
    t.after(() => db.close());
    const popped = db.call('BLPOP', 'list', 0);
    await until(
      async () => /flags=b/.test(await db.call<string>('CLIENT', 'LIST')),
      () => 'the pop to wait',
    );
    process.kill(cluster.pid(leader), 'SIGSTOP');
    try {
      await db.call('RPUSH', 'list', 'a');
      assert.deepEqual(await popped, ['list', 'a']);
    } finally {
      process.kill(cluster.pid(leader), 'SIGCONT');
    }
  }));
