import { formatAddress } from '../../client/address.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { ownService, StartNotice } from '../../nodejs/systemd.ts';
import { reportChangesOnReload } from '../../server/changed-settings.ts';
import { adviseJoin, explained } from '../../server/joining/join-advice.ts';
import { linesLost } from '../../server/log-lines.ts';
import { LOG_LEVELS } from '../../server/log-output.ts';
import { StartError } from '../../server/open-server.ts';
import { isBug, prepareNode, runNode } from '../../server/run-node.ts';
import {
  CONNECT,
  CUT_OFF,
  type RunningServer,
  type ServeSettings,
  type StartServer,
} from '../../server/serve-contract.ts';
import { serveOptions } from '../../server/settings/serve-settings.ts';
import { startServer } from '../../server/start-server.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import type { Io } from '../output/io.ts';
import { longRunning, onLostLogLines } from '../output/long-running-command.ts';
import { logger } from '../output/node-log.ts';
import { StopRequests } from '../output/stop-requests.ts';

export function serveCommand(startServer: StartServer): CliCommand {
  return {
    name: 'serve',
    group: 'cluster',
    summary: 'Runs one node.',
    usage: '--name NAME (--cluster MEMBERS | --join NODES --address HOST:PORT) --data DIR',
    description: [
      'Run this on every node, changing only --name. A start with an empty data directory waits for the',
      'other members. With --join, an empty data directory becomes a new member of a running cluster; the',
      'same command starts it again later.',
      'Prints `ready NAME HOST:PORT` on standard output when the node can take part, or after 10 s of',
      'waiting, so that a script can start the nodes one after another. A new member of a running cluster',
      'prints it once it and the leader have reached each other.',
      'Logs go to standard error, as JSON lines unless that is a terminal. SIGHUP reopens a log file that',
      'was moved. SIGTERM and SIGINT transfer leadership, finish pending requests and stop the node. A',
      'second signal stops it at once.',
    ],
    examples: [
      'dkvs serve --name n1 --cluster n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003 --data n1',
      'dkvs serve --name n4 --address 10.0.0.4:7001 --join 10.0.0.1:7001 --data n4',
      'dkvs serve --name n5 --address 10.0.0.5:7001 --join 10.0.0.1:7001 --replace n3 --data n5',
      'dkvs serve --config /etc/dkvs.json --name n2',
    ],
    options: serveOptions,
    async run({ settings, positionals }, io) {
      checkNoArguments('serve', positionals);
      const name = settings.has('name') ? settings.text('name') : '';
      const print = logger(io, name, settings.word('log-level', LOG_LEVELS));
      const serve = prepareNode(settings, print, io.env);
      onLostLogLines((count, reason) => serve.log(linesLost(count, reason)));
      // The signal handlers are installed before the node starts, so that no signal is lost.
      const stops = new StopRequests(io, settings.flag('supervised'));
      // A supervised node has only inherited the environment of a service.
      const notice = new StartNotice(serve.isSupervised ? {} : io.env, serve.log);
      const endReports = reportChangesOnReload(settings, serve.log);
      try {
        const isClean = await runNode(serve, startServer, {
          stops,
          started(server) {
            notice.send();
            if (serve.isSupervised) obeySupervisor(server, io);
            void adviseJoin(server, serve, settings);
          },
          ready: ({ address }) =>
            io.stdout.write(`ready ${serve.self.name} ${formatAddress(address)}\n`),
        });
        return isClean ? ExitCode.Ok : ExitCode.Other;
      } catch (error) {
        throw failureOf(error, serve, settings, io);
      } finally {
        endReports();
        notice.cancel();
        stops.release();
      }
    },
  };
}

export const command = longRunning(serveCommand(startServer), 'continue');

/** Turns errors caused by the environment into a CliError. Other errors are bugs, and keep their
 *  stack. */
function failureOf(error: unknown, serve: ServeSettings, settings: Settings, io: Io): unknown {
  if (!(error instanceof Error) || isBug(error) || error instanceof CliError) return error;
  const service = ownService(io.env);
  const message = explained(error, serve, settings, service);
  const code = error instanceof StartError ? error.failure.code : null;
  if (code === 'open') return new CliError(ExitCode.Usage, message);
  const isRemoved = code === 'removed';
  // A script may rely on the usual code, so a unit has to ask for the one after which it doesn't restart.
  const staysStopped = isRemoved && service !== null && io.env['STAY_STOPPED_IF_REMOVED'] === '1';
  if (!staysStopped) return new CliError(ExitCode.Other, message);
  const hint = `The service stays stopped. To retire the node instead: systemctl disable ${shellWord(service)}`;
  return new CliError(ExitCode.Usage, message, hint);
}

function obeySupervisor(server: RunningServer, io: Io): void {
  io.onStdinLine((order) => {
    if (order === CUT_OFF || order === CONNECT) server.setCutOff(order === CUT_OFF);
  });
}
