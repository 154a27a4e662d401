import { AsyncResource } from 'node:async_hooks';
import { afterEach, beforeEach, describe } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { releaseAllPorts } from '../real/ports.ts';
import { cpuMs, measureTests } from './cpu-time.ts';
import { takeGatewayBugs } from './gateway-bugs.ts';
import { leftovers, rememberState } from './leftovers.ts';
import { receiveFile, send } from './messages.ts';

/** A suite belongs to the test from which it is created. Those of the files belong to none. */
const outside = new AsyncResource('test files');

let cpuMsBefore = 0;

/**
 * Runs the next test file in this process. Each file is a suite, so that its hooks apply only to its own
 * tests. No `--name` selects that suite.
 */
export function runNextFile(): void {
  const file = receiveFile();
  if (file === null) process.exit();
  process.argv[1] = file;
  outside.runInAsyncScope(() =>
    describe('\0', async () => {
      rememberState();
      // Lets the reporter send its messages. Otherwise tests that never wait would share one time limit.
      beforeEach(() => setImmediate());
      measureTests();
      afterEach(() => {
        const bugs = takeGatewayBugs();
        if (bugs !== null) throw new Error(`The test ${bugs}`);
      });
      await import(pathToFileURL(file).href);
    }),
  );
}

/** Called after the last hook of a file. @param problem that its tests haven't reported */
export async function fileHasEnded(problem: string | null): Promise<void> {
  const found = problem ?? (await leftovers()) ?? takeGatewayBugs();
  releaseAllPorts();
  const nowMs = cpuMs();
  send({ kind: 'file', cpuMs: nowMs - cpuMsBefore, problem: found });
  cpuMsBefore = nowMs;
  if (found !== null) process.exit(1);
  runNextFile();
}
