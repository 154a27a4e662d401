// The thread of small-heap.test.ts. It names each command before it runs it.

import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { RespWriter } from '../../../src/protocol/resp/reply-writer.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

installNodeNative();

const COUNT = 150_000;
const BATCH = 1000;
const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));

for (let from = 0; from < COUNT; from += BATCH) {
  const numbers = Array.from({ length: BATCH }, (_, i) => `${(from + i) * 7919}`);
  kv.runWords(['RPUSH', 'list', ...numbers]);
  kv.runWords(['RPUSH', 'same', ...numbers.map(() => 'x')]);
  kv.runWords(['HSET', 'hash', ...numbers.flatMap((number) => [number, 'value'])]);
  kv.runWords(['SADD', 'set', ...numbers]);
  for (const number of numbers.slice(0, BATCH / 3)) kv.run(`XADD stream * n ${number}`);
}

const lines = [
  ...['HGETALL hash', `HRANDFIELD hash ${COUNT} WITHVALUES`, 'LRANGE list 0 -1'],
  ...['SORT list LIMIT 0 10', 'SORT list DESC GET # GET none', 'LPOS same x COUNT 0'],
  ...['LREM same 0 x', `SRANDMEMBER set ${COUNT}`, 'SINTERSTORE both set set'],
  ...['ZUNIONSTORE zset 1 set', 'ZRANGE zset 0 -1 WITHSCORES', 'ZINTERCARD 2 zset set'],
  ...['GEOSEARCHSTORE near zset FROMMEMBER 0 BYRADIUS 500 KM DESC STOREDIST', 'DEL near'],
  ...['GEORADIUSBYMEMBER zset 0 500 KM ASC WITHCOORD WITHDIST'],
  ...['ZRANDMEMBER zset -200000 WITHSCORES', `ZMPOP 1 zset MIN COUNT ${COUNT}`],
  ...['XRANGE stream - +', 'XGROUP CREATE stream g 0', 'XREADGROUP GROUP g c STREAMS stream >'],
  ...['XREADGROUP GROUP g d CLAIM 0 STREAMS stream >'],
  ...[`XPENDING stream g - + ${COUNT}`, 'XINFO STREAM stream FULL COUNT 0'],
  ...['XTRIM stream MAXLEN 0 DELREF', `SPOP set ${COUNT}`, `LPOP list ${COUNT}`],
];
for (const line of lines) {
  parentPort!.postMessage(line);
  const reply = kv.run(line);
  assert.notEqual(reply.kind, 'error');
  new RespWriter().write(reply);
}
parentPort!.postMessage('done');
