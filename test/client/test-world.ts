import { AsyncLocalStorage } from 'node:async_hooks';
import { afterEach } from 'node:test';
import type { CommandReport } from '../../src/client/reports.ts';
import { reports } from '../../src/nodejs/client-reports.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import {
  type ClusterOptions,
  SimulatedCluster,
} from '../../src/sim/test-cluster/simulated-cluster.ts';
import { amount } from '../amount.ts';

/** A simulated cluster, with the warnings and commands of its clients. */
export interface World {
  readonly cluster: SimulatedCluster;
  readonly warnings: string[];
  readonly commands: CommandReport[];
}

export async function startWorld(options: ClusterOptions = {}): Promise<World> {
  installNodeNative();
  const warnings: string[] = [];
  const commands: CommandReport[] = [];
  const cluster = new SimulatedCluster(
    {
      reports: {
        ...reports,
        command: { hasSubscribers: true, publish: (one) => commands.push(one) },
      },
      newAsyncContext: () => new AsyncLocalStorage(),
      newAbort: () => new AbortController(),
      warn: (message) => warnings.push(message),
      soon: (callback) => void setImmediate(callback),
    },
    options,
  );
  await cluster.start();
  // A new cluster raises its feature level in its first second.
  await cluster.advance('2s');
  return { cluster, warnings, commands };
}

/** For tests that don't depend on replication. Starting the nodes takes most of their time. */
export const ONE_NODE_IF_QUICK: ClusterOptions = { nodes: amount(1, 3) };

/** Call it once in a file. @returns a function that starts a world, which is closed after its test */
export function worlds(
  defaults: ClusterOptions = {},
): (options?: ClusterOptions) => Promise<World> {
  const open: World[] = [];
  afterEach(() => {
    for (const { cluster } of open.splice(0)) cluster.close();
  });
  return async (options) => {
    const world = await startWorld({ ...defaults, ...options });
    open.push(world);
    return world;
  };
}

/** How a promise has ended so far. */
export interface Watched<T> {
  state: 'pending' | 'fulfilled' | 'rejected';
  value?: T;
  error?: unknown;
}

export function watch<T>(promise: Promise<T>): Watched<T> {
  const watched: Watched<T> = { state: 'pending' };
  promise.then(
    (value) => Object.assign(watched, { state: 'fulfilled', value }),
    (error: unknown) => Object.assign(watched, { state: 'rejected', error }),
  );
  return watched;
}

/** Resolves when the signal is aborted. */
export const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve());
  });

export function killAll({ cluster }: World): void {
  for (const name of cluster.names) cluster.kill(name);
}

export function restartAll({ cluster }: World): void {
  for (const name of cluster.names) cluster.restart(name);
}
