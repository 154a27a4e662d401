import type { Effort } from './turns.ts';

/** The kinds of cases. Each has its own aim: the most times the counterpart's CPU time. */
export const AIMS = { node: 10, gateway: 10, library: 2, tool: 5 } as const;
export type Group = keyof typeof AIMS;

/** µs of CPU time, or the reason why there is no figure. */
export type Cost = number | { readonly problem: string };

/** The result of one case. */
export interface Row {
  readonly group: Group;
  readonly title: string;
  /** Of Redis, ioredis or Redis's tool. */
  readonly theirs: Cost;
  /** Of this tree, and then of the other build if there is one. */
  readonly ours: readonly Cost[];
}

/** What a run measures, and how. */
export interface Plan {
  readonly seed: number;
  readonly effort: Effort;
  /** Whether the run has only a sample of the sizes, forms and entrances of each case. */
  readonly isSample: boolean;
  /** Whether `--only` lets a case run. */
  readonly includes: (group: Group, title: string) => boolean;
  /** Records a case. @param costs of each side, the counterpart first */
  readonly add: (group: Group, title: string, costs: readonly Cost[]) => void;
}
