/** Why a backup, replay or restore can't go on. The command line turns `kind` into its exit code. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
  /** One line that says what to do. It can be empty. */
  readonly hint: string;
  readonly kind: 'failed' | 'wrong-input' | 'unavailable';

  constructor(message: string, hint = '', kind: BackupError['kind'] = 'failed') {
    super(message);
    this.hint = hint;
    this.kind = kind;
  }
}

/** The operator has asked for something impossible. */
export const wrongInput = (message: string, hint = ''): BackupError =>
  new BackupError(message, hint, 'wrong-input');

/** No node could serve the request, so a later attempt may succeed. */
export const unavailable = (message: string, hint = ''): BackupError =>
  new BackupError(message, hint, 'unavailable');

export const interrupted = (): BackupError =>
  new BackupError('interrupted before the output was complete');
