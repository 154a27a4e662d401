// Preloaded into a node (`node --import`). On SIGUSR2 it prints figures about the time since the
// last signal to standard error, as one line of JSON.

import fs from 'node:fs';
import { monitorEventLoopDelay, PerformanceObserver } from 'node:perf_hooks';
import process from 'node:process';
import { Histogram } from '../load/histogram.ts';

/** The figures for the time between two signals. */
export interface ProbeStats {
  readonly probe: true;
  readonly spanMs: number;
  readonly collections: number;
  readonly collectionsMs: number;
  readonly collectionMaxMs: number;
  /** Delay of a timer. */
  readonly loopDelayP50Ms: number;
  readonly loopDelayP99Ms: number;
  readonly loopDelayMaxMs: number;
  /** Calls of fsync and fdatasync. */
  readonly syncs: number;
  readonly syncP50Ms: number;
  readonly syncP99Ms: number;
  /** Bytes written to files. */
  readonly writtenBytes: number;
}

/** Interval of the timer that detects delays. */
const RESOLUTION_MS = 1;
const loop = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
loop.enable();

let begunAtMs = performance.now();
let [collections, collectionsMs, collectionMaxMs, writtenBytes] = [0, 0, 0, 0];
let syncs = new Histogram();

new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) {
    collections++;
    collectionsMs += duration;
    collectionMaxMs = Math.max(collectionMaxMs, duration);
  }
}).observe({ entryTypes: ['gc'] });

type Callback = (error: NodeJS.ErrnoException | null) => void;
type Sync = (descriptor: number, done: Callback) => void;
type Write = (
  descriptor: number,
  bytes: Uint8Array,
  from: number,
  length: number,
  ...rest: unknown[]
) => unknown;

const timed =
  (sync: Sync): Sync =>
  (descriptor, done) => {
    const begun = performance.now();
    sync(descriptor, (error) => {
      syncs.record(performance.now() - begun);
      done(error);
    });
  };

const counted =
  (write: Write): Write =>
  (descriptor, bytes, from, length, ...rest) => {
    writtenBytes += length;
    return write(descriptor, bytes, from, length, ...rest);
  };

// host/disk.ts calls these functions as properties of `fs`.
const { fsync, fdatasync, write, writeSync } = fs;
Object.assign(fs, {
  fsync: timed(fsync),
  fdatasync: timed(fdatasync),
  write: counted(write as Write),
  writeSync: counted(writeSync as Write),
});

process.on('SIGUSR2', () => {
  const delayMs = (nanoseconds: number) => Math.max(0, nanoseconds / 1e6 - RESOLUTION_MS);
  const figures: ProbeStats = {
    probe: true,
    spanMs: performance.now() - begunAtMs,
    collections,
    collectionsMs,
    collectionMaxMs,
    loopDelayP50Ms: delayMs(loop.percentile(50)),
    loopDelayP99Ms: delayMs(loop.percentile(99)),
    loopDelayMaxMs: delayMs(loop.max),
    syncs: syncs.count,
    syncP50Ms: syncs.percentileMs(50),
    syncP99Ms: syncs.percentileMs(99),
    writtenBytes,
  };
  process.stderr.write(`${JSON.stringify(figures)}\n`);
  begunAtMs = performance.now();
  [collections, collectionsMs, collectionMaxMs, writtenBytes] = [0, 0, 0, 0];
  syncs = new Histogram();
  loop.reset();
});
