import fs from 'node:fs';
import { lutimes, readdir } from 'node:fs/promises';
import { isNotThere } from '../../platform/disk.ts';
import { type CreatedBeacon, createBeacon } from './beacon.ts';
import {
  type LockFiles,
  listLocks,
  lockPath,
  makeFreeLock,
  makeLock,
  parseLocks,
  refreshListing,
  removeLocksBelow,
} from './lock-files.ts';

const RENEW_MS = 4000;
/** How long the lock's owner assumes that it still holds the lock after renewing it. Other machines wait
 *  longer before they take the lock. */
export const TRUST_MS = 10_000;

/**
 * A time, read from both clocks: the monotonic one stops while the machine sleeps, and the wall
 * clock can be set.
 */
interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

const now = (): Moment => ({ monotonicMs: performance.now(), wallMs: Date.now() });

/** The time that has passed since a moment. It is never underestimated, unless the wall clock was set
 *  while the machine slept. */
const msSince = ({ monotonicMs, wallMs }: Moment): number =>
  Math.max(performance.now() - monotonicMs, Math.abs(Date.now() - wallMs));

/** The right to use a data directory, until it is released or lost, or this process ends. */
export class DirectoryLock {
  /**
   * Called once, if another process takes the directory, or if the directory can't be checked
   * (`error`). That can happen on a network volume, after this process was suspended or
   * disconnected.
   */
  onLost: (error: Error | null) => void = () => {};
  private readonly directory: string;
  private readonly number: number;
  /** This process, as the lock describes it. */
  private readonly owner: string;
  private beacon: CreatedBeacon;
  /** Keeps the directory open, so that other processes can tell from /proc whether this process uses it,
   *  or the lock was merely copied with its directory. */
  private readonly descriptor: number;
  private readonly timer: NodeJS.Timeout;
  private state: 'held' | 'lost' | 'released' = 'held';
  private isRenewing = false;
  /** When the last successful renewal began. */
  private renewed = now();

  constructor(directory: string, number: number, owner: string, beacon: CreatedBeacon) {
    this.directory = directory;
    this.number = number;
    this.owner = owner;
    this.beacon = beacon;
    this.descriptor = fs.openSync(directory, 'r');
    this.timer = setInterval(() => this.renew(), RENEW_MS).unref();
  }

  /** Whether this process still holds the lock. Call it before every write and reply: it only compares
   *  times, and makes no system call unless the last renewal is too old. */
  isHeld(): boolean {
    if (this.state !== 'held') return false;
    return msSince(this.renewed) < TRUST_MS || this.verify();
  }

  /** As `isHeld`, but always renews the lock and looks at the directory. */
  verify(): boolean {
    if (this.state !== 'held') return false;
    const begun = now();
    try {
      const isRenewed = this.touch();
      refreshListing(this.directory);
      if (!this.check(listLocks(this.directory))) return false;
      if (isRenewed) this.renewed = begun;
      return true;
    } catch (error) {
      // No process can take a directory that isn't there. The node notices that its files are gone.
      if (isNotThere(error)) return true;
      this.lose(error as Error);
      return false;
    }
  }

  /** Releases the lock, so that other processes can take it at once. Otherwise they must first find out
   *  that this process has ended. */
  release(): void {
    if (this.state === 'released') return;
    const wasHeld = this.state === 'held';
    this.state = 'released';
    clearInterval(this.timer);
    try {
      if (wasHeld) {
        makeFreeLock(this.directory, this.number + 1);
        removeLocksBelow(this.directory, this.number + 1);
      }
      this.beacon.remove();
    } catch {
      // If releasing fails, the lock stays, and is free as soon as this process has ended.
    }
    fs.closeSync(this.descriptor);
  }

  /**
   * Renews the lock, asynchronously because a network volume may be slow. An NFS client may list the
   * directory from its cache. So a renewal only counts if the previous one was recent and this one was
   * quick: then no other machine can have taken the lock. Otherwise `verify` decides.
   */
  private async renew(): Promise<void> {
    if (this.isRenewing) return;
    this.isRenewing = true;
    const begun = now();
    const wasTrusted = msSince(this.renewed) < TRUST_MS;
    try {
      const time = new Date();
      const isTouched = await lutimes(lockPath(this.directory, this.number), time, time).then(
        () => true,
        () => false,
      );
      const found = parseLocks(await readdir(this.directory));
      if (this.state !== 'held' || !this.check(found)) return;
      if (isTouched && wasTrusted && msSince(begun) < RENEW_MS) this.renewed = begun;
    } catch {
      // Ignore the error: the next renewal tries again. If none succeeds in time, `isHeld` verifies the
      // lock.
    } finally {
      this.isRenewing = false;
    }
  }

  private touch(): boolean {
    try {
      const time = new Date();
      fs.lutimesSync(lockPath(this.directory, this.number), time, time);
      return true;
    } catch {
      return false;
    }
  }

  /** Whether the lock still belongs to this process. If the lock files were deleted and no other
   *  process has taken the directory, creates them again. */
  private check({ numbers, beacons }: LockFiles): boolean {
    if (numbers.length === 0) {
      makeLock(this.directory, this.number, this.owner);
      return this.check(listLocks(this.directory));
    }
    if (numbers[0] !== this.number) {
      this.lose(null);
      return false;
    }
    if (!beacons.some(({ name }) => name === this.beacon.name)) {
      const deleted = this.beacon;
      this.beacon = createBeacon(this.directory, this.number);
      deleted.remove();
    }
    return true;
  }

  private lose(error: Error | null): void {
    this.state = 'lost';
    clearInterval(this.timer);
    this.onLost(error);
  }
}

export const isLockFile = (name: string): boolean => name.startsWith('lock.');
