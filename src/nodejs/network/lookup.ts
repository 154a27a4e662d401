import { type LookupAddress, type LookupOptions, lookup as systemLookup } from 'node:dns';
import { isIP } from 'node:net';
import { performance } from 'node:perf_hooks';

type LookupDone = (
  error: NodeJS.ErrnoException | null,
  address: string | LookupAddress[],
  family?: number,
) => void;

export type Lookup = (hostname: string, options: LookupOptions, done: LookupDone) => void;

/** A lookup that takes longer may outlast the attempt to connect that has asked for it. */
const SLOW_MS = 250;

/**
 * Resolves host names with the system's resolver, with one request at a time for each name. A resolver
 * that hangs blocks a thread of Node's pool for many seconds, while peers are dialed twice a second.
 * Without this class, the requests would block all threads. A slow answer is kept for as long as it
 * took, so that the next attempt gets it.
 */
export class SharedLookup {
  private readonly resolve: Lookup;
  private readonly waiting = new Map<string, LookupDone[]>();
  private readonly kept = new Map<string, { untilMs: number; give: (done: LookupDone) => void }>();

  constructor(resolve: Lookup = systemLookup) {
    this.resolve = resolve;
  }

  /** Resolves all addresses of a host, without duplicates. `done` gets an error code if the host has
   *  none. */
  all(host: string, done: (error: string | null, addresses: readonly string[]) => void): void {
    if (isIP(host) !== 0) {
      done(null, [host]);
      return;
    }
    this.resolve(host, { all: true }, (error, found) => {
      if (error !== null) done(error.code ?? error.message, []);
      else done(null, [...new Set((found as LookupAddress[]).map(({ address }) => address))]);
    });
  }

  /** For the `lookup` option of `net.connect`, which always passes the same options. */
  readonly lookup = (hostname: string, options: LookupOptions, done: LookupDone): void => {
    const startMs = performance.now();
    const kept = this.kept.get(hostname);
    if (kept !== undefined && startMs < kept.untilMs) {
      queueMicrotask(() => kept.give(done));
      return;
    }
    this.kept.delete(hostname);
    const others = this.waiting.get(hostname);
    if (others !== undefined) {
      others.push(done);
      return;
    }
    const all = [done];
    this.waiting.set(hostname, all);
    this.resolve(hostname, options, (error, address, family) => {
      this.waiting.delete(hostname);
      const give = (callback: LookupDone) => callback(error, address, family);
      const tookMs = performance.now() - startMs;
      if (error === null && tookMs > SLOW_MS)
        this.kept.set(hostname, { untilMs: startMs + 2 * tookMs, give });
      for (const callback of all) give(callback);
    });
  };
}
