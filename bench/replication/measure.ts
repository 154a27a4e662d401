import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { baseOrder, fillOrder, type LoadOrder, runClean } from '../load/load.ts';
import { LEAD_IN_SECONDS, warmUp } from '../load/warm-up.ts';
import { costOf, cpuMs } from '../measure/processes.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import type { Step } from './steps.ts';
import type { Running, System } from './systems.ts';

/** With large values there are fewer keys, so that all systems fit into memory together. */
const DATA_BYTES_MAX = 32 * 2 ** 20;

export interface Load {
  readonly clients: number;
  readonly pipeline: number;
}

/** One measurement. */
export interface Run {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** CPU time of all processes of the system, per command. */
  readonly cpuUs: number;
  /** The median sync of an imitated disk; null for the real one. */
  readonly syncMs: number | null;
}

/**
 * The running systems of some steps. Each is started and warmed up only once, because that takes
 * longer than its measurements. So the others are idle, not stopped, while one is measured.
 */
export class Stage {
  private readonly context: BenchContext;
  private readonly data: Pick<LoadOrder, 'keys' | 'valueBytes'>;
  private readonly running = new Map<System, Running>();

  private constructor(context: BenchContext, valueBytes: number) {
    this.context = context;
    const keys = Math.min(baseOrder.keys, Math.ceil(DATA_BYTES_MAX / valueBytes));
    this.data = { keys, valueBytes };
  }

  static async start(
    context: BenchContext,
    steps: readonly Step[],
    valueBytes: number,
  ): Promise<Stage> {
    const stage = new Stage(context, valueBytes);
    let { port } = context;
    for (const system of new Set(steps.map((step) => step.system))) {
      const own = steps.filter((step) => step.system === system);
      const directory = join(context.directory, own[0]!.name);
      mkdirSync(directory);
      const running = await system.start({ ...context, directory, port }, valueBytes);
      port += system.ports;
      stage.running.set(system, running);
      await stage.prepare(running, own);
    }
    return stage;
  }

  async measure(step: Step, { clients, pipeline }: Load, seconds: number): Promise<Run> {
    const running = this.running.get(step.system)!;
    const order = {
      ...{ ...this.data, ...running.order, ...step.order },
      ...{ connections: clients, pipeline, seconds, leadInSeconds: LEAD_IN_SECONDS },
    };
    const { result, costs } = await running.run((port) =>
      costOf(running.pids, () => runClean(this.context, { ...order, port })),
    );
    await running.settle?.();
    const { latency, perSecond } = result;
    // The CPU time includes the lead-in, whose commands aren't counted.
    const commands = perSecond * (LEAD_IN_SECONDS + seconds);
    return {
      perSecond,
      p50Ms: latency.percentileMs(50),
      p99Ms: latency.percentileMs(99),
      p999Ms: latency.percentileMs(99.9),
      cpuUs: (1000 * costs.reduce((sum, cost) => sum + cpuMs(cost), 0)) / commands,
      syncMs: (await running.syncMs?.()) ?? null,
    };
  }

  /** Sets every key, so that reads find a value and writes replace one. Then it warms up. */
  private async prepare(running: Running, steps: readonly Step[]): Promise<void> {
    const { context } = this;
    const order = { ...this.data, ...running.order };
    const everyKey = fillOrder(this.data.valueBytes);
    await running.run((port) => runClean(context, { ...order, ...everyKey, port }));
    for (const step of steps) {
      context.progress(`warming up: ${step.title}`);
      await running.run((port) => warmUp(context, { ...order, ...step.order, port }));
    }
    await running.settle?.();
    await running.slowDown?.();
  }
}
