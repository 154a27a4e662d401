import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Argument } from '../../client/client.ts';
import { exactProgram } from './exact-program.ts';
import { ProcessFamily } from './process-family.ts';

/** The exit codes that shells use for a program that can't be started. */
const NOT_EXECUTABLE = 126;
const NOT_FOUND = 127;
const KILLED = 128;

const POLL_MS = 20;
/** How often a command that is being stopped is searched for new processes. */
const SEARCH_MS = 500;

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
  private readonly pid: number | undefined;
  private hasEnded = false;
  /** Null on Windows, which ends the children of Node.js with it. */
  private readonly family = process.platform === 'win32' ? null : new ProcessFamily();
  /**
   * Without a terminal, the command has its own process group, so that signals reach everything that
   * it started. With one, it must stay in the terminal's group to be able to read from it.
   */
  private readonly hasGroup = process.platform !== 'win32' && !hasTerminal();

  /** Starts the command. @param variables are added to its environment. */
  constructor(words: readonly Argument[], variables: Variables) {
    const { family } = this;
    if (family?.isGuarded === false) {
      const reason = new Error(
        "can't be started, so nothing would end the command with this process",
      );
      this.ended = Promise.reject(new StartError('/bin/sh', reason));
      return;
    }
    const { program, args, added } = exactProgram(words, variables);
    const command = spawn(program, args, {
      stdio: 'inherit',
      detached: this.hasGroup,
      env: { ...process.env, ...added, ...(family && { [family.mark]: '1' }) },
    });
    this.pid = command.pid;
    if (this.pid !== undefined) family?.beginWith([this.pid]);
    this.ended = new Promise((resolve, reject) => {
      command.on('error', (error) => reject(new StartError(program, error)));
      command.on('exit', (code, signal) => {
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
      if (this.pid === undefined || this.hasEnded) return;
      if (this.hasGroup) send(-this.pid, signal);
      else if (ENDING_SIGNALS.has(signal)) for (const pid of this.processes()) send(pid, signal);
      else if (!KEY_SIGNALS.has(signal)) send(this.pid, signal);
    };
    for (const signal of SIGNALS) process.on(signal, forward);
    return () => {
      for (const signal of SIGNALS) process.off(signal, forward);
    };
  }

  /**
   * Sends SIGTERM to the command and all that it has started, and SIGKILL after `graceMs`.
   * @returns false if the system doesn't permit it, as for a command of `sudo`.
   */
  async stop(graceMs: number): Promise<boolean> {
    const killAtMs = performance.now() + graceMs;
    let pids = this.processes();
    const isPermitted = !pids.map((pid) => send(pid, 'SIGTERM')).includes('refused');
    const isAnyLeft = () => pids.some((pid) => send(pid, 0) === 'sent');
    while (isAnyLeft() && performance.now() < killAtMs) {
      const searchAtMs = Math.min(killAtMs, performance.now() + SEARCH_MS);
      while (isAnyLeft() && performance.now() < searchAtMs) await sleep(POLL_MS);
      pids = this.processes();
    }
    if (this.family !== null) await this.family.kill();
    if (this.pid !== undefined && !this.hasEnded) send(this.pid, 'SIGKILL');
    return isPermitted;
  }

  /** To be called when the command has ended by itself. */
  async release(): Promise<void> {
    await this.family?.release();
  }

  private processes(): readonly number[] {
    return this.family?.find() ?? (this.pid === undefined || this.hasEnded ? [] : [this.pid]);
  }
}

/** Sends a signal to a process, or with a negative id to its group. 0 only tests whether it exists. */
function send(pid: number, signal: NodeJS.Signals | 0): 'sent' | 'gone' | 'refused' {
  try {
    process.kill(pid, signal);
    return 'sent';
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM' ? 'refused' : 'gone';
  }
}

/** The signals that a terminal sends for Ctrl-C and Ctrl-\. */
const KEY_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGQUIT']);
const ENDING_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set(['SIGTERM', 'SIGHUP']);
const SIGNALS: readonly NodeJS.Signals[] = [
  'SIGUSR1',
  'SIGUSR2',
  ...ENDING_SIGNALS,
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
