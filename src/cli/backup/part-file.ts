import { existsSync } from 'node:fs';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { PendingFile } from '../../nodejs/files/pending-file.ts';
import { systemText } from '../../nodejs/system-error.ts';
import { guaranteed } from '../output/clean-up.ts';
import type { Target } from './target.ts';

const busyText = (fragment: string): string =>
  `${fragment} exists: another run is writing it, or was killed`;

/**
 * A backup or an export in a regular file, which gets its name only when it is complete and durable
 * (nodejs/files/pending-file.ts). Only its owner can read it, because it contains all data.
 */
export class PartFile implements Target {
  readonly name: string;
  /** Lines for the user about the fragments of other runs in the same directory. */
  readonly notes: readonly string[];
  readonly discard: () => void;
  private readonly path: string;
  private readonly force: boolean;
  private readonly file: PendingFile;

  /**
   * @param force whether to replace an existing file, and to start although another run writes it.
   * @param name the file's name as the user typed it, for messages.
   * @throws CliError
   */
  constructor(path: string, force: boolean, name: string = path) {
    this.name = name;
    this.path = path;
    this.force = force;
    if (!force && existsSync(path)) throw this.existsError();
    this.discard = guaranteed(() => this.file?.discard());
    try {
      this.file = this.attempt(() => new PendingFile(path));
      if (!force) this.checkIsOnlyRun();
    } catch (error) {
      this.discard();
      throw error;
    }
    this.notes = this.file.others.map((other) =>
      other.wasRemoved
        ? `removed ${other.path}, which a killed run had left`
        : `warning: ${busyText(other.path)}`,
    );
  }

  write(bytes: Uint8Array): void {
    this.attempt(() => this.file.write(bytes));
  }

  async flushed(): Promise<void> {}

  restart(): void {
    this.attempt(() => this.file.truncate());
  }

  async publish(): Promise<void> {
    const isPublished = this.attempt(() => this.file.publish(this.force ? 'replace' : 'keep'));
    if (!isPublished) throw this.existsError();
  }

  private checkIsOnlyRun(): void {
    const rival = this.file.others.find((other) => other.isOfSameFile && !other.wasRemoved);
    if (rival === undefined || !existsSync(rival.path)) return;
    throw usageError(busyText(rival.path), 'if no other run is active, remove it or add --force');
  }

  private existsError(): CliError {
    const hint = 'name another file, or add --force to replace it';
    return usageError(`${this.path} already exists`, hint);
  }

  private attempt<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      const why = systemText(error as NodeJS.ErrnoException);
      throw new CliError(ExitCode.Other, `can't write ${this.path}: ${why}`);
    }
  }
}
