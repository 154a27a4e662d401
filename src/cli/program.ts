import { withSourceLines } from './output/source-lines.ts';

/** The bundle that `dkvs` runs: bin/program.mjs loads it. */

export { defaultLimits } from '../base/limits.ts';
export { runProcess } from './main.ts';

// Node.js itself prints uncaught errors. This handler only maps their stacks to the lines of the source.
process.on('uncaughtExceptionMonitor', (error) => {
  if (typeof error?.stack === 'string') error.stack = withSourceLines(error.stack);
});
