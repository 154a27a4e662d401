import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { type FileResult, MESSAGES_FD, type Message, type TestResult } from './messages.ts';

/** A test file that reports nothing for so long is ended. Even a slow machine needs less for one test. */
const SILENT_MS_MAX = 10 * 60_000;
/** Of what a file prints, the last part is kept. */
const OUTPUT_MAX = 20_000;

const PROCESS = fileURLToPath(new URL('./worker-process.js', import.meta.url));
const REPORTER = new URL('./reporter.js', import.meta.url).href;

export interface WorkerOptions {
  /** For `node`. */
  readonly flags: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** If given, the process waits for a debugger, prints here, and may be silent for any time. */
  readonly debugOutput?: { write(text: string): unknown } | undefined;
}

export interface FileEnd extends Omit<FileResult, 'kind'> {
  readonly ms: number;
  /** The end of what was printed. */
  readonly output: string;
}

/** The test file that runs now. */
interface Running {
  readonly startedMs: number;
  readonly onResult: (result: TestResult) => void;
  readonly onEnd: (end: FileEnd) => void;
  /** The current test, with its suites. */
  test: string;
  result: FileResult | null;
  output: string;
}

/**
 * A process that runs test files, one after the other. With a process for each, loading and optimizing
 * the modules would take longer than most tests.
 */
export class Worker {
  /** No other file can run in this process: it has ended, or will. */
  hasEnded = false;
  private readonly child: ChildProcess;
  private readonly channel: Duplex;
  private readonly isDebugged: boolean;
  private running: Running | null = null;
  private silence: NodeJS.Timeout | undefined;

  constructor({ flags, env, debugOutput }: WorkerOptions) {
    this.isDebugged = debugOutput !== undefined;
    const script = this.isDebugged ? [PROCESS, 'inspect'] : [PROCESS];
    const reporter = [`--test-reporter=${REPORTER}`, '--test-reporter-destination=stdout'];
    this.child = spawn(process.execPath, [...flags, ...reporter, ...script], {
      env,
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
      // With a process group of its own, everything that it has started can be ended.
      detached: process.platform !== 'win32',
    });
    for (const stream of [this.child.stdout!, this.child.stderr!]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        debugOutput?.write(text);
        const { running } = this;
        if (running !== null) running.output = (running.output + text).slice(-OUTPUT_MAX);
      });
    }
    this.channel = this.child.stdio[MESSAGES_FD] as Duplex;
    const messages = createInterface({ input: this.channel });
    messages.on('line', (line) => this.receive(JSON.parse(line) as Message));
    // The process may end before it has read the next path.
    messages.on('error', () => {});
    const heardAll = new Promise((resolve) => this.channel.on('close', resolve));
    const exited = new Promise<string>((resolve) => {
      this.child.on('error', (error) => resolve(error.message));
      this.child.on('exit', (code, signal) => resolve(`ended with ${signal ?? `code ${code}`}`));
    });
    void Promise.all([exited, heardAll]).then(([exit]) => {
      this.kill();
      this.fileHasEnded(exit);
    });
  }

  /** @param path the compiled file */
  run(path: string, onResult: (result: TestResult) => void): Promise<FileEnd> {
    return new Promise((onEnd) => {
      const startedMs = performance.now();
      this.running = { startedMs, onResult, onEnd, test: '', result: null, output: '' };
      this.heard();
      this.channel.write(`${path}\n`);
    });
  }

  /** Lets the process exit. */
  finish(): void {
    this.hasEnded = true;
    this.channel.end();
  }

  /** Ends the process, and everything that it has started. */
  kill(): void {
    this.hasEnded = true;
    const { pid } = this.child;
    if (pid === undefined) return;
    try {
      process.kill(process.platform === 'win32' ? pid : -pid, 'SIGKILL');
    } catch {
      // Nothing is left.
    }
  }

  private heard(): void {
    if (this.isDebugged) return;
    clearTimeout(this.silence);
    this.silence = setTimeout(() => {
      const minutes = SILENT_MS_MAX / 60_000;
      const problem = `was ended, because this took longer than ${minutes} minutes: ${this.running?.test}`;
      this.receive({ kind: 'file', cpuMs: 0, problem });
      this.kill();
    }, SILENT_MS_MAX);
  }

  private receive(message: Message): void {
    const { running } = this;
    if (running === null) return;
    this.heard();
    if (message.kind === 'running') running.test = message.name;
    else if (message.kind === 'test') running.onResult(message);
    else if (message.kind === 'file') {
      running.result = message;
      // After a problem, the process exits. Until then it may print more.
      if (message.problem === null) this.fileHasEnded(null);
    }
  }

  /** @param problem unless the process has reported one */
  private fileHasEnded(problem: string | null): void {
    clearTimeout(this.silence);
    const { running } = this;
    if (running === null) return;
    this.running = null;
    const { startedMs, output, result, onEnd } = running;
    const ms = performance.now() - startedMs;
    onEnd({ cpuMs: 0, problem, ...result, ms, output });
  }
}
