import { isFlushNotAllowed } from '../kv/commands/errors.ts';
import { errorCode } from './errors.ts';

const CODES: ReadonlySet<string> = new Set(['NOAUTH', 'NOPERM', 'WRONGPASS']);

/** Whether an error reply is about a login or a permission, so that another user might succeed. */
export const isAccessError = (text: string): boolean =>
  CODES.has(errorCode(text)) && !isFlushNotAllowed(text);
