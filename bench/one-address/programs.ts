import { once } from 'node:events';
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { LoadRefused } from '../load/load.ts';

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

async function setOnNewConnection(port: number, key: string): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  socket.write(encodeRequest(['SET', key, VALUE]));
  const reply = String((await once(socket, 'data'))[0]);
  socket.destroy();
  if (reply !== '+OK\r\n') throw new LoadRefused(reply);
}

export const PROGRAMS: Readonly<Record<string, Program>> = {
  'SET, 50 calls of one ioredis': onOneConnection((redis, key) => redis.set(key, VALUE)),
  'MULTI, 50 calls of one ioredis': onOneConnection((redis, key) =>
    redis.multi().set(key, VALUE).get(key).exec(),
  ),
  'SET, a new connection each': (port, seconds) =>
    rateOf(1, seconds, (key) => setOnNewConnection(port, key)),
};
