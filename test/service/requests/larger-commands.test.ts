import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

function start(limits: Limits, size = 3): World {
  const world = new World(1, size, limits);
  world.follower = 'proxy';
  world.secret = bytesOf('a secret that all members have');
  world.startAll();
  world.elect();
  world.run(500);
  return world;
}

/** As `ask`, for more words than a call of a function can have. */
function askLong(world: World, client: SimClient, words: readonly string[]): string {
  const { length } = client.replies;
  client.raw(encodeRequest(words));
  world.until(() => client.replies.length > length);
  return show(client.replies[length]!);
}

const names = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);
const notices = ({ logs }: Node) => logs.filter(({ event }) => event === 'limit-reached');

describe('with the default limits', () => {
  test('the longest entry reaches all nodes through a follower, also one that was down', {
    skip: slow,
  }, () => {
    const world = start(defaultLimits);
    const [follower, late] = world.followers as [Node, Node];
    world.kill(late);
    const value = new Uint8Array(4 * MIB - KIB).fill(118);
    const client = world.client(follower);
    assert.equal(client.ask('MSET', 'a', value, 'b', value, 'c', value), '+OK');
    world.kill(follower);
    for (const node of [follower, late]) world.start(node);
    world.until(() => world.nodes.every(({ machine }) => machine.size === 3), 20_000);
  });

  const [keysMax, guardsMax, commandsMax, argumentsMax] = [131_072, 16_384, 32_768, 327_680];
  const counts = `${keysMax} keys, ${guardsMax} watched keys and ${commandsMax} commands`;
  test(`a command may have ${counts}`, { skip: slow }, () => {
    const world = start(defaultLimits, 1);
    const client = world.client(world.leader!);
    const ask = (words: readonly string[]) => askLong(world, client, words);
    const tooMany = (what: string, max: number) =>
      `-ERR too many ${what}: ${max + 1}; the limit is ${max}`;

    const keys = names(keysMax);
    assert.equal(client.ask('MSET', 'k1', 'v', keys.at(-1)!, 'v'), '+OK');
    assert.equal(ask(['DEL', ...keys]), ':2');
    assert.equal(ask(['DEL', 'k', ...keys]), tooMany('keys', keysMax));
    assert.match(notices(world.leader!)[0]!.message, /Split/);
    const script = ['EVAL', 'return 1', '0', ...Array<string>(argumentsMax - 2).fill('')];
    assert.equal(ask(script), tooMany('arguments', argumentsMax));

    assert.equal(ask(['WATCH', ...names(guardsMax)]), '+OK');
    assert.equal(ask(['WATCH', 'k0', 'other']), tooMany('keys', guardsMax));
    const transaction = (guards: number, commands: number) => [
      'TRANSACTION',
      ...Array(guards).fill(['IFREV', 'missing', '0']).flat(),
      ...Array(commands).fill(['2', 'INCR', 'count']).flat(),
    ];
    assert.equal(ask(transaction(guardsMax + 1, 1)), tooMany('keys', guardsMax));
    assert.equal(
      ask(transaction(0, commandsMax + 1)),
      `-ERR too many commands in the transaction; the limit is ${commandsMax}`,
    );
    assert.ok(ask(transaction(guardsMax, commandsMax)).endsWith(`:${commandsMax}]`));
  });

  test('a key that is watched again counts once, and keeps its first revision', () => {
    const world = start({ ...smallLimits, commandKeysMax: 3 }, 1);
    const client = world.client(world.leader!);
    assert.equal(client.ask('WATCH', 'a', 'b'), '+OK');
    client.ask('SET', 'a', 'changed');
    assert.equal(client.ask('WATCH', 'a', 'b', 'c', 'c'), '+OK');
    client.ask('MULTI');
    client.ask('SET', 'written', 'v');
    assert.doesNotMatch(client.ask('EXEC'), /^-/);
    assert.equal(client.ask('EXISTS', 'written'), ':0');

    client.ask('WATCH', 'a', 'b', 'c');
    client.ask('SELECT', '1');
    assert.equal(client.ask('WATCH', 'a'), '-ERR too many keys: 4; the limit is 3');
  });

  test('a follower forwards a transaction whose command has more arguments than a call can', {
    skip: slow,
  }, () => {
    const world = start(defaultLimits, 2);
    const client = world.client(world.followers[0]!);
    const count = 200_000;
    assert.equal(client.ask('MULTI'), '+OK');
    const script = ['EVAL', 'return #ARGV', '1', 'k', ...Array<string>(count).fill('')];
    assert.equal(askLong(world, client, script), '+QUEUED');
    assert.equal(client.ask('EXEC'), `[:${count}]`);
  });
});

describe('the first refusal for each limit', () => {
  test('is logged once, with what to do, and without the data', () => {
    const limits = { ...smallLimits, commandKeysMax: 2, argumentsMax: 200 };
    const world = start(limits, 1);
    const node = world.leader!;
    const client = world.client(node);
    const long = 'secret'.repeat(3000);
    client.ask('CONFIG', 'SET', 'script-steps-max', '1000');
    const expected: Record<string, readonly string[]> = {
      keyBytesMax: ['GET', long],
      valueBytesMax: ['EVAL', "redis.call('HSET', 'job', 'data', ARGV[1])", '0', long],
      entryBytesMax: ['PUBLISH', 'secret', long.repeat(3)],
      commandKeysMax: ['DEL', 'a', 'b', 'c'],
      argumentsMax: ['SADD', 'set', ...names(200)],
      transactionCommandsMax: ['TRANSACTION', ...names(33).flatMap((key) => ['2', 'GET', key])],
      stepsMax: ['TRANSACTION', '3', 'EVAL', 'while true do end', '0'],
      memoryBytesMax: ['EVAL', "return ('x'):rep(1e9)", '0'],
      maxmemory: ['SET', 'other', 'v'],
    };
    client.ask('SET', 'k', 'v');
    client.ask('GET');
    for (const [limit, words] of Object.entries(expected)) {
      if (limit === 'maxmemory') client.ask('CONFIG', 'SET', 'maxmemory', '1');
      client.ask(...words);
      client.ask(...words);
    }
    assert.deepEqual(
      notices(node).map(({ fields }) => fields['limit']),
      Object.keys(expected),
    );
    const messages = notices(node).map(({ message }) => message);
    assert.match(messages[1]!, /value is 18000 bytes; the limit is 16384. Raise --value-bytes-max/);
    assert.doesNotMatch(messages.join(), /secret/);
  });
});
