import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { RespParser } from '../../../src/protocol/resp/request-parser.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { World } from '../../replica/world.ts';
import { LoneConnection } from '../lone-connection.ts';

test('the work of one request is limited', () => {
  const world = new World(1, 1);
  world.startAll();
  const client = world.client(world.elect());
  const many = (count: number, ...words: string[]): string[] => Array(count).fill(words).flat();
  const requests: readonly (readonly string[])[] = [
    ['COMMAND', 'INFO', ...many(200, 'client')],
    ['COMMAND', 'DOCS', ...many(200, 'client')],
    ['COMMAND', 'GETKEYS', 'DEL', ...many(9000, 'k')],
    ['CONFIG', 'GET', ...many(200, '*')],
    ['INFO', ...many(200, 'raft')],
    ['HELLO', '2', ...many(200, 'SETNAME', 'x')],
    ['CLIENT', 'KILL', ...many(200, 'ID', '99')],
    ['CLIENT', 'LIST', 'ID', ...many(9000, '1')],
    ['CLIENT', 'CAPA', ...many(200, 'x')],
  ];
  for (const request of requests) {
    assert.match(client.ask(...request), /^-ERR wrong number of arguments for '/, request[1]);
  }
  const long = '*?'.repeat(1000);
  const tooLong = '-ERR pattern is 2000 bytes; the limit is 256';
  assert.equal(client.ask('CONFIG', 'GET', long), tooLong);
  assert.equal(client.ask('COMMAND', 'LIST', 'FILTERBY', 'PATTERN', long), tooLong);
  assert.match(client.ask('CONFIG', 'GET', '*a'.repeat(120)), /^\[\]$/);
});

test('a slow command takes more from the budget of a turn', () => {
  const world = new World(2, 1);
  world.startAll();
  const { view } = world.elect().replica!;
  const lone = new LoneConnection(view);
  const cost = (line: string) => {
    lone.share = 100;
    lone.connection.socket.onBytes(encodeRequest(line.split(' ')));
    return 100 - lone.share;
  };
  // One more each time, to find that there is no further command.
  assert.deepEqual([cost('PING'), cost('CLUSTER INFO'), cost('TIME')], [2, 17, 2]);
});

test('a long write that waits for the disk keeps no input, but counts against the limit', (t) => {
  const world = new World(3, 1, defaultLimits);
  world.startAll();
  const node = world.elect();
  world.upgraded();
  const client = world.client(node);
  const feeds = t.mock.method(RespParser.prototype, 'feed').mock;
  const charged = () => node.replica!.service.leftovers().join();
  node.diskDelayMs = 200;
  client.send('SET', 'k', 'v'.repeat(defaultLimits.clientPipelineBytesMax));
  world.run(100);
  assert.deepEqual(client.replies, []);
  assert.equal((feeds.calls[0]!.this as RespParser).heldBytes, 0);
  assert.match(charged(), /^bytes: \d{7}$/);
  world.until(() => client.replies.length > 0);
  assert.equal(charged(), '');
  assert.equal(client.ask('STRLEN', 'k'), `:${defaultLimits.clientPipelineBytesMax}`);
});
