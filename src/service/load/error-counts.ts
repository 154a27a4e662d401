import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { isAboutCluster } from '../../protocol/error-kinds.ts';
import type { ErrorStatus } from '../../protocol/status.ts';
import type { ErrorRow } from '../../protocol/top.ts';
import type { ErrorStats } from '../timing/error-stats.ts';
import type { Measurements } from './measurements.ts';
import { RecentErrors } from './recent-errors.ts';

/** `usual`: working programs get it too, so it is no part of a storm. `late`: it was long ago. */
export type ErrorTrait = 'usual' | 'late' | null;

/** The errors that programs get at this node: by code for INFO, by program for TOP, and as storms for
 *  STATUS. */
export class ErrorCounts {
  private readonly stats: ErrorStats;
  private readonly measurements: Measurements;
  private readonly recent: RecentErrors;
  /** A node checks only four wrong passwords per second from each host. */
  private readonly passwords: RecentErrors;

  /** @param commands counts the commands since the start of the node */
  constructor(stats: ErrorStats, measurements: Measurements, commands: () => number) {
    this.stats = stats;
    this.measurements = measurements;
    this.recent = new RecentErrors({ countMin: 100, shareMin: 0.01 }, commands);
    this.passwords = new RecentErrors({ countMin: 10, shareMin: 0 }, () => 0);
  }

  add(nowMs: number, errors: ErrorRow, trait: ErrorTrait): void {
    // A part of a string can keep the whole in memory, so the code is copied.
    const code = byteString(bytesOf(errors.code));
    this.stats.count(code, errors.count);
    if (trait === 'late') return;
    if (this.measurements.isActive) this.measurements.failed({ ...errors, code });
    // Redirects are normal, and a cluster that can't serve has its own problems.
    if (trait === 'usual' || isAboutCluster(code)) return;
    (code === 'WRONGPASS' ? this.passwords : this.recent).add(nowMs, errors, code, errors.count);
  }

  status(nowMs: number): ErrorStatus {
    return {
      errors: this.stats.total,
      errorStorm: this.recent.storm(nowMs),
      wrongPasswords: this.passwords.storm(nowMs),
    };
  }
}
