import { UnknownOutcomeError } from '../../client/errors.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, withClient } from '../connect.ts';
import { refusedChange } from '../member/refused-change.ts';
import { unknownOutcome } from '../output/client-errors.ts';

export const command: CliCommand = {
  name: 'transfer',
  group: 'cluster',
  summary: 'Hands the leadership over to another member.',
  usage: '[NAME]',
  description: [
    'Without NAME, the member with the longest log takes over. Clients notice a short delay. Before a',
    'planned stop this is not necessary: a leader that gets SIGTERM does the same.',
    'If the links of the leader are too slow for its writes, it steps down, and any other member may win.',
    'A transfer lasts until the next election, or until a node with --prefer-leader takes over.',
  ],
  examples: ['dkvs transfer', 'dkvs transfer n2'],
  options: nodeOptions,
  async run({ settings, positionals }, io) {
    const [name, ...more] = positionals;
    if (more.length > 0) throw usageError('name one member', 'usage: dkvs transfer [NAME]');
    return await withClient(settings, io, async (client) => {
      const command = name === undefined ? ['TRANSFER'] : ['TRANSFER', name];
      const reply = await client.command(command).catch((error) => {
        if (!(error instanceof UnknownOutcomeError)) throw refusedChange(error);
        throw unknownOutcome(error, '"dkvs status" shows which node leads.');
      });
      const leader = reply.kind === 'bulk' ? Buffer.from(reply.bytes).toString() : name;
      io.stdout.write(`${leader} is the leader\n`);
      return ExitCode.Ok;
    });
  },
};
