import fs from 'node:fs';
import { join } from 'node:path';

/** When a log file would exceed this size, its lines replace those of `NAME.log.1`. */
export const LOG_FILE_BYTES_MAX: number = 1024 * 1024;

/** The folder of the log files, beside the nodes' data directories. */
export const logFolder = (directory: string): string => join(directory, 'logs');

/**
 * The latest log lines of one process of a local cluster. Lines that can't be written are dropped,
 * because the cluster must run even on a full disk.
 */
export class LogFile {
  readonly path: string;
  /** Null if the file couldn't be opened, or is closed. */
  descriptor: number | null = null;

  /** @param directory the data directory of the cluster */
  constructor(directory: string, name: string) {
    this.path = join(logFolder(directory), `${name}.log`);
    attempt(() => {
      fs.mkdirSync(logFolder(directory), { recursive: true });
      this.descriptor = fs.openSync(this.path, 'a', 0o600);
    });
  }

  write(text: string): void {
    const { descriptor, path } = this;
    if (descriptor === null) return;
    const bytes = Buffer.from(text).subarray(0, LOG_FILE_BYTES_MAX);
    attempt(() => {
      if (fs.fstatSync(descriptor).size + bytes.length > LOG_FILE_BYTES_MAX) {
        // The file is copied instead of renamed, so that `tail -f` continues to follow it.
        attempt(() => fs.copyFileSync(path, `${path}.1`));
        fs.ftruncateSync(descriptor);
      }
      fs.writeSync(descriptor, bytes);
    });
  }

  close(): void {
    const { descriptor } = this;
    this.descriptor = null;
    if (descriptor !== null) attempt(() => fs.closeSync(descriptor));
  }
}

function attempt(work: () => void): void {
  try {
    work();
  } catch {
    // See the comment of the class.
  }
}
