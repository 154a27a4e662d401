import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString } from '../../src/base/bytes/bytes.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import { ForwardedReplyReader } from '../../src/protocol/resp/forwarded-reply-reader.ts';
import { RespWriter } from '../../src/protocol/resp/reply-writer.ts';
import { slow } from '../amount.ts';
import { machineOfLevel } from '../kv/snapshots.ts';
import { TestMachine } from '../kv/test-machine.ts';

const RESP3 = 'redis.setresp(3)';
const CALLS = [
  "redis.call('hgetall', 'h')",
  "redis.call('smembers', 's')",
  "redis.call('zrange', 'z', 0, -1, 'withscores')",
  "redis.call('xread', 'streams', 'x', '0')",
  "redis.call('zpopmin', 'nn')",
  "redis.call('hgetall', 'nn')",
];
const CALLS_AS_JSON =
  '[{"map":{"a":"1"}},{"set":{"x":true}},[["m",{"double":1.5}]],' +
  '{"map":{"x":[["1-1",["f","v"]]]}},{},{"map":{}}]';

/** Scripts, and what Redis 8.8 sends for them to a client of RESP2 and to one of RESP3. A space stands
 *  for the end of a line. */
const CASES: readonly (readonly [source: string, resp2: string, resp3?: string])[] = [
  ["redis.setresp('3') return false", ':0', '#f'],
  ['redis.setresp(3.5) return true', ':1', '#t'],
  [`${RESP3} return {true, false, 1}`, '*3 :1 :0 :1', '*3 #t #f :1'],
  [`${RESP3} redis.setresp(2) return false`, '$-1', '_'],
  [`${RESP3} return redis.call('get', 'no')`, '$-1', '_'],
  [`${RESP3} return redis.call('hmget', 'h', 'no', 'a')`, '*0'],
  [`${RESP3} return cjson.encode(redis.call('hmget', 'h', 'no', 'a'))`, '$10 [null,"1"]'],
  [`${RESP3} return cjson.encode({${CALLS}})`, `$109 ${CALLS_AS_JSON}`],
  [`${RESP3} return redis.call('hgetall', 'h')`, '*2 $1 a $1 1', '%1 $1 a $1 1'],
  ['return {double = 3.5}', '$3 3.5', ',3.5'],
  ["return {double = '3'}", '*0'],
  ['return {map = {a = 1, [2] = {1}}}', '*4 $1 a :1 :2 *1 :1', '%2 $1 a :1 :2 *1 :1'],
  ['return {set = {a = false, b = true}}', '*2 $1 a $1 b', '~2 $1 a $1 b'],
  ["return {verbatim_string = {format = 'txt', string = 'x'}}", '$1 x', '=5 txt:x'],
  ["return {verbatim_string = {string = 'x'}, 5}", '*1 :5'],
  ['return {map = {a = 1}, double = 2, set = {b = 1}}', '$1 2', ',2'],
  ['return {map = {a = 1}, set = {b = 1}}', '*2 $1 a :1', '%1 $1 a :1'],
];

function machine(level = 8): (source: string) => Reply {
  const kv = new TestMachine({}, machineOfLevel(level));
  for (const line of ['HSET h a 1', 'ZADD z 1.5 m', 'SADD s x', 'XADD x 1-1 f v']) kv.run(line);
  return (source) => kv.runWords(['EVAL', source, '0']);
}

function sent(reply: Reply, protocol: 2 | 3): string {
  const writer = new RespWriter();
  writer.protocol = protocol;
  writer.write(reply);
  return byteString(writer.take()).replaceAll('\r\n', ' ').trim();
}

/** The reply after it has passed through a forwarding follower. */
function forwarded(reply: Reply): Reply {
  const writer = Object.assign(new RespWriter(), { protocol: 3, keepsPairs: true });
  writer.write(reply);
  const reader = new ForwardedReplyReader();
  reader.feed(writer.take());
  return reader.next() as Reply;
}

describe('the types of RESP3 in scripts', () => {
  it('are converted as by Redis, also through a follower', () => {
    const run = machine();
    for (const [source, resp2, resp3 = resp2] of CASES) {
      for (const reply of [run(source), forwarded(run(source))]) {
        assert.deepEqual([sent(reply, 2), sent(reply, 3)], [resp2, resp3], source);
      }
    }
  });

  it('are chosen for one run only', () => {
    const run = machine();
    run(`${RESP3} error('x')`);
    assert.equal(sent(run("return redis.call('get', 'no') == false"), 3), ':1');
  });

  it('need a version that exists', () => {
    const run = machine();
    assert.match(sent(run('redis.setresp()'), 2), /^-ERR redis.setresp\(\) requires one argument/);
    for (const version of ['4', "'x'", '0/0']) {
      assert.match(sent(run(`redis.setresp(${version})`), 2), /^-ERR RESP version must be 2 or 3/);
    }
  });

  it("can't confuse a follower, or nest without end", { skip: slow }, () => {
    const run = machine();
    assert.equal(sent(forwarded(run('return {set = {[{1, 2, 3}] = true}}')), 3), '*1 *3 :1 :2 :3');
    assert.equal(sent(forwarded(run('return {double = 0/0}')), 3), '$3 nan');
    const endless = 'local t = {map = {}} t.map.a = t t.map.b = t return t';
    assert.match(sent(run(endless), 3), /^-ERR the reply of the script is too large/);
  });

  it('are unknown below feature level 8', () => {
    const run = machine(7);
    assert.match(sent(run(RESP3), 2), /attempt to call field 'setresp'/);
    assert.equal(sent(run('return {map = {a = 1}}'), 3), '*0');
  });
});
