import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';

const PROCESS = new URL('./worker-process.mjs', import.meta.url);
const POLL_MS = 250;
const MS_PER_TICK = 10;

/** A process that runs tests. It starts with the first request, and again after it has ended. */
export class Worker {
  #child = null;

  /** @param {string} folder with the instrumented build @param {number} switches in that build */
  constructor(folder, switches) {
    this.folder = folder;
    this.switches = switches;
  }

  /**
   * @param request see worker-process.mjs
   * @param cpuMsMax CPU time, so that a busy machine can't make a test seem to hang
   * @returns {Promise<{ result?: any, problem?: string }>}
   */
  ask(request, cpuMsMax = Number.POSITIVE_INFINITY) {
    this.#child ??= fork(PROCESS, [String(this.switches)], {
      cwd: this.folder,
      env: { PATH: process.env['PATH'], DKVS_SKIP_SLOW: '1' },
      execArgv: ['--max-old-space-size=2048', '--max-semi-space-size=64'],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    const child = this.#child;
    const limitMs = cpuMsOf(child) + cpuMsMax;
    return new Promise((resolve, reject) => {
      const end = (answer) => {
        clearInterval(poll);
        child.off('message', end).off('exit', onExit);
        if (answer.problem !== undefined) this.stop();
        resolve(answer);
      };
      const onExit = (code, signal) => {
        // V8 aborts if the heap is full. Any other signal says nothing about the mutant.
        if (signal !== null && signal !== 'SIGABRT') reject(new Error(`the tests got ${signal}`));
        end({ problem: `a crash (${signal ?? code})` });
      };
      const poll = setInterval(() => {
        if (cpuMsOf(child) > limitMs) end({ problem: 'an endless loop' });
      }, POLL_MS);
      child.on('message', end).on('exit', onExit).send(request);
    });
  }

  stop() {
    this.#child?.kill('SIGKILL');
    this.#child = null;
  }
}

function cpuMsOf({ pid }) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1].split(' ');
  return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK;
}
