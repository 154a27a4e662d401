// What a quiet application waits for. Under load, the next write would hide a wait for a heartbeat.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { connect } from '../../src/api/index.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { addressAt } from '../servers/local-cluster.ts';

/** The time that a BRPOP gets to begin its wait. */
const BLOCK_MS = 60;
const TIMEOUT_MS = 10_000;

/** Measures a wait once. @param value new for each call @returns ms */
export type Wait = (value: string) => Promise<number>;

async function timed(action: () => Promise<unknown>, expected: unknown): Promise<number> {
  const startMs = performance.now();
  const result = await action();
  const ms = performance.now() - startMs;
  assert.deepEqual(result, expected);
  return ms;
}

/** Connects to a port. @returns the waits of these connections, by title */
export async function waitsAt(
  { onEnd }: BenchContext,
  port: number,
): Promise<Readonly<Record<string, Wait>>> {
  const open = () => {
    const redis = new Redis(port, '127.0.0.1', { commandTimeout: TIMEOUT_MS, retryStrategy: null });
    onEnd(async () => redis.disconnect());
    return redis;
  };
  const [writer, subscriber, worker, reader] = [open(), open(), open(), open()];
  const db = connect([addressAt(port)], { tls: false });
  onEnd(async () => db.close());
  const [key, list, channel] = [`key-${port}`, `list-${port}`, `channel-${port}`];
  await subscriber.subscribe(channel);
  await reader.call('READS', 'index');
  return {
    SET: (value) => timed(() => writer.set(key, value), 'OK'),
    'PUBLISH to a subscriber': async (value) => {
      const message = once(subscriber, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) });
      const [ms] = await Promise.all([
        timed(() => message, [channel, value]),
        writer.publish(channel, value),
      ]);
      return ms;
    },
    'LPUSH to a waiting BRPOP': async (value) => {
      const popped = worker.brpop(list, 0);
      await Promise.race([popped, sleep(BLOCK_MS)]);
      const [ms] = await Promise.all([
        timed(() => popped, [list, value]),
        writer.lpush(list, value),
      ]);
      return ms;
    },
    'WAIT 1 0 after a SET': async (value) => {
      await writer.set(key, value);
      return await timed(async () => (await writer.wait(1, 0)) >= 1, true);
    },
    'GET at index after a SET': async (value) => {
      await reader.set(key, value);
      return await timed(() => reader.get(key), value);
    },
    "the library's get after a set": async (value) => {
      await db.set(key, value);
      return await timed(() => db.get(key), value);
    },
  };
}
