import type { Io, StopSignal } from './io.ts';

/** Time limit for a clean stop after the supervisor has ended, in ms. */
const ORPHAN_MS = 5000;

/** Listens for requests to stop a server: signals, and the end of its supervisor. The first and the
 *  second request each resolve a promise with their reason. */
export class StopRequests {
  readonly first: Promise<string>;
  readonly second: Promise<string>;
  readonly release: () => void;

  constructor(io: Io, isSupervised: boolean) {
    const [first, second] = [Promise.withResolvers<string>(), Promise.withResolvers<string>()];
    this.first = first.promise;
    this.second = second.promise;
    let signals = 0;
    this.release = io.onStop((signal: StopSignal) => {
      signals++;
      (signals === 1 ? first : second).resolve(signal);
    });
    if (!isSupervised) return;
    io.onStdinEnd(() => {
      first.resolve('the supervisor has ended');
      // A dead supervisor sends no second signal, so a timeout acts as the second request to stop.
      setTimeout(() => second.resolve('the supervisor has ended'), ORPHAN_MS).unref();
    });
  }
}
