import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { sleep, until } from '../../until.ts';
import { OneNode } from './one-node.ts';

const node = new OneNode();

describe('a program', () => {
  it('ends when it waits for nothing, whatever is open', { skip: slow }, async () => {
    const run = node.program(`
      await db.set('flag:a', '1');
      await db.subscribe('news');
      await db.changes('flag:');
      const flags = await db.map('flag:').mirror();
      console.log(flags.get('a'));`);
    assert.deepEqual(await run.exited, [0, null]);
    assert.equal(run.text, '1\n');
  });

  it('goes on while it iterates over messages or changes', { skip: slow }, async () => {
    const db = node.connect();
    for (const [open, act] of [
      [`db.subscribe('held')`, () => db.publish('held', 'hello')],
      [`db.changes('held')`, () => db.set('held', 'hello')],
    ] as const) {
      const run = node.program(`
        const found = await ${open};
        console.log('ready');
        for await (const one of found) { console.log(one.value ?? one); break; }`);
      await until(
        () => run.text === 'ready\n',
        () => `a program that is ready: ${run.text}`,
      );
      // Without the iteration, it would end at once.
      const isOver = await Promise.race([
        run.exited.then(() => true),
        sleep(300).then(() => false),
      ]);
      assert.equal(isOver, false);
      await act();
      assert.deepEqual(await run.exited, [0, null]);
      assert.equal(run.text, 'ready\nhello\n');
    }
  });
});

describe('a closed client', () => {
  it('ends iterations, mirrors, elections and the wait for a lock', async () => {
    const [db, other] = [node.connect(), node.connect()];
    const messages = (await db.subscribe('news'))[Symbol.asyncIterator]();
    const changes = (await db.changes('quiet:'))[Symbol.asyncIterator]();
    const next = [messages.next(), changes.next()];
    const problems: Error[] = [];
    await db.map('closed:').mirror({ onProblem: (error) => problems.push(error) });
    await using _ = await other.lock('closed');
    const lock = db.lock('closed');
    const election = db.elect('closed', {}, () => {});
    db.close();
    for (const { done } of await Promise.all(next)) assert.equal(done, true);
    await assert.rejects(lock, /the client is closed/);
    await election.ended;
    assert.deepEqual(problems, []);
  });
});
