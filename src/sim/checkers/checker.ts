import { Observer } from '../observer.ts';
import type { RunHistory } from './run-history/run-history.ts';

/**
 * The base class of invariant checkers. Each checks invariants of SPEC.md against the
 * run history, which records the history of the run and sees each event first, and throws a Violation if
 * one is broken.
 *
 * A run has a hundred thousand events, so a checker looks at changes, not at whole states. To add one:
 *
 * - Override only the methods for events that can break the invariant. The others cost nothing.
 * - Read logs and disks from the run history.
 * - Keep `stepped` cheap, because it runs after every call into a node. Compare one number first, like
 *   consensus/match-index.ts.
 * - If the checker keeps a model, compare it with the real state from time to time, because a wrong model
 *   hides violations.
 *
 * Often a new simulated client can replace a checker. A client that has some keys to itself knows which
 * replies to expect, and reports each comparison as a `SimClaim`.
 */
export abstract class Checker extends Observer {
  protected readonly runHistory: RunHistory;

  constructor(runHistory: RunHistory) {
    super();
    this.runHistory = runHistory;
  }
}
