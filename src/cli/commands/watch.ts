import { type Change, type Client, TooOldError } from '../../api/client.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { quote } from '../../nodejs/quoting.ts';
import { option } from '../../nodejs/settings/options.ts';
import { isAboutPermissions } from '../../protocol/errors.ts';
import type { CliCommand } from '../command.ts';
import { databaseOption, nodeOptions, withClient } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { jsonOption, jsonText } from '../output/reply-format.ts';

export const command: CliCommand = {
  name: 'watch',
  group: 'tools',
  summary: 'Prints each change of the keys with a prefix as it happens.',
  usage: 'PREFIX [--from REVISION] [--count N] [--json]',
  description: [
    "An empty prefix, '', means all keys. Each line has the revision, the event (set, expire, del,",
    'expired or flushall), the key, and the new value. --json prints objects with revision, event, key,',
    'value and next, the revision to continue from with --from.',
    'It survives failures of nodes, and runs until Ctrl-C, or until it writes to a closed pipe. If the',
    "cluster hasn't reached --from or lacks changes since, or the keys that the user may read have",
    'changed, it ends with exit code 1 and names the revision to continue from.',
  ],
  examples: [
    'dkvs watch config:',
    "dkvs watch '' --json --from 1207",
    'dkvs watch deploy: --count 1 && ./deploy.sh',
  ],
  options: [
    {
      ...option('from REVISION', 'begin with the changes of this revision (default: from now on)'),
      flagOnly: true,
    },
    option('count N', 'exit after N changes'),
    jsonOption,
    ...nodeOptions,
    databaseOption,
  ],
  takesBytes: true,
  async run({ settings, words }, io) {
    const [prefix, ...more] = words;
    if (prefix === undefined) throw usageError('watch needs a prefix', "'' means all keys");
    if (more.length > 0) throw usageError('watch takes one prefix');
    const { MAX_SAFE_INTEGER } = Number;
    const from = settings.has('from') ? settings.count('from', 0, MAX_SAFE_INTEGER) : null;
    const countMax = settings.has('count')
      ? settings.count('count', 1, MAX_SAFE_INTEGER)
      : Number.POSITIVE_INFINITY;
    const lineOf = settings.flag('json') ? jsonLine : textLine;
    let count = 0;
    const interruption = new Interruption(io);
    try {
      await withClient(settings, io, async (client) => {
        const begin = await firstRevision(client, from);
        const onTrouble = (reason: string | null) => report(reason, io);
        const { signal } = interruption;
        for await (const change of client.changes(prefix, { from: begin, signal, onTrouble })) {
          io.stdout.write(`${lineOf(change)}\n`);
          await interruption.before(io.stdout.flushed());
          count++;
          if (count >= countMax) break;
        }
      });
    } catch (error) {
      if (!interruption.signal.aborted) throw explained(error);
    } finally {
      interruption.release();
    }
    if (count >= countMax || !settings.has('count')) return ExitCode.Ok;
    throw new CliError(ExitCode.Other, `interrupted after ${count} of ${countMax} changes`);
  },
};

/** Finds the revision at which the watch begins. Fails within the time limit if no node answers. */
async function firstRevision(client: Client, from: number | null): Promise<number> {
  const next = await client.nextRevision();
  if (from === null || from <= next) return from ?? next;
  throw new CliError(
    ExitCode.Other,
    `Revision ${from} is in this cluster's future, so it may belong to another cluster.`,
    `Read the keys again, and then continue with --from ${next}.`,
  );
}

function report(reason: string | null, io: Io): void {
  const text =
    reason === null ? 'a node answers again' : `no node answers (${reason}): still trying`;
  io.stderr.write(`dkvs: ${text}\n`);
}

function explained(error: unknown): unknown {
  if (!(error instanceof TooOldError)) return error;
  const { continueFrom } = error;
  return new CliError(
    ExitCode.Other,
    isAboutPermissions(error.message)
      ? `The keys that this user may read have changed at revision ${continueFrom - 1}.`
      : `The cluster no longer has the changes before revision ${continueFrom}.`,
    `Read the keys again, and then continue with --from ${continueFrom}.`,
  );
}

function textLine({ revision, event, key, value }: Change): string {
  const words = [String(revision), event];
  if (event !== 'flushall') words.push(quote(key));
  if (value !== null) words.push(quote(value));
  return words.join(' ');
}

const jsonLine = ({ revision, event, key, value, next }: Change): string =>
  jsonText({ revision, event, key: event === 'flushall' ? null : key, value, next });
