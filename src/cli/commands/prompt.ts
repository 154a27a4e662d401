import { option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import {
  connectOptions,
  databaseOf,
  nodesOf,
  readLevelOf,
  readsOption,
  securityOf,
} from '../connect.ts';
import type { Io } from '../output/io.ts';
import { formatOf } from '../output/reply-format.ts';
import { runBatch } from '../prompt/batch.ts';
import { defaultHistoryFile, History } from '../prompt/history.ts';
import { Session } from '../prompt/session.ts';

export const command: CliCommand = {
  name: 'prompt',
  group: 'data',
  summary: 'Opens a prompt; from a pipe, runs one command per line.',
  usage: '[--json | --csv | --raw]',
  description: [
    'Plain `dkvs` does the same. On a terminal, the prompt shows the leader. Tab completes commands and',
    'keys, "help" lists commands, and Ctrl-D exits. The history file keeps all commands except lines',
    'that start with a space or may contain a password. To disable it, set --history-file to an empty',
    'string.',
    'From a pipe, each line is a command, with quotes as in redis-cli: "\\x00\\n", \'literal\'. Each reply',
    'starts on a new line; an empty line means a missing key or an error. Errors go to standard error,',
    'and the exit code is that of the first. A failed SELECT, AUTH or MULTI ends the input.',
  ],
  examples: [
    'dkvs prompt --connect 10.0.0.1:7001,10.0.0.2:7001',
    'dkvs',
    "echo 'SET greeting hello' | dkvs",
    'dkvs --csv < commands.txt > replies.csv',
  ],
  options: [
    ...connectOptions,
    readsOption,
    option(
      'history-file FILE',
      'history of the prompt (default ~/.dkvs_history, or dkvs/history in XDG_STATE_HOME)',
    ),
  ],
  async run({ settings, positionals }, io) {
    checkNoArguments('prompt', positionals);
    const format = formatOf(settings, io.stdout);
    const timeoutMs = settings.duration('timeout', 1);
    const nodes = nodesOf(settings);
    const security = await securityOf(settings, io);
    const session = new Session(nodes, timeoutMs, format, security, databaseOf(settings));
    session.reads = readLevelOf(settings);
    try {
      if (!io.input.isTty || !io.stdout.isTty) return await runBatch(session, io);
      const { Prompt } = await import('../prompt/prompt.ts');
      const history = new History(historyFile(settings, io), (message) => {
        io.stderr.write(`${message}\n`);
      });
      return await new Prompt(session, io, history).run();
    } finally {
      session.close();
    }
  },
};

function historyFile(settings: Settings, io: Io): string | null {
  if (!settings.has('history-file')) return defaultHistoryFile(io.env);
  const file = settings.text('history-file');
  return file === '' ? null : file;
}
