import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TypedTransaction } from '../../../src/cli/prompt/typed-transaction.ts';
import type { Client } from '../../../src/client/client.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';

/** Types lines into a transaction, and returns what the client was asked and the replies. */
async function typed(...lines: string[]): Promise<{ asked: unknown[]; replies: string[] }> {
  const asked: unknown[] = [];
  const revision: RespValue = { kind: 'integer', value: 7 };
  const client = {
    command: async (args: readonly string[]) => {
      asked.push(args);
      if (args.includes('refused')) throw new Error('NOPERM');
      return { kind: 'array', items: [revision] };
    },
  } as unknown as Client;
  const transaction = new TypedTransaction();
  const replies: string[] = [];
  for (const line of lines) {
    const reply = await Promise.try(() => transaction.take(client, line.split(' '), {})).catch(
      ({ message }) => message,
    );
    const isText = typeof reply === 'string' || reply === null;
    replies.push(isText ? String(reply) : 'text' in reply ? reply.text : reply.kind);
  }
  return { asked, replies };
}

test('a typed transaction is sent as one command by EXEC, with its watched keys', async () => {
  const { asked, replies } = await typed('GET a', 'WATCH a', 'MULTI', 'SET a 1', 'INCR a', 'EXEC');
  assert.deepEqual(replies, ['null', 'OK', 'OK', 'QUEUED', 'QUEUED', 'array']);
  assert.deepEqual(asked, [['KEYREV', 'a'], 'TRANSACTION IFREV a 7 3 SET a 1 2 INCR a'.split(' ')]);
});

test('a typed transaction with a mistake is dropped as a whole', async () => {
  const { asked, replies } = await typed(
    'MULTI',
    'SET a 1',
    'GET',
    'PING',
    'MULTI',
    'EXEC',
    'EXEC',
  );
  assert.deepEqual(asked, []);
  assert.deepEqual(replies.slice(2), [
    "ERR wrong number of arguments for 'get' command",
    "ERR PING can't be in a transaction here",
    'ERR MULTI calls can not be nested',
    'EXECABORT Transaction discarded because of previous errors.',
    'ERR EXEC without MULTI',
  ]);
});

test('EXEC sends nothing after a WATCH that was refused, unless UNWATCH or DISCARD came first', async () => {
  const aborted = 'EXECABORT Transaction discarded because of previous errors.';
  for (const watch of ['WATCH refused', 'WATCH refused;WATCH a', 'WATCH']) {
    const ended = await typed(...watch.split(';'), 'MULTI', 'SET a 1', 'EXEC', 'MULTI', 'EXEC');
    assert.deepEqual(ended.replies.slice(-5), ['OK', 'QUEUED', aborted, 'OK', 'array'], watch);
    for (const end of ['UNWATCH', 'MULTI;DISCARD']) {
      const lines = [...watch.split(';'), ...end.split(';'), 'MULTI', 'SET a 1', 'EXEC'];
      assert.equal((await typed(...lines)).replies.at(-1), 'array', lines.join());
    }
  }
  assert.equal((await typed('MULTI', 'WATCH a', 'SET a 1', 'EXEC')).replies.at(-1), aborted);
});
