import { ReplyError } from '../errors.ts';

/**
 * Sends the SET of a lock or a held key. If the cluster is full, it sends it again with the option LEASE.
 * Older clusters don't know that option, so the first attempt lacks it.
 * @param write sends the command with these further words
 */
export async function writeLease<T>(write: (mark: readonly string[]) => Promise<T>): Promise<T> {
  try {
    return await write([]);
  } catch (refusal) {
    if (!hasCode(refusal, 'OOM')) throw refusal;
    return await write(['LEASE']).catch((error: unknown) => {
      throw hasCode(error, 'ERR') ? refusal : error;
    });
  }
}

const hasCode = (error: unknown, code: string): boolean =>
  error instanceof ReplyError && error.replyCode === code;
