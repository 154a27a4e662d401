import { linesText } from '../../base/texts.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import type { CliCommand } from '../command.ts';
import { databaseOption, nodeOptions, withClient } from '../connect.ts';
import { measure, recentCommands } from '../explain/measured-command.ts';
import { recentLines, waterfallLines } from '../explain/waterfall.ts';
import { jsonOption } from '../output/reply-format.ts';

export const command: CliCommand = {
  name: 'explain',
  group: 'tools',
  summary: 'Runs a command, and shows where it spent its time.',
  usage: 'COMMAND [ARGUMENT …] | recent [COUNT N]',
  description: [
    'The command has its normal effect. Each line is a step: waiting, networks, disks. Put `--` before a',
    'command whose arguments begin with `--`.',
    '"recent" shows the slowest commands of the last ten minutes, among those that the leader has',
    'timed: a few in each second.',
    '--json prints the reply to EXPLAIN (docs/operating/monitoring.md). For a command, it also has',
    'clientUs, the time that this client waited, and pingUs, that of a PING just before.',
    'The exit code is 1 if the reply to the command is an error.',
  ],
  examples: [
    'dkvs explain set greeting hello',
    'dkvs explain recent',
    'dkvs explain --json get greeting',
  ],
  options: [jsonOption, ...nodeOptions, databaseOption],
  takesBytes: true,
  async run({ settings, words }, io) {
    const [name, ...rest] = words;
    if (name === undefined)
      throw usageError('explain needs a command', 'dkvs explain set key value');
    const isJson = settings.flag('json');
    const timeoutMs = settings.duration('timeout', 1);
    const print = (lines: readonly string[]) => io.stdout.write(linesText(lines));
    return await withClient(settings, io, async (client) => {
      if (typeof name === 'string' && name.toLowerCase() === 'recent') {
        const commands = await recentCommands(client, rest, timeoutMs);
        print(isJson ? [JSON.stringify(commands)] : recentLines(io, commands));
        return ExitCode.Ok;
      }
      const explanation = await measure(client, words, timeoutMs);
      print(isJson ? [JSON.stringify(explanation)] : waterfallLines(io, explanation));
      return explanation.failed ? ExitCode.Other : ExitCode.Ok;
    });
  },
};
