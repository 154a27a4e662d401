import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { RespReader, type RespValue } from '../../../src/protocol/resp/reply-reader.ts';

/** The version of the installed redis-server, as in 8.2. */
export function redisVersion(): number {
  const text = execFileSync('redis-server', ['--version'], { encoding: 'utf8' });
  return Number(/v=(\d+\.\d+)/.exec(text)![1]);
}

export function valueIn(reply: Buffer): RespValue {
  const reader = new RespReader();
  reader.feed(new Uint8Array(reply));
  const value = reader.next();
  assert.ok(typeof value === 'object' && 'kind' in value);
  return value;
}
