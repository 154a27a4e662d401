import type { Clock } from '../platform/clock.ts';
import type { Network } from '../platform/network.ts';
import type { Reports } from './reports.ts';

/** A user of the cluster, with one of its passwords. */
export interface Login {
  readonly user: string;
  readonly password: string | Uint8Array;
  /** Another login to try if the cluster refuses this password. */
  readonly otherwise?: Login | null;
  /** A sentence about what may be wrong with the password, which is added to a refusal. */
  readonly likelySlip?: string;
}

/** What the client needs from its host. A `Network` with TLS makes a client with TLS. */
export interface Transport {
  readonly network: Network;
  readonly clock: Clock;
  /** The clock for background work. Its timers don't keep the process running. Default: `clock`. */
  readonly idleClock?: Clock | undefined;
  /** The clock by which an idle client asks for the members. Its timers never keep the process running.
   *  Without it, an idle client sends nothing. */
  readonly maintenanceClock?: Clock | undefined;
  /** The database that every connection selects. Default: 0. */
  readonly database?: number | undefined;
  /** The user that every connection logs in as. Without it, connections don't log in. */
  readonly login?: Login | null;
  /** Whether a connection can be without TLS on a real network. */
  readonly mayLackTls?: boolean;
  /**
   * Calls back when the program's current work is done, before any I/O. The client uses it to batch
   * commands. Default: `clock.soon`, which may come later.
   */
  atEndOfTurn?(callback: () => void): void;
  /** Called with 1 when a call begins to wait for the cluster, and with -1 when it ends. A simulated
   *  cluster advances its clock while calls wait. */
  callsChanged?(change: 1 | -1): void;
  /** Where the client reports commands and connections. Without it, the client reports nothing. */
  readonly reports?: Reports | null | undefined;
  /** How long it may take to connect, as for `Network.connect`. */
  readonly connectMs?: number;
  /** A random number, uniform in [0, 1). It is for jitter, not for secrets. */
  random(): number;
}

/** Derives a transport for background work, which doesn't keep the process running. */
export const inBackground = (transport: Transport): Transport => ({
  ...transport,
  clock: transport.idleClock ?? transport.clock,
});

/** The part of `AbortSignal` that the client uses, so that the signal of any host fits. */
export interface CancelSignal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}
