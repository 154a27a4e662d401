// A kind of the search: the deep bounds of each profile of docs/internals/exhaustive-search.md.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { PROFILES } from '../../build/src/sim/explore/profiles.js';
import { checkout } from '../checkout.mjs';

/**
 * @param {import('../build/stamps.mjs').Inputs} inputs
 * @returns {import('./turns.mjs').Kind}
 */
export function exhaustiveKind(inputs) {
  const source = inputs.hashOf(inputs.matching(/^src\/(base|platform|raft|sim)\/.*\.ts$/));
  return {
    name: 'exhaustive',
    unit: 'profiles',
    subjects: Object.keys(PROFILES),
    isEndless: false,
    isDone: (_, progress) => progress.source === source,
    async run(profile, progress, signal) {
      const args = ['sim', '--explore', '--deep', '--profile', profile];
      const { hasPassed, stdout, stderr } = await runDkvs(args, signal);
      if (!hasPassed) {
        const repeat = `npx dkvs ${args.join(' ')}`;
        const find = { title: 'the deep search fails', explanation: stdout + stderr, repeat };
        return { text: 'failed', count: 0, find };
      }
      progress.source = source;
      return { text: stdout.trim().split('\n').at(-1).replace(/^# +/, ''), count: 1, find: null };
    },
  };
}

function runDkvs(args, signal) {
  return new Promise((resolve) => {
    const argv = [join(checkout, 'bin', 'dkvs.mjs'), ...args];
    // The search never waits, so it couldn't handle any other signal.
    execFile(process.execPath, argv, { signal, killSignal: 'SIGKILL' }, (error, stdout, stderr) =>
      resolve({ hasPassed: error === null, stdout, stderr }),
    );
  });
}
