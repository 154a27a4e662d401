import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import type { Address } from '../../../src/platform/network.ts';
import type { Tap } from '../../conformance/network.ts';

const PATIENCE_MS = 20_000;

/** Relays connections in a thread of its own, which runs on while the test's thread is blocked. */
export async function tap(target: Address): Promise<Tap> {
  const chunks = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(new URL(import.meta.url), { workerData: { target, chunks } });
  const [port] = await once(worker, 'message');
  return {
    address: { host: target.host, port },
    passesWhileBlocked(send) {
      const before = Atomics.load(chunks, 0);
      send();
      return Atomics.wait(chunks, 0, before, PATIENCE_MS) !== 'timed-out';
    },
    close: () => worker.terminate(),
  };
}

function relay(target: Address, chunks: Int32Array): void {
  const count = () => {
    Atomics.add(chunks, 0, 1);
    Atomics.notify(chunks, 0);
  };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ ...target, noDelay: true });
    near.on('data', count).pipe(far);
    far.on('data', count).pipe(near);
    for (const socket of [near, far]) socket.on('error', () => {});
  });
  server.listen(0, target.host, () =>
    parentPort!.postMessage((server.address() as { port: number }).port),
  );
}

if (!isMainThread && workerData?.chunks) relay(workerData.target, workerData.chunks);
