import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  type Stats,
  statSync,
} from 'node:fs';
import { Socket } from 'node:net';
import { dirname, resolve } from 'node:path';
import { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { linesText } from '../../base/texts.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { systemText } from '../../nodejs/system-error.ts';
import { CheckedStream, writeWhole } from '../output/checked-stream.ts';
import type { Io } from '../output/io.ts';
import { PartFile } from './part-file.ts';
import { checkIsNoInput } from './protect-inputs.ts';
import { StreamTarget, type Target } from './target.ts';

const STDOUT = 1;
const LINKS_MAX = 40;
/** The pause between attempts to open a FIFO that has no reader yet. */
const READER_MS = 50;

export interface TargetOptions {
  /** Whether an existing file may be replaced, or a disk overwritten. */
  readonly force: boolean;
  /** Whether the data is binary, and so must not be written to a terminal. */
  readonly isBinary: boolean;
  /** The files and data directories that the command reads. Even `force` doesn't overwrite them. */
  readonly inputs: readonly string[];
}

/** True for paths that name standard output: `-`, `/dev/stdout`, `/dev/fd/1`. */
export function isStandardOutput(path: string): boolean {
  return path === '-' || descriptorOf(path) === STDOUT;
}

/**
 * Opens the output that the user named. A regular file appears or changes only when it is complete,
 * even through a symbolic link. Pipes, devices and descriptors, such as `/dev/fd/3` or the shell's
 * `>(command)`, are written directly.
 * @throws CliError
 */
export async function openTarget(
  path: string,
  { force, inputs, isBinary }: TargetOptions,
  io: Io,
): Promise<Target> {
  if (isStandardOutput(path)) {
    checkIsNoInput(STDOUT, inputs);
    if (isBinary && io.stdout.isTty) throw notForTerminals();
    return new StreamTarget('standard output', io.stdout);
  }
  const file = behindLinks(path);
  const inherited = descriptorOf(file);
  checkIsNoInput(inherited ?? file, inputs);
  if (inherited !== null) return targetOn(path, inherited, isBinary);
  const found = statSync(file, { throwIfNoEntry: false });
  if (found === undefined || found.isFile()) {
    const target = new PartFile(file, force, path);
    io.stderr.write(linesText(target.notes));
    return target;
  }
  if (found.isDirectory()) throw usageError(`${path} is a directory`, 'name a file in it');
  if (found.isBlockDevice() && !force) {
    throw usageError(`${path} is a disk`, 'to overwrite its contents, add --force');
  }
  const descriptor = found.isFIFO()
    ? await openFifo(path, file)
    : attempt(path, () => openSync(file, 'w'));
  return targetOn(path, descriptor, isBinary);
}

/** The descriptor of this process that a path names, or null. */
function descriptorOf(path: string): number | null {
  if (path === '/dev/stdout') return STDOUT;
  const match = /^\/(?:dev|proc\/self)\/fd\/(\d{1,9})$/.exec(path);
  return match === null ? null : Number(match[1]);
}

/** Follows symbolic links. The final path doesn't have to exist. @throws CliError */
function behindLinks(path: string): string {
  let at = path;
  for (let links = 0; descriptorOf(at) === null; links++) {
    if (lstatSync(at, { throwIfNoEntry: false })?.isSymbolicLink() !== true) break;
    if (links === LINKS_MAX) throw usageError(`${path} is a symbolic link to itself`);
    at = resolve(realpathSync.native(dirname(at)), readlinkSync(at));
  }
  return at;
}

/** Opens a FIFO once it has a reader, as a shell does, but without blocking, so that Ctrl-C works. */
async function openFifo(path: string, file: string): Promise<number> {
  for (;;) {
    try {
      return openSync(file, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO') throw unwritable(path, error);
    }
    await sleep(READER_MS);
  }
}

function targetOn(name: string, descriptor: number, isBinary: boolean): Target {
  if (isBinary && isatty(descriptor)) throw notForTerminals();
  const { isStream, isFile } = kindOf(attempt(name, () => fstatSync(descriptor)));
  if ((!isStream && !isFile) || isOwnPipe(descriptor)) throw usageError(`${name} is not open`);
  const stream = isStream
    ? new Socket({ fd: descriptor, readable: false, writable: true })
    : new Writable({ write: writeWhole(descriptor) });
  const checked = new CheckedStream(stream);
  const out = {
    write: (data: string | Uint8Array) => checked.write(data),
    async flushed() {
      await checked.settled();
      if (checked.failure !== null) throw unwritable(name, checked.failure);
    },
  };
  const close = () => {
    if (isStream) stream.destroy();
    else attempt(name, () => closeSync(descriptor));
  };
  return new StreamTarget(name, out, close);
}

/** Tells whether a descriptor is a stream (pipe or socket) or a file (regular file or device).
 *  Descriptors that Node.js uses internally are neither. */
function kindOf(stats: Stats): { readonly isStream: boolean; readonly isFile: boolean } {
  return {
    isStream: stats.isFIFO() || stats.isSocket(),
    isFile: stats.isFile() || stats.isCharacterDevice() || stats.isBlockDevice(),
  };
}

/**
 * Whether this process itself reads from the pipe. Node.js has such pipes, and writing to one would
 * crash the process.
 */
function isOwnPipe(descriptor: number): boolean {
  const here = '/proc/self/fd';
  try {
    const pipe = readlinkSync(`${here}/${descriptor}`);
    return readdirSync(here).some((other) => {
      if (!pipe.startsWith('pipe:') || linkOf(`${here}/${other}`) !== pipe) return false;
      // The flags are in octal. Their lowest two bits are 0 if the descriptor is open only for reading.
      const flags = /^flags:\s*([0-7]+)$/m.exec(readFileSync(`${here}info/${other}`, 'latin1'));
      return (Number.parseInt(flags?.[1] ?? '1', 8) & 3) === constants.O_RDONLY;
    });
  } catch {
    // Only Linux describes descriptors in /proc. Elsewhere the pipe is assumed to be another process's.
    return false;
  }
}

/** The target of a descriptor's link in /proc; null if the descriptor has been closed. */
function linkOf(path: string): string | null {
  try {
    return readlinkSync(path);
  } catch {
    return null;
  }
}

function notForTerminals(): CliError {
  return usageError(
    "a backup is binary and can't be written to a terminal",
    'name a file, or pipe it to another command',
  );
}

function attempt<T>(name: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw unwritable(name, error);
  }
}

function unwritable(name: string, error: unknown): CliError {
  const why = systemText(error as NodeJS.ErrnoException);
  return new CliError(ExitCode.Other, `can't write ${name}: ${why}`);
}
