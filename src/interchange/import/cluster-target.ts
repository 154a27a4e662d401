import type { Argument, Client } from '../../client/client.ts';
import { ReplyError, UnavailableError, UnknownOutcomeError } from '../../client/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Target } from './importer.ts';

/** An import is long, so each command may take this many timeouts, or be sent this often. */
const ATTEMPTS_MAX = 10;

/** Whether the server has sessions. In case of doubt the answer is true, which is safe. */
export function hasSessions(client: Client): Promise<boolean> {
  return client.command(['ONCE', 'OPEN']).then(
    () => true,
    (error) => !(error instanceof ReplyError),
  );
}

/** The importer orders the commands on a key itself, and never changes their bytes. */
export const forImport = (client: Client): Pick<Client, 'command' | 'transport'> => ({
  transport: client.transport,
  command: async (args, options) =>
    (await client.ask(args, { ...options, ownsBytes: true, orderedAs: null })).take().value,
});

export interface TargetOptions {
  readonly timeoutMs: number;
  readonly hasSessions: boolean;
}

/**
 * Runs the commands of an import on a cluster, and waits out a failover.
 *
 * If the server has sessions, only the client retries a write that may have been applied, in its session.
 * Sent as a new command, the write could overwrite what another client has written since. Other servers
 * do get it as a new command, because running the whole import again would overwrite more.
 */
export class ClusterTarget implements Target {
  private readonly client: Pick<Client, 'command' | 'transport'>;
  private readonly options: TargetOptions;
  /** After a command has failed, the import only cleans up, and shouldn't wait long for that. */
  private attempts = ATTEMPTS_MAX;

  /** @param client must have `exactlyOnce` */
  constructor(client: Pick<Client, 'command' | 'transport'>, options: TargetOptions) {
    this.client = client;
    this.options = options;
  }

  async command(args: readonly Argument[], onRepeat?: () => void): Promise<RespValue> {
    const { clock } = this.client.transport;
    const { hasSessions, timeoutMs } = this.options;
    const deadlineMs = hasSessions ? this.attempts * timeoutMs : timeoutMs;
    const endMs = clock.now() + this.attempts * timeoutMs - timeoutMs;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.client.command(args, { deadlineMs });
      } catch (error) {
        const repeats = error instanceof UnknownOutcomeError && !hasSessions;
        if (repeats) onRepeat?.();
        const hasTime = attempt < this.attempts && clock.now() < endMs;
        if ((repeats || error instanceof UnavailableError) && hasTime) continue;
        if (!(error instanceof ReplyError)) this.attempts = 1;
        throw error;
      }
    }
  }
}
