import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { StartNotice } from '../../nodejs/systemd.ts';
import { reportChangesOnReload } from '../../server/changed-settings.ts';
import { gatewayOptions } from '../../server/gateway/gateway-settings.ts';
import { checkSettings, runGateway } from '../../server/gateway/run-gateway.ts';
import { linesLost } from '../../server/log-lines.ts';
import { LOG_LEVELS } from '../../server/log-output.ts';
import type { CliCommand } from '../command.ts';
import { connectOption } from '../connect.ts';
import { longRunning, onLostLogLines } from '../output/long-running-command.ts';
import { logger } from '../output/node-log.ts';
import { StopRequests } from '../output/stop-requests.ts';

const gatewayCommand: CliCommand = {
  name: 'gateway',
  group: 'cluster',
  summary: "Runs a gateway, through which Redis programs see a node's failure only as a delay.",
  usage: '[--connect NODES] [--listen [HOST:]PORT|PATH] [--http [HOST:]PORT]',
  description: [
    'Run this on each machine that has Redis programs. To them, it is a single Redis master. It sends',
    'their commands to the leader, and retries them after a failure, so that each write runs once. It',
    'stores nothing and needs no password: the nodes check the logins of the programs.',
    'The --tls flags are for the connections to the nodes. Programs connect without TLS, unless you give',
    '--listen-cert. Changed certificate files are loaded without a restart.',
    'An address other than loopback needs --listen-cert, and with --tls-cert also --listen-ca. Each',
    'client takes one open file, and counts towards --max-clients of the leader.',
    'Under systemd, it serves the addresses of its socket unit in place of the default of --listen.',
    'With --http, /health/live passes while the gateway runs, /health/ready while it can reach a leader,',
    'and /metrics is for Prometheus.',
    'Prints `ready gateway ADDRESS` on standard output when programs can connect, even if the cluster is',
    'down. Logs go to standard error, as JSON lines unless that is a terminal. SIGTERM and SIGINT finish',
    'the commands in flight and stop the gateway. A second signal stops it immediately.',
  ],
  examples: [
    'dkvs gateway --connect db1:7001,db2:7001,db3:7001 --tls-ca ca.pem',
    'dkvs gateway --connect db1:7001,db2:7001,db3:7001 --listen /run/dkvs/gateway.sock --http 7101',
    'dkvs gateway --config /etc/dkvs/gateway.json',
  ],
  options: [connectOption, ...gatewayOptions],
  async run({ settings, positionals }, io) {
    // The argument isn't quoted, because it may be a URL with a password.
    if (positionals.length > 0)
      throw usageError('gateway takes no argument', 'name the nodes with --connect');
    const log = logger(io, 'gateway', settings.word('log-level', LOG_LEVELS));
    onLostLogLines((count, reason) => log(linesLost(count, reason)));
    const stops = new StopRequests(io, false);
    const notice = new StartNotice(io.env, log);
    const endReports = reportChangesOnReload(settings, log, (next) => checkSettings(next, io.env));
    try {
      const isClean = await runGateway(settings, io.env, log, stops, {
        listens: (address) => io.stdout.write(`ready gateway ${address}\n`),
        // At a boot, the network may come up after the gateway. Programs shouldn't start before that.
        serves: () => notice.send(),
      });
      return isClean ? ExitCode.Ok : ExitCode.Other;
    } finally {
      endReports();
      notice.cancel();
      stops.release();
    }
  },
};

export const command = longRunning(gatewayCommand, 'continue');
