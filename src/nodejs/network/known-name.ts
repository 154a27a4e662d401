import type { LookupAddress, LookupOptions } from 'node:dns';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';
import type { Lookup } from './lookup.ts';

/** The least time between two lookups of a name. For this long, an answer counts as current. */
const PAUSE_MIN_MS = 500;
/** The pause doubles with each failed lookup. It stays short if the name has ever had an address, so
 *  that a host that returns elsewhere is soon found. */
const LOST_PAUSE_MAX_MS = 2000;
const UNKNOWN_PAUSE_MAX_MS = 30_000;
/** A lookup that takes longer is logged. */
const HANGING_MS = 2000;

export interface NameOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly resolve: Lookup;
  /** Whether the caller lacks a host that it needs, so that lookups must not back off. */
  isUrgent(): boolean;
}

/** A connection, or the attempt to open one. */
export interface Dialed {
  readonly isOver: boolean;
  /** Undefined until the host was reached. */
  readonly remoteIp: string | undefined;
  destroy(): void;
}

type Found = (error: NodeJS.ErrnoException | null, addresses: readonly LookupAddress[]) => void;

/**
 * One host name and its last known addresses, which a new connection gets without waiting.
 *
 * The host may have moved meanwhile, and a different one may have its address. So each connection is
 * *unconfirmed* until it has reached an address of a current answer. While there is such a connection,
 * the name is looked up again, and an answer without the connection's address closes it.
 */
export class KnownName {
  private readonly host: string;
  private readonly options: NameOptions;
  private lookupOptions: LookupOptions = {};
  /** From the last lookup that has succeeded; empty before the first. */
  private addresses: readonly LookupAddress[] = [];
  /** Why the last lookup has failed; null if it hasn't. */
  private error: NodeJS.ErrnoException | null = null;
  /** The failed lookups since the last success. */
  private failures = 0;
  private endedAtMs = Number.NEGATIVE_INFINITY;
  /** When the lookup in progress began; null if there is none. */
  private askedAtMs: number | null = null;
  /** The callers that wait for the first address. */
  private readonly waiting: Found[] = [];
  /** The unconfirmed connections, each with whether the addresses were current when it was dialed. */
  private readonly unconfirmed = new Map<Dialed, boolean>();
  private timer: Timer | null = null;
  private hasWarned = false;

  constructor(host: string, options: NameOptions) {
    this.host = host;
    this.options = options;
  }

  /** Gives the addresses. It waits for a lookup only if none is known. */
  find(lookupOptions: LookupOptions, done: Found): void {
    const { addresses, error } = this;
    this.lookupOptions = lookupOptions;
    if (addresses.length > 0) queueMicrotask(() => done(null, addresses));
    else if (this.askedAtMs !== null || this.isDue) this.waiting.push(done);
    else queueMicrotask(() => done(error, addresses));
    if (this.isDue) this.lookUp();
  }

  /** Called for each connection. @param isFound false if its address isn't from `find` */
  watch(dialed: Dialed, isFound = true): void {
    if (this.addresses.length === 0) return;
    const isCurrent = this.error === null && this.sinceLookupMs < PAUSE_MIN_MS;
    this.unconfirmed.set(dialed, isFound && isCurrent);
    if (this.timer === null) this.checkLater();
  }

  private get sinceLookupMs(): number {
    return this.options.clock.now() - this.endedAtMs;
  }

  private get isDue(): boolean {
    if (this.askedAtMs !== null) return false;
    const maxMs = this.addresses.length > 0 ? LOST_PAUSE_MAX_MS : UNKNOWN_PAUSE_MAX_MS;
    const pauseMs = Math.min(PAUSE_MIN_MS * 2 ** Math.max(0, this.failures - 1), maxMs);
    const { sinceLookupMs } = this;
    return sinceLookupMs >= pauseMs || (sinceLookupMs >= PAUSE_MIN_MS && this.options.isUrgent());
  }

  private checkLater(): void {
    const { clock } = this.options;
    this.timer = clock.timer(clock.now() + PAUSE_MIN_MS / 4, () => this.check());
  }

  private check(): void {
    const { askedAtMs, options, unconfirmed } = this;
    this.timer = null;
    this.forgetSettled();
    if (askedAtMs !== null && options.clock.now() - askedAtMs >= HANGING_MS) this.warn('no answer');
    if (unconfirmed.size === 0) return;
    this.checkLater();
    if (this.isDue) this.lookUp();
  }

  private forgetSettled(): void {
    for (const [dialed, wasCurrent] of this.unconfirmed)
      if (dialed.isOver || (wasCurrent && dialed.remoteIp !== undefined))
        this.unconfirmed.delete(dialed);
  }

  private lookUp(): void {
    const { clock, resolve } = this.options;
    this.askedAtMs = clock.now();
    resolve(this.host, { ...this.lookupOptions, all: true }, (error, found) => {
      this.askedAtMs = null;
      this.endedAtMs = clock.now();
      this.error = error;
      this.failures = error === null ? 0 : this.failures + 1;
      if (error === null) this.learn(found as LookupAddress[]);
      else if (this.addresses.length > 0) this.warn(error.code ?? error.message);
      for (const done of this.waiting.splice(0)) done(error, this.addresses);
    });
  }

  private learn(addresses: readonly LookupAddress[]): void {
    const isRight = (ip: string) => addresses.some(({ address }) => address === ip);
    const hasMoved = !this.ips.some(isRight);
    this.addresses = addresses;
    this.forgetSettled();
    for (const dialed of this.unconfirmed.keys()) {
      const { remoteIp } = dialed;
      if (remoteIp === undefined ? hasMoved : !isRight(remoteIp)) dialed.destroy();
      else this.unconfirmed.set(dialed, true);
    }
    if (this.hasWarned) this.log('info', `DNS resolves ${this.host} again, to ${this.ips}`);
    this.hasWarned = false;
  }

  private get ips(): readonly string[] {
    return this.addresses.map(({ address }) => address);
  }

  private warn(reason: string): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    const remedy = `so its last known address is used: ${this.ips}`;
    this.log('warn', `DNS doesn't resolve ${this.host} (${reason}), ${remedy}`);
  }

  private log(level: 'info' | 'warn', message: string): void {
    const { host } = this;
    const change = { about: `name ${host}`, state: level };
    this.options.log({ level, event: 'dns', message, fields: { host }, change });
  }
}
