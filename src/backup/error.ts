/** Why a backup, replay or restore can't go on. The command line turns `kind` into its exit code. */
export class RecoveryError extends Error {
  override readonly name = 'RecoveryError';
  /** One line that says what to do. It can be empty. */
  readonly hint: string;
  readonly kind: 'failed' | 'wrong-input' | 'unavailable';

  constructor(message: string, hint = '', kind: RecoveryError['kind'] = 'failed') {
    super(message);
    this.hint = hint;
    this.kind = kind;
  }
}

/** The operator has asked for something impossible. */
export const wrongInput = (message: string, hint = ''): RecoveryError =>
  new RecoveryError(message, hint, 'wrong-input');

/** No node could serve the request, so a later attempt may succeed. */
export const unavailable = (message: string, hint = ''): RecoveryError =>
  new RecoveryError(message, hint, 'unavailable');

export const interrupted = (): RecoveryError =>
  new RecoveryError('interrupted before the output was complete');
