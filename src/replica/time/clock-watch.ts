import type { Log } from '../../platform/log.ts';

/**
 * A clock that differs from the time of the cluster by more than this is reported. Most differ by
 * milliseconds.
 */
const WRONG_MS = 60_000;

const UNITS: readonly (readonly [string, number])[] = [
  ['year', 365 * 86_400_000],
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
];

/**
 * Warns the operator about members with a wrong clock. The time of the cluster doesn't follow such a
 * clock. But that machine's logs do, and it may reject valid certificates as expired.
 */
export class ClockWatch {
  private readonly log: Log;
  /** The names of the members with a wrong clock. */
  private readonly wrong = new Set<string>();

  constructor(log: Log) {
    this.log = log;
  }

  /** @param aheadMs how far the member's clock is ahead of the time of the cluster; null: unknown */
  compare(name: string, aheadMs: number | null): void {
    if (aheadMs === null) return;
    const isWrong = Math.abs(aheadMs) > WRONG_MS;
    if (isWrong === this.wrong.has(name)) return;
    const fields = { member: name, aheadMs: Math.round(aheadMs) };
    if (isWrong) {
      this.wrong.add(name);
      const message =
        `The clock of ${name} is ${approximately(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} ` +
        'the time of the cluster. Set it, and keep it right with NTP';
      this.log({ level: 'warn', event: 'clock', message, fields });
    } else {
      this.wrong.delete(name);
      this.log({ level: 'info', event: 'clock', message: `The clock of ${name} is right`, fields });
    }
  }
}

/** A rounded duration in words, such as `3 years` or `1 hour`. */
function approximately(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, size]) => ms >= 0.95 * size) ?? UNITS.at(-1)!;
  const count = Math.round(ms / unitMs);
  return `${count} ${unit}${count === 1 ? '' : 's'}`;
}
