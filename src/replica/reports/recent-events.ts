import type { Clock } from '../../platform/clock.ts';
import type { LogLine } from '../../platform/log.ts';
import type { RecentEvent } from '../../protocol/status.ts';

/** The most elections that are remembered. They have their own limit, so that the events of an unstable
 *  connection can't push them out. */
const ELECTIONS_MAX = 6;
const OTHERS_MAX = 8;
const OTHERS: ReadonlySet<string> = new Set(['recovered', 'peer-lost', 'disk-full', 'rot']);
/** Maps each recovery event to the failure event that it ends. A recovery is remembered only if its
 *  failure was. */
const ENDINGS: ReadonlyMap<string, string> = new Map([
  ['peer-connected', 'peer-lost'],
  ['disk-ok', 'disk-full'],
  ['reinstated', 'rot'],
]);

/** Remembers the latest elections and failures, so that a live page can show what happened before it was
 *  opened. */
export class RecentEvents {
  private readonly clock: Clock;
  private readonly elections: RecentEvent[] = [];
  private readonly others: RecentEvent[] = [];

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The remembered events, oldest first. */
  get all(): readonly RecentEvent[] {
    return [...this.others, ...this.elections].sort((a, b) => a.atMs - b.atMs);
  }

  /**
   * Gets every line of the operator's log, and remembers those about elections and failures.
   * @param self the name of this node
   */
  note({ event, fields }: LogLine, self: string): void {
    const { leader = self, peer = null, role, term } = fields;
    const atMs = Math.round(this.clock.wallMs());
    if (event === 'leader' || (event === 'role' && role === 'leader')) {
      if (this.elections.at(-1)?.term === term) return;
      this.elections.push({ atMs, event: 'leader', member: String(leader), term: Number(term) });
      if (this.elections.length > ELECTIONS_MAX) this.elections.shift();
      return;
    }
    const member = peer === null ? null : String(peer);
    if (!OTHERS.has(event) && !this.isEnding(event, member)) return;
    this.others.push({ atMs, event, member, term: null });
    if (this.others.length > OTHERS_MAX) this.others.shift();
  }

  private isEnding(ending: string, member: string | null): boolean {
    const beginning = ENDINGS.get(ending);
    const last = this.others.findLast(
      (one) => one.member === member && (one.event === beginning || one.event === ending),
    );
    return last !== undefined && last.event === beginning;
  }
}
