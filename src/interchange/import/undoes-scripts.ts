import type { Client } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';

/**
 * Whether the server undoes the writes of a script that fails. DKVS does, but Redis and Valkey don't.
 * Only DKVS has the command STATUS, and a server refuses a user only those commands that it has. In case
 * of doubt the answer is false, which is safe.
 */
export function undoesScripts(client: Client): Promise<boolean> {
  return client.command(['STATUS']).then(
    () => true,
    (error) => error instanceof ReplyError && error.replyCode === 'NOPERM',
  );
}
