import { constants } from 'node:os';

/*
 * Removes unfinished files if the process ends before a command's `finally` runs: at a signal that the
 * command doesn't handle, or at an uncaught error. The signal then still ends the process, as it would
 * have otherwise. Node.js handles signals only between turns of its event loop, so a command must not
 * block that loop for long while it has a clean-up registered.
 */

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
const cleanUps = new Set<() => void>();

/**
 * Registers a clean-up, which must be synchronous and never throw.
 * @returns a function that runs it now instead. The command calls that in its `finally`.
 */
export function guaranteed(cleanUp: () => void): () => void {
  const run = () => {
    if (!cleanUps.delete(run)) return;
    cleanUp();
    if (cleanUps.size === 0) listen('off');
  };
  if (cleanUps.size === 0) listen('on');
  cleanUps.add(run);
  return run;
}

function listen(method: 'on' | 'off'): void {
  for (const signal of SIGNALS) process[method](signal, onSignal);
  process[method]('exit', runAll);
}

function runAll(): void {
  for (const run of cleanUps) run();
}

function onSignal(signal: NodeJS.Signals): void {
  // A command that handles the signal ends in an orderly way.
  if (process.listenerCount(signal) > 1) return;
  runAll();
  process.kill(process.pid, signal);
  // The first process of a container survives a signal for which it has no handler.
  process.exit(128 + constants.signals[signal]);
}
