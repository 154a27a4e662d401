import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { joinOnce } from '../../server/joining/join-once.ts';
import { LOG_LEVELS } from '../../server/log-output.ts';
import { isBug, prepareNode } from '../../server/run-node.ts';
import { joinOnceSettings, serveOptions } from '../../server/settings/serve-settings.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { logger } from '../output/node-log.ts';
import { StopRequests } from '../output/stop-requests.ts';

export const command: CliCommand = {
  name: 'join',
  group: 'cluster',
  summary: 'Adds a node to a running cluster, before its service is started.',
  usage: '--config FILE [--replace NAME]',
  description: [
    'Takes the settings of dkvs serve, and joins through the other members in --cluster, or through',
    '--join. Ends when the node has the data and a vote. Then start the node with its usual settings.',
    'If the command is interrupted, run it again.',
  ],
  examples: ['dkvs join --config /etc/dkvs.json', 'dkvs join --config /etc/dkvs.json --replace n3'],
  options: serveOptions,
  async run({ settings, positionals }, io) {
    checkNoArguments('join', positionals);
    const name = settings.text('name');
    const print = logger(io, name, settings.word('log-level', LOG_LEVELS));
    const serve = prepareNode(settings, print, io.env, joinOnceSettings);
    const stops = new StopRequests(io, settings.flag('supervised'));
    try {
      if (!(await joinOnce(serve, stops)))
        throw new CliError(ExitCode.Other, `${name} has no vote yet`, 'run this command again');
      io.stdout.write(`${name} is a member, and has the data. Start its node now.\n`);
      return ExitCode.Ok;
    } catch (error) {
      if (!(error instanceof Error) || isBug(error) || error instanceof CliError) throw error;
      throw new CliError(ExitCode.Other, error.message);
    } finally {
      stops.release();
    }
  },
};
