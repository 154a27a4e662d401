// The stages of `.ci/run` that run tests. `npm test -- --stage NAME` runs one of them.

export interface TestStage {
  /** Whether every change must pass it. The others run with `.ci/run --release`. */
  readonly isInGate: boolean;
  /** Whether its files run one at a time, because a busy neighbour could break their promises. */
  readonly runsAlone: boolean;
  /** Beginnings of paths below test/. A file belongs to the stage with the longest match. */
  readonly paths: readonly string[];
  /** Files of the gate that run again here, to check their limits on time (../stopwatch.ts). */
  readonly repeats: readonly string[];
}

const stage = (paths: readonly string[], more: Partial<TestStage> = {}): TestStage => ({
  isInGate: false,
  runsAlone: false,
  paths,
  repeats: [],
  ...more,
});

export const STAGES: Readonly<Record<string, TestStage>> = {
  modules: stage(['', 'real/matrix/rates'], { isInGate: true }),
  seeds: stage(['sim/seeds', 'sim/explore/', 'raft/torture'], { isInGate: true }),
  processes: stage(
    [
      'real/basic/',
      'real/gateway/faults/writes-in-doubt',
      'real/replica/kills',
      'real/strace/strace',
      'real/upgrades/last-release',
      'real/redis/local-address/thaw',
      'real/redis/replies',
      'real/redis/collections',
      'real/redis/newer-commands',
      'real/redis/scripts',
      'real/redis/transactions',
    ],
    { isInGate: true },
  ),
  nodes: stage(['real/']),
  library: stage(['real/api/', 'real/client/', 'real/service/']),
  redis: stage(['real/redis/', 'real/gateway/subscribers/', 'real/load/']),
  browser: stage(['page/browser/', 'real/page/']),
  timing: stage(
    [
      'real/cli/explain',
      'real/client/held-keys',
      'real/gateway/closed-clients',
      'real/gateway/neighbours',
      'real/gateway/overload',
      'real/gateway/short-timeouts',
      'real/gateway/slow-commands',
      'real/gateway/subscribers/burst',
      'real/gateway/subscribers/crowd',
      'real/gateway/trunks/busy-leader',
      'real/health/careless/',
      'real/health/memory-clients',
      'real/health/memory-collections',
      'real/health/memory-elections',
      'real/redis/sentinel/clients',
      'real/redis/tools',
      'real/replica/half-working',
      'real/replica/largest-commands',
      'real/replica/long-script',
      'real/replica/slow-links',
      'real/server/attacks',
      'real/server/busy-node',
    ],
    {
      runsAlone: true,
      repeats: [
        'bench/load.test.js',
        'cli/lock/run-locked.test.js',
        'cli/prompt/prompt.test.js',
        'client/database/burst.test.js',
        'nodejs/lock/lock.test.js',
        'nodejs/network/network.test.js',
        'nodejs/network/peers.test.js',
        'server/join-cluster.test.js',
      ],
    },
  ),
  matrix: stage(['real/matrix/', 'real/gateway/faults/'], { runsAlone: true }),
  production: stage(['real/production/'], { runsAlone: true }),
  kernel: stage(['real/kernel/']),
};

/** The stage that a compiled test file belongs to. */
export function stageOf(file: string): TestStage {
  const matchLength = ({ paths }: TestStage) =>
    Math.max(...paths.map((path) => (file.startsWith(path) ? path.length : -1)));
  return Object.values(STAGES).reduce((best, one) =>
    matchLength(one) > matchLength(best) ? one : best,
  );
}

export const isRunBy = (stage: TestStage, file: string): boolean =>
  stageOf(file) === stage || stage.repeats.includes(file);
