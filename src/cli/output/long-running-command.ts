import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { ExitCode } from '../../nodejs/exit.ts';
import type { CliCommand } from '../command.ts';
import type { Io } from './io.ts';
import { LongRunningOutput, type LossReporter } from './long-running-output.ts';
import { report } from './report-error.ts';

/** What a command does when its terminal is closed (SIGHUP). */
export type HangUp =
  /** The command continues without a terminal. */
  | 'continue'
  /** The command stops cleanly if its output is a terminal. Otherwise, as under `nohup`, it continues. */
  | 'stop-on-terminal';

let reportLostLogLines: LossReporter = reportInWords(process.stderr);

/** Sets the function that reports dropped writes to standard error. */
export function onLostLogLines(reporter: LossReporter): void {
  reportLostLogLines = reporter;
}

/**
 * Wraps a command that runs until it is stopped. It keeps running if its terminal is closed, its
 * log file can't be written, or the reader of its output is gone.
 */
export function longRunning(command: CliCommand, hangUp: HangUp): CliCommand {
  return {
    ...command,
    run(args, io) {
      outliveOutput(io, hangUp);
      return command.run(args, io);
    },
  };
}

/**
 * Replaces `write` of `process.stdout` and `process.stderr`. `console` and Node's warnings use it
 * too.
 */
export function outliveOutput(io: Io, hangUp: HangUp): void {
  // Only the real process is changed, not that of a test, which passes an `Io` of its own.
  if (io.env !== process.env) return;
  const { stdout, stderr } = process;
  const outputs = [
    replaceWrite(stdout, new LongRunningOutput(stdout.fd, reportInWords(stdout))),
    replaceWrite(
      stderr,
      new LongRunningOutput(stderr.fd, (count, reason) => reportLostLogLines(count, reason)),
    ),
  ];
  const terminals = [0, 1, 2].filter(isatty);
  process.on('exit', () => {
    for (const output of outputs) output.finish();
    // Descriptors of a closed terminal are closed, because Node would crash when it restores their
    // settings.
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
  process.on('SIGHUP', () => {
    if (hangUp === 'stop-on-terminal' && stdout.isTTY) process.kill(process.pid, 'SIGTERM');
    else for (const output of outputs) output.reopen();
  });
  // Uncaught errors are reported here, because Node's own report is lost if the output is full.
  process.on('uncaughtException', (error) => {
    report(error, io, false);
    process.exit(ExitCode.Other);
  });
}

function replaceWrite(stream: NodeJS.WriteStream, output: LongRunningOutput): LongRunningOutput {
  type Done = (error?: Error | null) => void;
  stream.write = (data: string | Uint8Array, encoding?: BufferEncoding | Done, done?: Done) => {
    const isEncoded = typeof data === 'string' && typeof encoding === 'string';
    output.write(isEncoded ? Buffer.from(data, encoding) : data);
    const callback = typeof encoding === 'function' ? encoding : done;
    if (callback !== undefined) process.nextTick(callback);
    return true;
  };
  return output;
}

function reportInWords(stream: NodeJS.WriteStream): LossReporter {
  return (count, reason) => {
    stream.write(`dkvs: ${count} lines are missing here: ${reason}\n`);
  };
}
