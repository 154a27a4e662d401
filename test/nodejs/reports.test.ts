import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { it } from 'node:test';
import type { CommandReport } from '../../src/client/reports.ts';
import { OneNode } from '../client/database/one-node.ts';

const node = new OneNode();

it('commands, connections and the leader are reported, without keys and values', async () => {
  const db = node.connect();
  const request = new AsyncLocalStorage<string>();
  const found: [string, unknown, string | undefined][] = [];
  const take = (message: unknown, name: string | symbol) => {
    found.push([String(name), message, request.getStore()]);
  };
  const names = ['dkvs:command', 'dkvs:connection', 'dkvs:leader'];
  for (const name of names) subscribe(name, take);
  await request.run('request 1', () => db.set('secret-key', 'secret-value'));
  await assert.rejects(request.run('request 2', () => db.increment('secret-key')));
  await db.subscribe('secret-channel');
  db.close();
  for (const name of names) unsubscribe(name, take);
  await node.connect().get('secret-key');

  const { address } = node;
  const commands = found.filter(([name]) => name === 'dkvs:command');
  assert.deepEqual(
    commands.map(([, message, store]) => {
      const { durationMs, ...rest } = message as CommandReport;
      assert.ok(durationMs > 0 && durationMs < 30_000);
      return [rest, store];
    }),
    [
      [{ name: 'SET', node: address, outcome: 'OK' }, 'request 1'],
      [{ name: 'INCRBY', node: address, outcome: 'REPLY' }, 'request 2'],
    ],
  );
  assert.deepEqual(
    found.filter(([name]) => name !== 'dkvs:command').map(([name, message]) => [name, message]),
    [
      ['dkvs:connection', { node: address, state: 'open', reason: '' }],
      ['dkvs:leader', { node: address }],
      ['dkvs:connection', { node: address, state: 'open', reason: '' }],
      ['dkvs:connection', { node: address, state: 'closed', reason: 'the client was closed' }],
      ['dkvs:connection', { node: address, state: 'closed', reason: 'the client was closed' }],
    ],
  );
  assert.doesNotMatch(JSON.stringify(found), /secret/);
});
