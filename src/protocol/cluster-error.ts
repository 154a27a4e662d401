import { bytesOf } from '../base/bytes/bytes.ts';
import type { Reply } from '../base/replies/reply.ts';
import { errorCode } from './errors.ts';
import type { RespValue } from './resp/reply-reader.ts';

/*
 * An error reply is a cluster error or a result. A cluster error says what became of a command: it was
 * not applied, its outcome is unknown, or another node leads. A result is the command's own error. Its
 * text proves nothing, because a script can return `TRYAGAIN …` after it has written.
 *
 * So the state machine marks each error of a command that ran (`isResult`), and only an error
 * without that mark can be a cluster error. A client that has sent `CLIENT CAPA results` gets the mark as
 * an attribute before the error.
 */

/** The RESP attribute `result: true`. */
export const RESULT_MARK: Uint8Array = bytesOf('|1\r\n$6\r\nresult\r\n#t\r\n');

/**
 * The error code of a reply that may be a cluster error; empty for a command's own result, even
 * if that is an error. All code that retries or redirects a command, or treats its outcome as unknown,
 * must use this function.
 */
export const clusterErrorCode = (reply: Reply | RespValue): string =>
  reply.kind === 'error' && reply.isResult !== true ? errorCode(reply.text) : '';
