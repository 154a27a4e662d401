import { Observer } from '../observer.ts';
import type { RunHistory } from './run-history/run-history.ts';

/**
 * The base class of invariant checkers. Each checks invariants of SPEC.md against the
 * run history, which records the history of the run and sees each event first, and throws a Violation if
 * one is broken.
 */
export abstract class Checker extends Observer {
  protected readonly runHistory: RunHistory;

  constructor(runHistory: RunHistory) {
    super();
    this.runHistory = runHistory;
  }
}
