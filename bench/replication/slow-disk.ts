// Preloaded into a node (`node --import`), to imitate a disk whose sync takes 1 ms.
//
// It replaces `fs.fdatasync`. Like libuv, it hands each sync to one of four threads. That thread
// does the real sync and then sleeps for the rest of the time. A timer would be too coarse, and a
// busy loop would take a core from the other nodes.
//
// The first SIGUSR2 slows the disk down, so that a node can warm up at full speed. Each SIGUSR2
// prints how long the syncs since the last one took, as probed-nodes.ts expects it.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import process from 'node:process';
import { isMainThread, Worker } from 'node:worker_threads';
import { Histogram } from '../load/histogram.ts';

export interface SyncStats {
  readonly syncs: number;
  /** From the call to its callback, so with the time to wake both threads. Null without syncs. */
  readonly p50Ms: number | null;
}

export interface SyncRequest {
  readonly descriptor: number;
  readonly isSlow: boolean;
}

interface Sync {
  readonly begunAtMs: number;
  readonly done: fs.NoParamCallback;
}

const THREADS = 4;

let latency = new Histogram();
let isSlow = false;

class SyncThread {
  /** The oldest one is in progress. */
  readonly pending: Sync[] = [];
  private readonly worker = new Worker(new URL('./slow-disk-thread.js', import.meta.url), {
    execArgv: [],
  });

  constructor() {
    this.worker.on('message', (code: string | null) => {
      const { begunAtMs, done } = this.pending.shift()!;
      if (this.pending.length === 0) this.worker.unref();
      latency.record(performance.now() - begunAtMs);
      done(code === null ? null : Object.assign(new Error(`${code}: fdatasync`), { code }));
    });
    this.worker.unref();
  }

  sync(descriptor: number, done: fs.NoParamCallback): void {
    this.pending.push({ begunAtMs: performance.now(), done });
    this.worker.ref();
    this.worker.postMessage({ descriptor, isSlow } satisfies SyncRequest);
  }
}

if (isMainThread) {
  const threads = Array.from({ length: THREADS }, () => new SyncThread());
  const fdatasync = (descriptor: number, done: fs.NoParamCallback) => {
    const idle = threads.find(({ pending }) => pending.length === 0);
    (idle ?? threads[0]!).sync(descriptor, done);
  };
  Object.assign(fs, { fdatasync });
  syncBuiltinESMExports();
  process.on('SIGUSR2', () => {
    const syncs = latency.count;
    const figures: SyncStats = { syncs, p50Ms: syncs === 0 ? null : latency.percentileMs(50) };
    process.stderr.write(`${JSON.stringify(figures)}\n`);
    latency = new Histogram();
    isSlow = true;
  });
}
