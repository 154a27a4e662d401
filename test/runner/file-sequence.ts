import { AsyncResource } from 'node:async_hooks';
import { readFileSync } from 'node:fs';
import { describe } from 'node:test';
import { pathToFileURL } from 'node:url';
import { releaseAllPorts } from '../real/ports.ts';
import { leftovers, rememberState } from './leftovers.ts';
import { receiveFile, send } from './messages.ts';

/** A suite belongs to the test from which it is created. Those of the files belong to none. */
const outside = new AsyncResource('test files');

let processorMsBefore = 0;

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
      await import(pathToFileURL(file).href);
    }),
  );
}

/** Called after the last hook of a file. @param problem that its tests haven't reported */
export async function fileHasEnded(problem: string | null): Promise<void> {
  const found = problem ?? (await leftovers());
  releaseAllPorts();
  const nowMs = processorMs();
  const ms = nowMs === null ? null : nowMs - processorMsBefore;
  processorMsBefore = nowMs ?? 0;
  send({ kind: 'file', processorMs: ms, problem: found });
  if (found !== null) process.exit(1);
  runNextFile();
}

/** Of this process and all of its children that have ended. Only Linux tells it. */
function processorMs(): number | null {
  try {
    const fields = readFileSync('/proc/self/stat', 'latin1').split(') ')[1]!.split(' ');
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    return ticks * 10;
  } catch {
    return null;
  }
}
