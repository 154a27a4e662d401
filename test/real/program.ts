import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { explainFailures } from '../runner/evidence.ts';
import { until, untilWhile } from '../until.ts';

/** What runs a program, with its first arguments. */
export type Command = readonly [program: string, ...args: string[]];

/** `dkvs` of this checkout. */
export const DKVS: readonly [program: string, script: string] = [
  process.execPath,
  fileURLToPath(new URL('../../../bin/dkvs.mjs', import.meta.url)),
];

/** A text as one word of a shell. */
export const shellWord = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** Defines `dkvs` in a shell script. */
export const DKVS_IN_SHELL = `dkvs() { ${DKVS.map(shellWord).join(' ')} "$@"; }`;

/** The environment of `dkvs`, because its usual two seconds are little on a busy machine. */
export const PATIENT = { DKVS_TIMEOUT: '120s' } as const;
// All programs that a test starts inherit it.
Object.assign(process.env, PATIENT);

/** A failed test shows so many last lines of each program. */
const LINES_SHOWN = 30;

/** The end of a text, to explain a failure; nothing if there is none. */
export function lastLines(title: string, text: string): string {
  const lines = text.trimEnd().split('\n').slice(-LINES_SHOWN).map(readable);
  return text.trim() === '' ? '' : `${title}:\n${lines.map((line) => `  ${line}`).join('\n')}`;
}

/** Of a node's log line, the time and the message. */
function readable(line: string): string {
  const log = /^\{"time":"[\d-]+T([\d:.]+)Z".*?"message":("(?:[^"\\]|\\.)*")/.exec(line);
  return log === null ? line : `${log[1]} ${JSON.parse(log[2]!)}`;
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.destroy());
    socket.on('error', () => {}).on('close', (hadError) => resolve(!hadError));
  });
}

/**
 * A program that a test has started, and what it has printed. If a test fails meanwhile, the report shows
 * its last lines.
 */
export class Program {
  readonly process: ChildProcess;
  stdout = '';
  stderr = '';
  /** Both, in the order in which they came. */
  output = '';
  /** The exit code, or minus the number of a signal; null until no process has the output any more. */
  code: number | null = null;
  /** Resolves at its end, however late that is. */
  readonly closed: Promise<void>;
  private readonly name: string;

  constructor([program, ...args]: Command, options: SpawnOptions = {}) {
    this.name = args.at(-1)!.trim().split('\n').at(-1)!.slice(0, 100);
    this.process = spawn(program, args, { ...options, stdio: ['pipe', 'pipe', 'pipe'] });
    // It may end before it has read its input.
    this.process.stdin!.on('error', () => {});
    this.process.stdout!.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
      this.output += text;
    });
    this.process.stderr!.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text;
      this.output += text;
    });
    const isOver = explainFailures(() =>
      this.code === 0 ? '' : lastLines(`${this.name} printed last`, this.output),
    );
    this.process.on('error', (error) => {
      this.output += error.message;
      this.code = -1;
    });
    this.closed = new Promise((resolve) => {
      this.process.on('close', (code) => {
        this.code ??= code ?? -1;
        isOver();
        resolve();
      });
    });
  }

  get hasEnded(): boolean {
    return this.code !== null;
  }

  /** Waits for a text in the output. Fails if the program ends without it. */
  async prints(text: RegExp): Promise<void> {
    const isDone = () => text.test(this.output) || this.hasEnded;
    await until(isDone, () => `${text} from ${this.name}`);
    if (!text.test(this.output)) {
      throw new Error(
        `${this.name} ended with code ${this.code}, and without ${text}:\n${this.output}`,
      );
    }
  }

  /** Waits until a port on loopback accepts connections. Fails as soon as the program has ended. */
  async listens(port: number): Promise<void> {
    const what = () => `port ${port} of ${this.name}:\n${this.output}`;
    await untilWhile(this.closed, () => accepts(port), what);
  }

  /** Waits until the program has ended. @returns its exit code */
  async ended(): Promise<number> {
    return await until(
      () => this.code,
      () => `the end of ${this.name}`,
    );
  }

  /** Ends the program. @returns its exit code */
  async end(signal: NodeJS.Signals): Promise<number> {
    if (!this.hasEnded) this.process.kill(signal);
    return await this.ended();
  }
}
