import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { copyAll, loopStep } from '../../../src/base/long-loops.ts';
import { array, OK } from '../../../src/base/replies/reply.ts';
import { keysError } from '../../../src/kv/commands/checks.ts';
import { decodeCommand, encodeCommand } from '../../../src/kv/commands/command.ts';
import { Lookups } from '../../../src/kv/lookups.ts';
import { watchLongLoops } from '../../../src/nodejs/time/blocked-thread.ts';
import { RespWriter } from '../../../src/protocol/resp/reply-writer.ts';
import { RespParser, requestLimits } from '../../../src/protocol/resp/request-parser.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';

const STEPS = 5000;

test('loops are reported only while they hold up one pass of the event loop', async () => {
  let nowMs = 0;
  const reports = new Set<number>();
  const unwatch = watchLongLoops({ now: () => nowMs }, (blockedMs) => reports.add(blockedMs));
  const loopAt = (atMs: number) => {
    nowMs = atMs;
    for (let i = 0; i < STEPS; i++) loopStep();
  };
  for (const atMs of [0, 10, 100]) loopAt(atMs);
  await setImmediate();
  loopAt(1000);
  unwatch();
  loopAt(2000);
  await setImmediate();
  assert.deepEqual([...reports], [100]);
});

test('each stage of a command with many keys reports that it blocks the thread', async () => {
  const keys = Array.from({ length: STEPS }, (_, i) => bytesOf(`k${i}`));
  const record = encodeCommand({ kind: 'del', keys });
  const parser = new RespParser(requestLimits(defaultLimits));
  parser.feed(encodeRequest(keys));
  const stages = {
    parse: () => parser.next(),
    copy: () => assert.deepEqual(copyAll(keys).at(-1), keys.at(-1)),
    check: () => keysError(keys, 1, defaultLimits),
    encode: () => encodeCommand({ kind: 'del', keys }),
    forward: () => encodeRequest(keys),
    decode: () => decodeCommand(record, ENTRY_HEADER_BYTES),
    statistics: () => new Lookups().count({ hasWithoutCost: () => true } as never, { keys }),
    reply: () => new RespWriter().write(array(keys.map(() => OK))),
  };
  let nowMs = 0;
  const reported = new Set<string>();
  for (const [name, run] of Object.entries(stages)) {
    const unwatch = watchLongLoops({ now: () => (nowMs += 100) }, () => reported.add(name));
    run();
    unwatch();
  }
  await setImmediate();
  assert.deepEqual([...reported], Object.keys(stages));
});
