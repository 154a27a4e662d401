import type { BackupSink } from '../../backup/snapshot/fetch.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { Output } from '../output/io.ts';

/** Where a backup or an export is written. */
export interface Target extends BackupSink {
  /** The name of the output in messages. */
  readonly name: string;
  write(bytes: Uint8Array): void;
  /** Resolves when all bytes so far are written. @throws CliError, OutputLost */
  flushed(): Promise<void>;
  /** Discards what was written. @throws CliError if a reader may have seen it. */
  restart(): void;
  /** Completes the output. @throws CliError, OutputLost */
  publish(): Promise<void>;
  /** Cleans up, and must always be called last. Unless `publish` has succeeded, no file is left
   *  behind. */
  discard(): void;
}

/** Standard output, a pipe or a device. Its reader may already have seen what was written. */
export class StreamTarget implements Target {
  readonly name: string;
  private readonly out: Pick<Output, 'write' | 'flushed'>;
  private readonly close: () => void;
  private isBegun = false;

  /** @param close closes the output, and throws a CliError if data was lost. */
  constructor(name: string, out: Pick<Output, 'write' | 'flushed'>, close = () => {}) {
    this.name = name;
    this.out = out;
    this.close = close;
  }

  write(bytes: Uint8Array): void {
    this.isBegun = true;
    // The bytes are copied with the constructor, because `slice` of a Buffer doesn't copy.
    this.out.write(new Uint8Array(bytes));
  }

  async flushed(): Promise<void> {
    await this.out.flushed();
  }

  restart(): void {
    if (!this.isBegun) return;
    throw new CliError(
      ExitCode.Unavailable,
      `The node failed, and ${this.name} is incomplete.`,
      'Run the command again. If you name a file, it restarts by itself.',
    );
  }

  async publish(): Promise<void> {
    await this.out.flushed();
    this.close();
  }

  discard(): void {}
}
