import { usageError } from '../../nodejs/exit.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { CORE_MUST_HAPPEN } from '../../sim/core/core-coverage.ts';
import { type CoreRunResult, runCores } from '../../sim/core/run.ts';
import { clusterOptions } from './clusters.ts';
import type { SimMode } from './mode.ts';
import { Tally, whole } from './tally.ts';

/** `dkvs sim --core` runs only the consensus cores, which exchange single messages. */
export const coreMode: SimMode<CoreRunResult> = {
  worker: new URL('./core-worker.js', import.meta.url),
  settingsOf: (seed) => ({ seed }),
  run: runCores,
  tally: () => new CoreReport(),
  commandOf: ({ seed }) => `dkvs sim --core --seed ${seed}`,
  // Failed runs aren't shrunk: they have only two thousand steps, so that would help little.
  smaller: () => [],
};

/** @throws CliError for a setting that applies only to whole clusters. */
export function checkCoreSettings(settings: Settings): void {
  for (const { name, fallback } of clusterOptions) {
    if (!settings.has(name) || settings.text(name) === fallback) continue;
    throw usageError(`--core takes no --${name}, which applies only to whole clusters`);
  }
}

export class CoreReport extends Tally<CoreRunResult> {
  constructor() {
    // Coverage is required only from 1000 runs on, because runs are short and some situations are rare.
    super(CORE_MUST_HAPPEN, 1000);
  }

  override get summary(): readonly string[] {
    const { runs, simulatedSeconds, cpuSeconds } = this;
    const steps = this.total('steps');
    const realSeconds = this.elapsedMinutes * 60;
    return [
      `${whole(runs)} seeds, ${whole(steps)} steps under faults, ` +
        `${whole(simulatedSeconds)} simulated seconds in ${realSeconds.toFixed(1)} s: ` +
        `${whole(runs / this.elapsedMinutes)} seeds a minute`,
      `${whole(this.times('message delivered'))} messages delivered, ` +
        `${whole(this.total('proposals'))} entries proposed`,
      `${cpuSeconds.toFixed(1)} s of processor time: ${whole(steps / cpuSeconds)} steps in each`,
      ...this.counts,
    ];
  }
}
