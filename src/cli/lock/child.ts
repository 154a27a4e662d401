import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Argument } from '../../client/client.ts';
import { exactProgram } from './exact-program.ts';

/** The exit codes that shells use for a program that can't be started. */
const NOT_EXECUTABLE = 126;
const NOT_FOUND = 127;
const KILLED = 128;

const POLL_MS = 20;

/** Why a program couldn't be started, and the exit code for that. */
export class StartError extends Error {
  readonly exitCode: number;

  constructor(program: string, { code, message }: NodeJS.ErrnoException) {
    const reason = code === 'ENOENT' ? 'not found' : code === 'EACCES' ? 'not executable' : message;
    super(`${program}: ${reason}`);
    this.exitCode = code === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  }
}

export type Variables = Readonly<Record<string, Argument>>;

/** The command that runs under a lock. It shares the standard streams of this process. */
export class Child {
  /**
   * Resolves with the exit code: 128 plus the number of the signal if a signal killed the command.
   * @throws StartError
   */
  readonly ended: Promise<number>;
  private readonly process: ChildProcess;
  private hasEnded = false;
  /**
   * Without a terminal, the command has its own process group, so that signals reach everything that
   * it started. With one, it must stay in the terminal's group to be able to read from it.
   */
  private readonly hasGroup = process.platform !== 'win32' && !hasTerminal();

  /** Starts the command. @param variables are added to its environment. */
  constructor(words: readonly Argument[], variables: Variables) {
    const { program, args, added } = exactProgram(words, variables);
    this.process = spawn(program, args, {
      stdio: 'inherit',
      detached: this.hasGroup,
      env: { ...process.env, ...added },
    });
    this.ended = new Promise((resolve, reject) => {
      this.process.on('error', (error) => reject(new StartError(program, error)));
      this.process.on('exit', (code, signal) => {
        this.hasEnded = true;
        resolve(signal === null ? code! : KILLED + constants.signals[signal]);
      });
    });
  }

  /**
   * Passes the signals that this process gets on to the command, until the returned function is
   * called. Signals from the terminal's keyboard reach it directly.
   */
  forwardSignals(): () => void {
    const forward = (signal: NodeJS.Signals) => {
      if (this.hasGroup || !KEY_SIGNALS.has(signal)) this.send(signal);
    };
    for (const signal of SIGNALS) process.on(signal, forward);
    return () => {
      for (const signal of SIGNALS) process.off(signal, forward);
    };
  }

  /**
   * Sends SIGTERM, and SIGKILL after `graceMs`.
   * @returns false if the system doesn't permit it, as for a command of `sudo`.
   */
  async stop(graceMs: number): Promise<boolean> {
    const killAtMs = performance.now() + graceMs;
    let state = this.send('SIGTERM');
    while (state === 'sent' && performance.now() < killAtMs) {
      await sleep(POLL_MS);
      state = this.send(0);
    }
    if (state === 'sent') state = this.send('SIGKILL');
    return state !== 'refused';
  }

  /** Sends a signal to the command or its group. 0 only tests whether a process is left. */
  private send(signal: NodeJS.Signals | 0): 'sent' | 'gone' | 'refused' {
    const { pid } = this.process;
    if (pid === undefined || (this.hasEnded && !this.hasGroup)) return 'gone';
    try {
      process.kill(this.hasGroup ? -pid : pid, signal);
      return 'sent';
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'EPERM' ? 'refused' : 'gone';
    }
  }
}

/** The signals that a terminal sends for Ctrl-C and Ctrl-\. */
const KEY_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGQUIT']);
const SIGNALS: readonly NodeJS.Signals[] = [
  ...(['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const),
  ...KEY_SIGNALS,
];

/** Whether this process has a controlling terminal. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}
