import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import {
  array,
  bulk,
  error,
  integer,
  map,
  NULL,
  OK,
  type Reply,
} from '../../src/base/replies/reply.ts';
import type { CallCommand } from '../../src/lua/redis/redis-library.ts';
import { evaluate, replyText } from './scripts.ts';

/** A few commands over a map of strings. Times to live are kept, but nothing expires. */
class Store {
  readonly values = new Map<string, string>();
  readonly ttls = new Map<string, number>();

  readonly call: CallCommand = (args) => {
    const [name = '', key = '', ...rest] = args.map((arg) => byteString(arg));
    return this.commands[name.toLowerCase()]?.(key, ...rest) ?? error('ERR unknown command');
  };

  private readonly commands: Record<string, (key: string, ...rest: string[]) => Reply> = {
    get: (key) => (this.values.has(key) ? bulk(this.values.get(key)!) : NULL),
    set: (key, value = '', ...options) => {
      const [nx, px, ttl] = options;
      if (nx === 'NX' && this.values.has(key)) return NULL;
      this.values.set(key, value);
      if (px === 'PX') this.ttls.set(key, Number(ttl));
      return OK;
    },
    del: (key) => integer(this.values.delete(key) ? 1 : 0),
    exists: (key) => integer(this.values.has(key) ? 1 : 0),
    incrby: (key, by) => {
      const value = Number(this.values.get(key) ?? 0) + Number(by);
      this.values.set(key, String(value));
      return integer(value);
    },
    pexpire: (key, ttl) => {
      this.ttls.set(key, Number(ttl));
      return integer(1);
    },
    pttl: (key) => integer(this.ttls.get(key) ?? -1),
  };
}

/** Scripts of the kinds that lock and rate limit libraries send. */
const UNLOCK = `
  if redis.call('get', KEYS[1]) == ARGV[1] then
    return redis.call('del', KEYS[1])
  else
    return 0
  end`;
const EXTEND = `
  if redis.call("get", KEYS[1]) ~= ARGV[1] then return 0 end
  return redis.call("pexpire", KEYS[1], ARGV[2])`;
const LOCK_ALL = `
  for _, key in ipairs(KEYS) do
    if redis.call('exists', key) == 1 then return 0 end
  end
  for i, key in ipairs(KEYS) do
    redis.call('set', key, ARGV[1], 'NX', 'PX', ARGV[2])
  end
  return #KEYS`;
const LIMIT = `
  redis.call('set', KEYS[1], 0, 'NX', 'PX', ARGV[2])
  local consumed = redis.call('incrby', KEYS[1], ARGV[1])
  local ttl = redis.call('pttl', KEYS[1])
  if ttl == -1 then
    redis.call('pexpire', KEYS[1], ARGV[2])
    ttl = tonumber(ARGV[2])
  end
  return {consumed, ttl}`;

describe('scripts of lock and rate limit libraries', () => {
  it('release and extend a lock only for its owner', () => {
    const { values, ttls, call } = new Store();
    values.set('lock', 'me');
    const run = (source: string, ...argv: string[]) =>
      replyText(evaluate(source, { keys: ['lock'], argv, call }));
    assert.equal(run(EXTEND, 'you', '500'), '0');
    assert.equal(run(EXTEND, 'me', '500'), '1');
    assert.equal(ttls.get('lock'), 500);
    assert.equal(run(UNLOCK, 'you'), '0');
    assert.equal(run(UNLOCK, 'me'), '1');
    assert.equal(run(UNLOCK, 'me'), '0');
  });

  it('take several locks or none', () => {
    const { values, call } = new Store();
    const run = (...keys: string[]) =>
      replyText(evaluate(LOCK_ALL, { keys, argv: ['me', '1000'], call }));
    assert.equal(run('a', 'b'), '2');
    assert.equal(run('c', 'b'), '0');
    assert.deepEqual([...values.keys()], ['a', 'b']);
  });

  it('count requests', () => {
    const { call } = new Store();
    const run = () => replyText(evaluate(LIMIT, { keys: ['ip'], argv: ['2', '900'], call }));
    assert.deepEqual([run(), run()], ['{2, 900}', '{4, 900}']);
  });
});

describe('redis.call', () => {
  const replying = (reply: Reply, source: string) =>
    replyText(evaluate(source, { call: () => reply }));

  it('gives scripts the values that Redis gives them', () => {
    const source = `
      local r = redis.call('x')
      return type(r) == 'table' and {r.ok or r.err or #r, r[1], r[2]} or {type(r), tostring(r)}`;
    const replies: readonly [Reply, string][] = [
      [integer(7), '{"number", "7"}'],
      [bulk('a\xff'), '{"string", "a\xff"}'],
      [{ kind: 'blob', bytes: bytesOf('blob') }, '{"string", "blob"}'],
      [NULL, '{"boolean", "false"}'],
      [{ kind: 'null-array' }, '{"boolean", "false"}'],
      [OK, '{"OK"}'],
      [array([integer(1), NULL]), '{2, 1, nil}'],
      [map([[bulk('k'), bulk('v')]]), '{2, "k", "v"}'],
    ];
    for (const [reply, expected] of replies) assert.equal(replying(reply, source), expected);
  });

  it('fails with the error of the command, which pcall returns', () => {
    const wrongType = error('WRONGTYPE not a list');
    assert.equal(replying(wrongType, "return redis.call('x')"), '-WRONGTYPE not a list (line 1)');
    assert.equal(replying(wrongType, "return redis.pcall('x')"), '-WRONGTYPE not a list');
    assert.equal(replying(wrongType, "return redis.pcall('x').err"), '"WRONGTYPE not a list"');
    assert.equal(
      replying(wrongType, "return {pcall(redis.call, 'x')}"),
      '{nil, "WRONGTYPE not a list"}',
    );
  });

  it('passes bytes and numbers exactly', () => {
    const heard: string[] = [];
    const call: CallCommand = (args) => {
      heard.push(args.map((arg) => byteString(arg)).join(' '));
      return OK;
    };
    evaluate("redis.call('x', '\\0\\255', 1, 1.5, 2^53, 0.1)", { call });
    assert.deepEqual(heard, ['x \0\xff 1 1.5 9007199254740992 0.10000000000000001']);
  });

  it('leaves nothing of one script to the next', () => {
    const list = (argv: string[]) => replyText(evaluate('return ARGV', { argv }));
    assert.equal(list(['a', 'b']), '{"a", "b"}');
    assert.equal(list([]), '{}');
  });
});
