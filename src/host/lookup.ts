import { type LookupAddress, type LookupOptions, lookup as systemLookup } from 'node:dns';
import { isIP } from 'node:net';

type LookupDone = (
  error: NodeJS.ErrnoException | null,
  address: string | LookupAddress[],
  family?: number,
) => void;

type Lookup = (hostname: string, options: LookupOptions, done: LookupDone) => void;

/**
 * Resolves host names with the system's resolver, with one request at a time for each name. A resolver
 * that hangs blocks a thread of Node's pool for many seconds, while peers are dialed twice a second.
 * Without this class, the requests would block all threads.
 */
export class SharedLookup {
  private readonly resolve: Lookup;
  private readonly waiting = new Map<string, LookupDone[]>();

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
    const others = this.waiting.get(hostname);
    if (others !== undefined) {
      others.push(done);
      return;
    }
    const all = [done];
    this.waiting.set(hostname, all);
    this.resolve(hostname, options, (error, address, family) => {
      this.waiting.delete(hostname);
      for (const callback of all) callback(error, address, family);
    });
  };
}
