import { once } from 'node:events';
import { Redis } from 'ioredis';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { Histogram } from '../load/histogram.ts';
import { LoadRefused, type LoadResult } from '../load/load.ts';
import { type LoadAccess, openSocket } from '../load/open-socket.ts';

/** A load that a program makes. @returns its calls per second */
export type Program = (port: number, seconds: number) => Promise<number>;

const VALUE = 'v'.repeat(100);

async function rateOf(
  callers: number,
  seconds: number,
  call: (key: string) => Promise<unknown>,
): Promise<number> {
  const beganMs = performance.now();
  let calls = 0;
  const loop = async () => {
    while (performance.now() < beganMs + 1000 * seconds) await call(`program:${calls++ % 1000}`);
  };
  await Promise.all(Array.from({ length: callers }, loop));
  return (1000 * calls) / (performance.now() - beganMs);
}

const onOneConnection =
  (call: (redis: Redis, key: string) => Promise<unknown>): Program =>
  async (port, seconds) => {
    const redis = new Redis(port, '127.0.0.1');
    try {
      await redis.ping();
      return await rateOf(50, seconds, (key) => call(redis, key));
    } finally {
      redis.disconnect();
    }
  };

/** One caller that opens a connection for each SET. */
export async function connectAndSet(
  port: number,
  access: LoadAccess | null,
  seconds: number,
): Promise<Pick<LoadResult, 'latency' | 'perSecond' | 'requests'>> {
  const latency = new Histogram();
  let requests = 0;
  const perSecond = await rateOf(1, seconds, async (key) => {
    const beganMs = performance.now();
    const socket = await openSocket(port, access);
    socket.write(encodeRequest(['SET', key, VALUE]));
    const reply = String((await once(socket, 'data'))[0]);
    socket.destroy();
    if (reply !== '+OK\r\n') throw new LoadRefused(reply);
    latency.record(performance.now() - beganMs);
    requests++;
  });
  return { latency, perSecond, requests };
}

export const PROGRAMS: Readonly<Record<string, Program>> = {
  'SET, 50 calls of one ioredis': onOneConnection((redis, key) => redis.set(key, VALUE)),
  'MULTI, 50 calls of one ioredis': onOneConnection((redis, key) =>
    redis.multi().set(key, VALUE).get(key).exec(),
  ),
  'SET, a new connection each': async (port, seconds) =>
    (await connectAndSet(port, null, seconds)).perSecond,
};
