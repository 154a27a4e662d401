import { closeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { systemText } from '../../nodejs/system-error.ts';
import { CheckedStream, fileOf, writeWhole } from './checked-stream.ts';
import { eachLine } from './each-line.ts';
import { report } from './report-error.ts';

export { isColoured, paint, type Style } from './paint.ts';

export interface Output {
  readonly isTty: boolean;
  /** Columns of the terminal, or 80 without one. */
  readonly columns: number;
  /** Rows of the terminal, or 24 without one. */
  readonly rows: number;
  /** Writes data, and never throws. The bytes must not change before `flushed` has resolved. */
  write(data: string | Uint8Array): void;
  /**
   * Resolves when everything so far is written. A long output must await this between its chunks,
   * or a slow reader would make it fill the memory.
   * @throws OutputLost if standard output can't be written any more. Standard error never throws.
   */
  flushed(): Promise<void>;
  /** Calls back when the size of the terminal changes, until the returned function is called. */
  onResize(callback: () => void): () => void;
}

export interface Input {
  readonly isTty: boolean;
  /** The input in the chunks in which it arrives. Can be read only once. */
  chunks(): AsyncIterable<Uint8Array>;
}

/** Input and output of a terminal as streams, for a line editor. */
export interface Terminal {
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream;
  /** In raw mode, every key arrives at once, including Ctrl-C, and isn't echoed. */
  setRawMode(isRaw: boolean): void;
}

export type StopSignal = 'SIGINT' | 'SIGTERM';

/** The parts of the process that commands use. Tests replace them. */
export interface Io {
  readonly stdout: Output;
  readonly stderr: Output;
  readonly input: Input;
  readonly tty: Terminal;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Calls back when standard input ends, that is, when the process at its other end has ended. */
  onStdinEnd(callback: () => void): void;
  onStdinLine(callback: (line: string) => void): void;
  /**
   * Handles SIGINT and SIGTERM until the returned function is called. One Ctrl-C can arrive twice,
   * from the terminal and from npm, so a repetition within 250 ms is ignored.
   */
  onStop(callback: (signal: StopSignal) => void): () => void;
}

export interface ProcessIo extends Io {
  /**
   * Waits until the output is written, before the process exits. Reports lost output on standard
   * error, unless the reader has closed its end.
   * @returns `exitCode`, or 1 if that is 0 and output was lost.
   */
  finish(exitCode: number): Promise<number>;
}

const SAME_STOP_MS = 250;
/** How long a process still waits for its output to be read after SIGINT or SIGTERM. */
const STOP_FLUSH_MS = 1000;

export function processIo(): ProcessIo {
  const out = new CheckedStream(process.stdout);
  const err = new CheckedStream(process.stderr, { isBestEffort: true });
  for (const stream of [process.stdout, process.stderr]) {
    const file = fileOf(stream);
    if (file !== null) stream._write = writeWhole(file);
  }
  let isToldToStop = false;
  const io: ProcessIo = {
    async finish(exitCode) {
      const timeLimit = isToldToStop ? [sleep(STOP_FLUSH_MS)] : [];
      await Promise.race([out.settled(), ...timeLimit]);
      const loss = lossOf(out);
      if (loss !== null) {
        const error = new CliError(ExitCode.Other, `standard output is incomplete: ${loss}`);
        report(error, io, process.argv.includes('--json'));
      }
      await Promise.race([err.settled(), ...timeLimit]);
      return loss === null || exitCode !== ExitCode.Ok ? exitCode : ExitCode.Other;
    },
    stdout: outputOf(process.stdout, out),
    stderr: outputOf(process.stderr, err),
    // This is a getter so that standard input stays unopened until a command needs it.
    get input() {
      return { isTty: process.stdin.isTTY === true, chunks: () => process.stdin };
    },
    get tty() {
      return {
        input: process.stdin,
        output: process.stdout,
        setRawMode: (isRaw: boolean) => void process.stdin.setRawMode?.(isRaw),
      };
    },
    env: process.env,
    onStdinEnd(callback) {
      process.stdin.on('end', callback).on('close', callback).on('error', callback).resume();
    },
    onStdinLine(callback) {
      eachLine(process.stdin, callback);
    },
    onStop(callback) {
      let lastAtMs = Number.NEGATIVE_INFINITY;
      const listener = (signal: NodeJS.Signals) => {
        const now = performance.now();
        const isRepeat = now - lastAtMs < SAME_STOP_MS;
        lastAtMs = now;
        isToldToStop = true;
        if (!isRepeat) callback(signal as StopSignal);
      };
      process.on('SIGINT', listener).on('SIGTERM', listener);
      return () => process.off('SIGINT', listener).off('SIGTERM', listener);
    },
  };
  return io;
}

/** Why standard output is incomplete; null if it isn't, or if the reader has closed its end. */
function lossOf(out: CheckedStream): string | null {
  if (out.isReaderGone) return null;
  if (out.failure !== null) return systemText(out.failure);
  if (!out.isSettled) return "its reader didn't read the rest";
  const file = fileOf(process.stdout);
  if (file === null) return null;
  try {
    // A network file system may report a full disk only when the file is closed.
    closeSync(file);
    return null;
  } catch (error) {
    return systemText(error as NodeJS.ErrnoException);
  }
}

function outputOf(stream: NodeJS.WriteStream, checked: CheckedStream): Output {
  return {
    isTty: stream.isTTY === true,
    get columns() {
      return stream.columns || 80;
    },
    get rows() {
      return stream.rows || 24;
    },
    write: (data) => checked.write(data),
    flushed: () => checked.flushed(),
    onResize(callback) {
      stream.on('resize', callback);
      return () => stream.off('resize', callback);
    },
  };
}
