// One thread of slow-disk.ts. It answers each request with null, or with the code of an error.

import { fdatasyncSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';
import type { SyncRequest } from './slow-disk.ts';

const SLOW_SYNC_MS = 1;

/** Nothing notifies it, so a wait ends by its timeout, which can be a fraction of a millisecond. */
const never = new Int32Array(new SharedArrayBuffer(4));

function sync({ descriptor, isSlow }: SyncRequest): string | null {
  const untilMs = performance.now() + SLOW_SYNC_MS;
  try {
    fdatasyncSync(descriptor);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? 'EIO';
  }
  if (isSlow) Atomics.wait(never, 0, 0, untilMs - performance.now());
  return null;
}

parentPort!.on('message', (request: SyncRequest) => parentPort!.postMessage(sync(request)));
