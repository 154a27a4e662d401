import { mapUncaughtErrors } from '../nodejs/source-lines.ts';

/** The bundle that `dkvs` runs: bin/program.mjs loads it. */

export { defaultLimits } from '../base/limits.ts';
export { runProcess } from './main.ts';

mapUncaughtErrors();
