import {
  closeSync,
  existsSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { CliError, ExitCode, usageError } from '../../host/exit.ts';
import type { Target } from './target.ts';

/**
 * A file that gets its name only when it is complete and durable. Until then it is named
 * `FILE.part`. Only its owner can read it, because it contains all data.
 */
export class PartFile implements Target {
  readonly name: string;
  private readonly path: string;
  private readonly partPath: string;
  private readonly force: boolean;
  private descriptor: number;
  private length = 0;
  private isOpen = true;

  /**
   * @param force whether to replace an existing file, and the `.part` file of another run.
   * @param name the file's name as the user typed it, for messages.
   * @throws CliError
   */
  constructor(path: string, force: boolean, name: string = path) {
    this.name = name;
    this.path = path;
    this.partPath = `${path}.part`;
    this.force = force;
    this.checkTarget();
    if (!force && existsSync(this.partPath)) {
      throw usageError(
        `${this.partPath} exists: another run is writing it, or was killed`,
        'if no other run is active, remove it or add --force',
      );
    }
    this.descriptor = this.attempt(() => {
      if (force) rmSync(this.partPath, { force: true });
      return openSync(this.partPath, 'wx', 0o600);
    });
  }

  write(bytes: Uint8Array): void {
    this.attempt(() => {
      for (let at = 0; at < bytes.length; ) {
        at += writeSync(this.descriptor, bytes, at, bytes.length - at, this.length + at);
      }
    });
    this.length += bytes.length;
  }

  async flushed(): Promise<void> {}

  restart(): void {
    this.attempt(() => ftruncateSync(this.descriptor, 0));
    this.length = 0;
  }

  /** Makes the contents durable, then renames the file, then makes the name durable. */
  async publish(): Promise<void> {
    this.checkTarget();
    this.attempt(() => {
      fsyncSync(this.descriptor);
      this.close();
      renameSync(this.partPath, this.path);
      const directory = openSync(dirname(this.path), 'r');
      fsyncSync(directory);
      closeSync(directory);
    });
  }

  discard(): void {
    if (!this.isOpen) return;
    this.close();
    rmSync(this.partPath, { force: true });
  }

  private checkTarget(): void {
    if (this.force || !existsSync(this.path)) return;
    throw usageError(
      `${this.path} already exists`,
      'name another file, or add --force to replace it',
    );
  }

  private close(): void {
    this.isOpen = false;
    closeSync(this.descriptor);
  }

  private attempt<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      throw new CliError(ExitCode.Other, `can't write ${this.path}: ${(error as Error).message}`);
    }
  }
}
