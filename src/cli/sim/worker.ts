import { parentPort } from 'node:worker_threads';
import { installNodeNative } from '../../nodejs/native.ts';
import type { RunSettings } from '../../sim/plan.ts';
import { runSeed } from '../../sim/run.ts';

/**
 * A thread of `dkvs sim`. It receives the settings of one run after another, and returns the
 * results.
 */
installNodeNative();
parentPort?.on('message', async (settings: RunSettings) => {
  parentPort?.postMessage(await runSeed(settings));
});
