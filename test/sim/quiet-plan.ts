import { defaultLimits } from '../../src/base/limits.ts';
import { defaultTiming } from '../../src/raft/timing.ts';
import { drawPlan } from '../../src/sim/draw-plan.ts';
import { defaultSettings, type Plan } from '../../src/sim/plan.ts';
import { defaultPipeOptions } from '../../src/sim/platform/network.ts';

const KIB = 1024;

/** A fast cluster under a light, steady load, without faults or snapshots. A test adds its situation. */
export function quietPlan(nodes = 3, seed = 1): Plan {
  const settings = { ...defaultSettings, seed, seconds: 4, nodes, onlyFaults: [] };
  const plan = drawPlan(settings, { series: null, changesMembers: false });
  return {
    ...plan,
    limits: {
      ...defaultLimits,
      keyBytesMax: 64,
      valueBytesMax: 256,
      entryBytesMax: KIB,
      batchBytesMax: 4 * KIB,
      segmentBytes: 64 * KIB,
      historyBytesMax: 4 * KIB,
      snapshotLogBytesMin: 1024 * KIB,
    },
    raftTiming: defaultTiming,
    pipe: {
      ...defaultPipeOptions,
      delayMinMs: 0.05,
      delayMaxMs: 0.5,
      splitChance: 0,
      longChance: 0,
    },
    diskDelay: { minMs: 0.1, maxMs: 0.5, longChance: 0, longMs: 0 },
    turns: 'immediate',
    clockRates: plan.clockRates.map(() => 1),
    wrongClocks: 0,
    workload: {
      ...plan.workload,
      burstMax: 2,
      deadlineMs: 2000,
      applications: 0,
      listeners: 0,
      collectors: 0,
      waiters: 0,
    },
    reads: null,
    follower: 'redirect',
  };
}
