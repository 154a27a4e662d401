import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { until } from '../../until.ts';
import { OneNode } from '../database/one-node.ts';

const node = new OneNode();

describe('tx.in', { skip: slow }, () => {
  const second = new OneNode();

  it('tells the queue of another cluster from that of another client', async (t) => {
    const [db, closed] = [node.connect(), node.connect()];
    closed.close();
    const add = (owner: typeof db) => db.transaction((tx) => tx.in(owner.queue('in')).add(1));
    const other = second.connect();
    // A new node serves before it has stored its cluster's id.
    const noId = async () => ({ kind: 'bulk', bytes: Buffer.from('1'.padStart(40, '0')) }) as const;
    t.mock.method(other['caller'], 'command', noId, { times: 1 });
    await assert.rejects(add(other), /another cluster/);
    await Promise.all([add(node.connect()), add(closed)]);
    assert.equal((await db.queue('in').counts()).waiting, 2);
  });
});

it('a user with permissions for one prefix can use queues, schedules and limits', {
  skip: slow,
}, async () => {
  const rules = '~app:* +@all -@admin -@dangerous'.split(' ');
  const admin = node.connect();
  // A new cluster has users once it has raised its feature level.
  await admin.set('ready', 1);
  await admin.call('ACL', 'SETUSER', 'app', 'on', '>secret', ...rules);
  const db = node.connect({ user: 'app', password: 'secret' });
  const problems: string[] = [];
  const onProblem = ({ message }: Error) => problems.push(message);
  const queue = db.queue<number>('app:mails', { attempts: 2, backoff: 1 });
  const board = db.sortedSet('app:board');
  const worker = queue.work(
    async (n, { tx }) => {
      if (n === 0) throw new Error('no luck');
      tx.in(board).set('jobs', Number(await tx.in(board).score('jobs')) + n);
    },
    { onProblem },
  );
  const schedule = db.every('app:tick', 20, ({ tx }) => tx.set('app:ticked', 1), { onProblem });
  await db.withLock('app:lock', (lock) =>
    db.transaction((tx) => {
      tx.require(lock);
      for (const n of [0, 5]) tx.in(queue).add(n, { delay: 20 });
    }),
  );
  await until(
    async () => {
      const isDone = (await board.score('jobs')) === 5 && (await db.get('app:ticked')) === '1';
      return isDone && (await queue.counts()).failed === 1;
    },
    () => 'the jobs and the schedule',
  );
  await Promise.all([worker.close(), schedule.close()]);
  for await (const { id } of queue.failed())
    assert.ok((await queue.retry(id)) && (await queue.remove(id)));
  assert.equal((await db.limit('app:login', { count: 1, per: '1s' })).allowed, true);
  assert.deepEqual(problems, ['no luck', 'no luck']);
  await assert.rejects(db.queue('other').add(1), { replyCode: 'NOPERM' });
});

it('a worker and a schedule keep a program running until they are closed', {
  skip: slow,
}, async () => {
  const program = node.program(`
    const queue = db.queue('own');
    const worker = queue.work(() => { console.log('job'); void worker.close(); });
    const schedule = db.every('own', 100, async () => {
      void schedule.close();
      await queue.add(1, { delay: 200 });
    });`);
  assert.deepEqual([await program.exited, program.text], [[0, null], 'job\n']);
});

it("a handler that never returns doesn't keep a program running after close", {
  skip: slow,
}, async () => {
  const program = node.program(`
    const queue = db.queue('stuck', { lease: '1h', timeout: '1h' });
    await queue.add(1);
    queue.work((_, { signal }) => new Promise(() => {
      db.close();
      console.log(signal.aborted);
    }));`);
  assert.deepEqual([await program.exited, program.text], [[0, null], 'true\n']);
});
