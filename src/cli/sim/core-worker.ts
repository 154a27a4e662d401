import { parentPort } from 'node:worker_threads';
import { installNodeNative } from '../../nodejs/native.ts';
import { type CoreRunSettings, runCores } from '../../sim/core/run.ts';

/** A thread of `dkvs sim --core`. */
installNodeNative();
parentPort?.on('message', (settings: CoreRunSettings) => {
  parentPort?.postMessage(runCores(settings));
});
