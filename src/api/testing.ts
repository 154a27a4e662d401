/// <reference lib="esnext.disposable" preserve="true" />
// The line above stays in the declarations: without @types/node, programs need it for `await using`.

import { AsyncLocalStorage } from 'node:async_hooks';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { ANY, checkNoSurplus, limitArguments } from '../client/checks/argument-counts.ts';
import { anyValue, checkedOptions, flag, type OptionRules } from '../client/checks/option-check.ts';
import { integerOf } from '../client/collections/collection.ts';
import { reports } from '../nodejs/client-reports.ts';
import { installNodeNative } from '../nodejs/native.ts';
import { LoopTurns } from '../nodejs/time/loop-turns.ts';
import { realTimers } from '../nodejs/time/real-timers.ts';
import {
  type ClusterHost,
  type ClusterOptions,
  SimulatedCluster,
} from '../sim/test-cluster/simulated-cluster.ts';

export type { ClusterOptions, NodeChoice } from '../sim/test-cluster/simulated-cluster.ts';

/** A local address at which other Redis clients reach the test cluster. */
export interface TestPort {
  readonly host: string;
  readonly port: number;
}

/** A simulated cluster for unit tests. `testCluster` starts one. */
export class TestCluster extends SimulatedCluster {
  private readonly whenClosed: (() => void)[] = [];

  /** @internal */
  constructor(options: ClusterOptions) {
    const turns = new LoopTurns();
    super({ ...HOST, soon: (callback) => turns.next(callback) }, options);
    this.whenClosed.push(() => turns.close());
  }

  /**
   * Opens a port for programs that use another client, such as ioredis:
   *
   *     const redis = new Redis(await cluster.listen());
   */
  async listen(): Promise<TestPort> {
    const sockets = new Set<Socket>();
    const server = createServer((socket) => {
      sockets.add(socket);
      socket.on('close', () => sockets.delete(socket));
      this.connectTo(socket);
    });
    await new Promise<void>((resolve, reject) => {
      server.on('error', reject).listen(0, '127.0.0.1', resolve);
    });
    this.whenClosed.push(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  }

  /** Ends the cluster, and closes the ports that `listen` has opened. */
  override close(): void {
    super.close();
    for (const close of this.whenClosed.splice(0)) close();
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /** Passes bytes between a real socket and a node. */
  private connectTo(socket: Socket): void {
    const stream = this.dial({
      onOpen: () => {},
      onBytes: (chunk) => void socket.write(chunk.slice()),
      onEnd: () => void socket.end(),
      onDrain: () => {},
      onClose: () => void socket.destroy(),
    });
    socket.on('error', () => {});
    if (stream === null) {
      socket.destroy();
      return;
    }
    socket.on('data', (chunk: Buffer) => {
      stream.write(new Uint8Array(chunk));
      this.stir();
    });
    socket.on('close', () => {
      stream.destroy();
      this.stir();
    });
  }
}

limitArguments('cluster', TestCluster.prototype, {
  start: ANY,
  connect: 1,
  now: ANY,
  advance: 1,
  kill: 1,
  restart: 1,
  freeze: 1,
  resume: 1,
  cutOff: 2,
  reconnect: 0,
  loseReply: 1,
  clear: 0,
  listen: 0,
  close: 0,
});

const OPTIONS: OptionRules<ClusterOptions> = {
  seed: (value, name) => Number(integerOf(value as number, name)),
  nodes: anyValue,
  autoAdvance: flag,
};

/**
 * Starts a cluster in memory, for the tests of a program that uses DKVS:
 *
 *     await using cluster = await testCluster();
 *     const db = cluster.connect();
 *     await db.set('session', 'alice', { ttl: '30m' });
 *     cluster.kill('leader');
 *     await cluster.advance('31m');
 *     assert.equal(await db.get('session'), null);
 */
export function testCluster(options?: ClusterOptions): Promise<TestCluster>;
export async function testCluster(given?: ClusterOptions, ...surplus: []): Promise<TestCluster> {
  checkNoSurplus('testCluster', 1, surplus);
  const options = checkedOptions('testCluster', given, OPTIONS);
  installNodeNative();
  const cluster = new TestCluster(options);
  await cluster.start();
  return cluster;
}

const HOST: Omit<ClusterHost, 'soon'> = {
  reports,
  newAsyncContext: () => new AsyncLocalStorage(),
  newAbort: () => {
    const controller = new AbortController();
    return { signal: controller.signal, abort: (reason) => controller.abort(reason) };
  },
  realTimer: (ms, callback) => {
    const timeout = realTimers().setTimeout(callback, Math.min(ms, 2 ** 31 - 1));
    return { cancel: () => realTimers().clearTimeout(timeout) };
  },
  warn: (message) => process.emitWarning(message, 'DkvsWarning'),
};
