import type { Log } from '../platform/log.ts';
import { PROBLEMS, problemsOf, problemText } from '../protocol/problems.ts';
import type { NodeView } from '../replica/node-view.ts';
import { healthStatus } from '../replica/view/status-json.ts';

const LOOK_MS = 1000;
/** A problem whose start has an event of its own is logged once it has lasted this long. */
const LASTING_MS = 10_000;
/** The pause before a problem is logged again. It doubles each time, up to the maximum. */
const PAUSE_MIN_MS = 10_000;
const PAUSE_MAX_MS = 3_600_000;
/** A problem has ended after this time without it, so one that comes and goes is logged once. */
const ENDED_MS = 5000;

interface Known {
  seenAtMs: number;
  dueMs: number;
  /** The pause after the last line; 0 before the first. */
  pauseMs: number;
}

/** Writes the node's problems (protocol/problems.ts) to its log while they last, and their end. */
export class ProblemLog {
  private readonly view: NodeView;
  private readonly log: Log;
  private readonly known = new Map<string, Known>();

  constructor(view: NodeView, log: Log) {
    this.view = view;
    this.log = log;
  }

  /** Looks at the node regularly, until it is closed. */
  start(): void {
    const timer = setInterval(() => {
      if (this.view.phase === 'closed') clearInterval(timer);
      else this.look(performance.now());
    }, LOOK_MS).unref();
  }

  private look(nowMs: number): void {
    for (const problem of problemsOf(healthStatus(this.view))) {
      const { code, severity } = problem;
      const dueMs = PROBLEMS[code]!.hasEvent ? nowMs + LASTING_MS : nowMs;
      const known = this.known.get(code) ?? { seenAtMs: nowMs, dueMs, pauseMs: 0 };
      this.known.set(code, known);
      known.seenAtMs = nowMs;
      if (nowMs < known.dueMs) continue;
      known.pauseMs = Math.min(Math.max(2 * known.pauseMs, PAUSE_MIN_MS), PAUSE_MAX_MS);
      known.dueMs = nowMs + known.pauseMs;
      const level = severity === 'error' ? 'error' : 'warn';
      this.log({ level, event: 'problem', message: problemText(problem), fields: { code } });
    }
    for (const [code, { seenAtMs, pauseMs }] of this.known) {
      if (nowMs < seenAtMs + ENDED_MS) continue;
      this.known.delete(code);
      const message = `The problem ${code} has ended`;
      if (pauseMs > 0)
        this.log({ level: 'info', event: 'problem-ended', message, fields: { code } });
    }
  }
}
