/** The exit codes of `dkvs`. They are a stable contract, because scripts check them. */
export const ExitCode = {
  Ok: 0,
  Other: 1,
  Usage: 2,
  KeyNotFound: 3,
  ConditionFailed: 4,
  /** Nothing was applied, so the command can be retried. */
  Unavailable: 5,
  /** The command may have been applied. */
  Unknown: 6,
  NotAllowed: 7,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** Ends a command with an exit code, a message, and a hint. */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly exitCode: ExitCode;
  /** One line that says what to do. It can be empty. */
  readonly hint: string;

  constructor(exitCode: ExitCode, message: string, hint = '') {
    super(message);
    this.exitCode = exitCode;
    this.hint = hint;
  }
}

/**
 * Standard output can't be written any more: its reader is gone, the disk is full, or a write
 * failed. This ends a command that only prints. `finish` in output/io.ts tells the user.
 */
export class OutputLost extends Error {
  override readonly name = 'OutputLost';
}

export function usageError(message: string, hint = ''): CliError {
  return new CliError(ExitCode.Usage, message, hint);
}
