/** A cost is marked if it grows this many times as much as that of Redis. Between the smallest and the
 *  largest size, a tree's depth and the CPU's caches explain a factor of about two. */
export const GROWTH_MAX = 3;

/** The CPU time of one request, in µs. */
export interface Costs {
  /** For each size, the smallest first. */
  readonly bySize: readonly number[];
  /** For the smallest size, beside much unrelated data. */
  readonly beside: number;
}

export type Cause = 'size' | 'unrelated data';

/**
 * With what a cost grows faster than that of Redis.
 * @param redis null if Redis doesn't have the command. Then the cost is expected to be constant.
 */
export function causesOfGrowth(own: Costs, redis: Costs | null): readonly Cause[] {
  const growsFaster = (large: (costs: Costs) => number): boolean => {
    const growth = (costs: Costs) => large(costs) / costs.bySize[0]!;
    return growth(own) > GROWTH_MAX * Math.max(1, redis === null ? 1 : growth(redis));
  };
  return [
    ...(growsFaster(({ bySize }) => bySize.at(-1)!) ? (['size'] as const) : []),
    ...(growsFaster(({ beside }) => beside) ? (['unrelated data'] as const) : []),
  ];
}
