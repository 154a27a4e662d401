import type { Reply } from '../../base/replies/reply.ts';
import type { Clock } from '../../platform/clock.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { errorCode, NOT_APPLIED_CODES } from '../../protocol/errors.ts';

/** The error codes by which the cluster says that a command didn't run. */
const NOT_RUN: ReadonlySet<string> = new Set([...NOT_APPLIED_CODES, 'MOVED', 'REDIRECT', 'NOPERM']);

class Counts {
  calls = 0;
  rejected = 0;
  failed = 0;
  totalMs = 0;
  /** How many replies this turn has made, and the sum of the times at which their commands arrived. */
  answeredInTurn = 0;
  arrivalsMs = 0;
}

/**
 * Counts the commands of this node's clients by name, for `INFO commandstats`. The time of a command
 * lasts from its arrival to the end of the turn that answers it. So the clock is read once in a turn, and
 * a command costs only a few additions.
 */
export class CommandStats {
  private readonly counts = new Map<CommandSpec, Counts>();
  /** The statistics of the commands that were answered in this turn. */
  private readonly answeredInTurn: Counts[] = [];

  /** Counts a command without its time and result: one that waits, or is queued in a transaction. */
  called(spec: CommandSpec): void {
    this.countsOf(spec).calls++;
  }

  rejected(spec: CommandSpec): void {
    this.countsOf(spec).rejected++;
  }

  answered(spec: CommandSpec, reply: Reply, arrivedMs: number): void {
    const counts = this.countsOf(spec);
    if (reply.kind === 'error') {
      if (clusterErrorCode(reply) !== '' && NOT_RUN.has(errorCode(reply.text))) {
        counts.rejected++;
        return;
      }
      counts.failed++;
    }
    counts.calls++;
    counts.arrivalsMs += arrivedMs;
    if (counts.answeredInTurn++ === 0) this.answeredInTurn.push(counts);
  }

  endTurn(clock: Clock): void {
    const { answeredInTurn } = this;
    if (answeredInTurn.length === 0) return;
    const nowMs = clock.now();
    for (let counts = answeredInTurn.pop(); counts !== undefined; counts = answeredInTurn.pop()) {
      counts.totalMs += Math.max(0, counts.answeredInTurn * nowMs - counts.arrivalsMs);
      counts.answeredInTurn = 0;
      counts.arrivalsMs = 0;
    }
  }

  reset(): void {
    this.counts.clear();
  }

  /** The lines of INFO, in the format of Redis. */
  get fields(): readonly (readonly [string, string])[] {
    return Array.from(this.counts, ([{ name }, { calls, failed, rejected, totalMs }]) => {
      const usec = Math.floor(1000 * totalMs);
      const each = (calls === 0 ? 0 : usec / calls).toFixed(2);
      const errors = `rejected_calls=${rejected},failed_calls=${failed}`;
      return [`cmdstat_${name}`, `calls=${calls},usec=${usec},usec_per_call=${each},${errors}`];
    });
  }

  private countsOf(spec: CommandSpec): Counts {
    let counts = this.counts.get(spec);
    if (counts === undefined) {
      counts = new Counts();
      this.counts.set(spec, counts);
    }
    return counts;
  }
}
