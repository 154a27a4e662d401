import { ExitCode } from '../../nodejs/exit.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { commonOptions, resolveSettings, type Settings } from '../../nodejs/settings/settings.ts';
import {
  adminFlagsOf,
  administratorOf,
  adminPasswordOption,
  adminUserOption,
} from '../../server/settings/admin-password.ts';
import { flushFlagsOf, flushOptions } from '../../server/settings/flush-settings.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { memoryLimitOption, sharedMemoryFlag } from '../../server/settings/memory-limit.ts';
import { refuseMisplaced } from '../../server/settings/misplaced.ts';
import {
  followerModeOf,
  followerOption,
  readLevelOf,
  readsOption,
  sentinelMastersOf,
  sentinelMastersOption,
  sentinelPortOf,
  serveOptions,
} from '../../server/settings/serve-settings.ts';
import { sizeFlagsOf, sizeOptions } from '../../server/settings/sizes.ts';
import type { CliCommand } from '../command.ts';
import { DETACHED, runDetached, startInBackground } from '../local/background.ts';
import { CLUSTER_ACTIONS, requestOf } from '../local/cluster-arguments.ts';
import { commandFor, controlCommand, DEFAULT_DIRECTORY } from '../local/cluster-commands.ts';
import { LocalCluster, type LocalClusterOptions } from '../local/local-cluster.ts';
import { inheritedOptions, localGatewayOptions } from '../local/local-gateway.ts';
import { httpPortOf } from '../local/local-page.ts';
import {
  checkGatewayPort,
  checkNoNodeIsLeft,
  checkPorts,
  GATEWAY_OFFSET,
  gatewayPortOf,
  localMembers,
} from '../local/local-ports.ts';
import { askedSize, sizeToStart } from '../local/local-size.ts';
import { doneText } from '../local/node-control.ts';
import { askRunning, checkNotRunning } from '../local/running-cluster.ts';
import { loginOf, loginOptions } from '../login/options.ts';
import { longRunning } from '../output/long-running-command.ts';

export const clusterOptions: readonly OptionSpec[] = [
  option('nodes 1|3|5|7', 'number of nodes; a later start finds it in the data directory', '3'),
  option(
    'port PORT',
    'client port of the first node; the others use the next ports; peer ports are 10000 higher',
    '7001',
  ),
  option(
    'data DIR',
    'data directory; a later start continues with the same data',
    DEFAULT_DIRECTORY,
  ),
  option(
    'gateway-port PORT|off',
    `port of the gateway, at which Redis programs see a single server (default: ${GATEWAY_OFFSET} above --port)`,
  ),
  followerOption,
  sentinelMastersOption,
  option(
    'sentinel-port PORT',
    'with --follower sentinel: Sentinel port of the first node; the others use the next ports',
  ),
  readsOption,
  ...flushOptions,
  memoryLimitOption,
  ...sizeOptions,
  { ...flag('tls', 'use TLS, with certificates in the data directory'), flagOnly: true },
  {
    ...option(
      'http PORT|off',
      'serve a live page that can also stop and cut off nodes (default port: 99 above --port)',
    ),
    kind: 'mode',
    flagOnly: true,
  },
  {
    ...flag('background', 'return when the cluster serves, and leave it running'),
    flagOnly: true,
  },
];

/** The settings of nodes that a local cluster chooses itself. */
const OVERRIDDEN = /^(tls|tls-cert|tls-key|http)$/;

const clusterCommand: CliCommand = {
  name: 'cluster',
  group: 'cluster',
  summary: 'Runs a local cluster, and breaks or repairs its nodes.',
  usage:
    '[start | stop [NAME] | kill|restart|freeze|continue|cut-off|reconnect|replace NAME] [--background] [--nodes 1|3|5|7] [--port PORT] [--data DIR] [--gateway-port PORT|off] [--reads log|index|stale] [--tls] [--http]',
  description: [
    'Starts one process per node on loopback, and shows their states and warnings until Ctrl-C.',
    'The data is kept. Log files are in DIR/logs, with at most 2 MiB per node.',
    'Redis programs use the printed URL, redis://127.0.0.1:7099, which works whichever node fails.',
    'If that port is in use, the cluster warns and runs without it, or fails if --gateway-port is set.',
    'The other actions control the cluster that runs with the same --data, and return when done.',
    '"stop" ends the cluster or one node cleanly, and "kill" ends a node with SIGKILL. "restart" starts',
    'a node, after stopping it if it runs. "freeze" suspends a node, with its connections open, until',
    '"continue". "cut-off" separates a node from the other nodes, but not from clients, until',
    '"reconnect". For all these, the NAME "leader" means the current leader.',
    'SIGUSR2 to the cluster starts all nodes that have stopped.',
    '"replace" gives a node whose data directory is lost a new copy of the data.',
    'With --admin-password-file or DKVS_ADMIN_PASSWORD, the cluster gets an administrator, and is closed.',
    'If the cluster has users, --user names one who may see the state of the nodes, or replace one.',
    'In such a cluster, n1 becomes the first leader only if that user may run STATUS and TRANSFER.',
  ],
  examples: [
    'dkvs cluster',
    'dkvs cluster --background --nodes 5 --port 8001 --data /tmp/five',
    'dkvs cluster kill leader',
    'dkvs cluster restart n1',
    'dkvs cluster cut-off leader',
    'dkvs cluster stop',
  ],
  options: [...clusterOptions, adminPasswordOption, adminUserOption, ...loginOptions],
  actions: CLUSTER_ACTIONS,
  async run({ settings, positionals, allCommands }, io) {
    if (positionals[0] === DETACHED && process.connected) return await runDetached(io, runCluster);
    const request = requestOf(positionals, settings);
    const directory = settings.text('data');
    // Only a login given by flags is used, because one in the environment may be for another cluster.
    const hasLogin = settings.isTyped('user') || settings.isTyped('password-file');
    const login = async () => (hasLogin ? await loginOf(settings, io) : null);
    if (request !== null) {
      const name = await askRunning(directory, { ...request, login: await login() });
      io.stdout.write(`${doneText(request.action, name)}\n`);
      return ExitCode.Ok;
    }
    // The nodes read a file only if the environment names it.
    const passedOn = io.env['DKVS_CONFIG'] === settings.source?.file ? serveOptions : [];
    refuseMisplaced(
      settings,
      'local cluster',
      passedOn.map(({ name }) => name).filter((name) => !OVERRIDDEN.test(name)),
    );
    const administrator = administratorOf(settings, io.env);
    await checkNotRunning(directory, controlCommand(io, directory, 'stop'));
    const size = sizeToStart(settings, (text) => io.stderr.write(`dkvs: ${text}\n`));
    const members = clusterMembers(settings, size);
    const port = gatewayPortOf(settings);
    const sentinelPort = sentinelPortOf(settings, members);
    if (port !== 0 && settings.has('gateway-port'))
      await checkGatewayPort(port, portsOfNodes({ members, sentinelPort }));
    const known = [...(await allCommands()).flatMap(({ options }) => options), ...commonOptions];
    const inherited = resolveSettings(inheritedOptions, known, new Map(), io.env);
    const run = settings.flag('background') ? startInBackground : runCluster;
    return await run({
      members,
      sentinelPort,
      gateway: port === 0 ? null : localGatewayOptions(port, inherited),
      directory,
      flags: [
        `--${followerOption.name}=${followerModeOf(settings)}`,
        `--${sentinelMastersOption.name}=${sentinelMastersOf(settings).join()}`,
        `--${readsOption.name}=${readLevelOf(settings)}`,
        ...flushFlagsOf(settings),
        ...sizeFlagsOf(settings),
        sharedMemoryFlag(settings, members.length),
      ],
      isTls: settings.flag('tls'),
      http: httpPortOf(settings),
      adminFlags: administrator && adminFlagsOf(settings, io.env),
      login: (await login()) ?? administrator,
      io,
    });
  },
};

export const command = longRunning(clusterCommand, 'stop-on-terminal');

/**
 * Runs a local cluster until Ctrl-C, SIGTERM or `dkvs cluster stop`.
 * @returns the exit code.
 * @throws CliError if a port is in use, a node doesn't start, or all nodes have ended.
 */
export async function runCluster(options: LocalClusterOptions): Promise<number> {
  await checkPorts(options.members, `${commandFor(options.io)} cluster`).catch(async (error) => {
    await checkNoNodeIsLeft(options.members, options.directory);
    throw error;
  });
  const cluster = new LocalCluster(options);
  if (options.http) await cluster.openPage(options.http);
  if (options.gateway) await cluster.openGateway(options.gateway, portsOfNodes(options));
  return await cluster.run();
}

const portsOfNodes = ({
  members,
  sentinelPort = 0,
}: Pick<LocalClusterOptions, 'members' | 'sentinelPort'>): readonly number[] =>
  members.flatMap(({ peerPort, port }, i) => [
    port,
    peerPort,
    ...(sentinelPort === 0 ? [] : [sentinelPort + i]),
  ]);

export function clusterMembers(
  settings: Settings,
  size = askedSize(settings),
): readonly MemberAddress[] {
  return localMembers(settings.count('port', 1, 65_535), size);
}
