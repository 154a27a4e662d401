import type { Login } from '../../client/transport.ts';
import { CliError, ExitCode, usageError } from '../../host/exit.ts';
import { flag, type OptionSpec, option } from '../../host/settings/options.ts';
import { commonOptions, resolveSettings, type Settings } from '../../host/settings/settings.ts';
import { commands } from '../../protocol/commands/command-table.ts';
import { flushFlagsOf, flushOptions } from '../../server/settings/flush-settings.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { memoryLimitOption, sharedMemoryFlag } from '../../server/settings/memory-limit.ts';
import {
  followerModeOf,
  followerOption,
  readLevelOf,
  readsOption,
  sentinelMastersOf,
  sentinelMastersOption,
  sentinelPortOf,
} from '../../server/settings/serve-settings.ts';
import { sizeFlagsOf, sizeOptions } from '../../server/settings/sizes.ts';
import type { CliCommand } from '../command.ts';
import {
  commandFor,
  LocalCluster,
  type LocalClusterOptions,
  replacedText,
} from '../local/local-cluster.ts';
import { inheritedOptions, localGatewayOptions } from '../local/local-gateway.ts';
import { httpPortOf } from '../local/local-page.ts';
import {
  checkPorts,
  localMembers,
  STANDALONE_OFFSET,
  standalonePortOf,
} from '../local/local-ports.ts';
import { askedSize, sizeToStart } from '../local/local-size.ts';
import { askToReplace, checkNotRunning, findRunning } from '../local/running-cluster.ts';
import { loginOf, loginOptions } from '../login/options.ts';
import type { Io } from '../output/io.ts';
import { longRunning } from '../output/long-running-command.ts';

export const clusterOptions: readonly OptionSpec[] = [
  option('nodes 1|3|5|7', 'number of nodes; a later start finds it in the data directory', '3'),
  option(
    'port PORT',
    'client port of the first node; the others use the next ports; peer ports are 10000 higher',
    '7001',
  ),
  option('data DIR', 'data directory; a later start continues with the same data', './dkvs-data'),
  option(
    'standalone-port PORT|off',
    `port of the gateway, at which Redis programs see a single server (default: ${STANDALONE_OFFSET} above --port)`,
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
    ...option(
      'replace NAME',
      'tell the running cluster to replace this node, whose data directory is lost',
    ),
    flagOnly: true,
  },
];

const clusterCommand: CliCommand = {
  name: 'cluster',
  group: 'cluster',
  summary: 'Runs a local cluster in one terminal, with one process per node.',
  usage:
    '[--nodes 1|3|5|7] [--port PORT] [--data DIR] [--standalone-port PORT|off] [--reads log|index|stale] [--tls] [--http]',
  description: [
    'Starts the nodes on loopback, prints commands to try, and shows the state of each node. If a node',
    'ends, the others continue, and a printed command restarts it. Ctrl-C stops all and keeps the data.',
    'Redis programs use the printed URL, redis://127.0.0.1:7099, which works whichever node fails.',
    'If that port is in use, the cluster warns and runs without it.',
    "If a node's data directory is lost, the majority serves without it. --replace, in another terminal,",
    'then gives the node a new copy of the data.',
    'If the cluster has users, --user names one who may see the state of the nodes, or replace one.',
  ],
  examples: [
    'dkvs cluster',
    'dkvs cluster --nodes 5 --port 8001 --data /tmp/five',
    'dkvs cluster --replace n3',
  ],
  options: [...clusterOptions, ...loginOptions],
  async run({ settings, positionals, allCommands }, io) {
    if (positionals.length > 0) throw takesNoArgument(positionals);
    // Only a login given by flags is used, because one in the environment may be for another cluster.
    const hasLogin = settings.isTyped('user') || settings.isTyped('password-file');
    const login = async () => (hasLogin ? await loginOf(settings, io) : null);
    if (settings.has('replace')) return await replace(settings, await login(), io);
    await checkNotRunning(settings.text('data'));
    const size = sizeToStart(settings, (text) => io.stderr.write(`dkvs: ${text}\n`));
    const members = clusterMembers(settings, size);
    const port = standalonePortOf(settings);
    const known = [...(await allCommands()).flatMap(({ options }) => options), ...commonOptions];
    const inherited = resolveSettings(inheritedOptions, known, new Map(), io.env);
    return await runCluster({
      members,
      sentinelPort: sentinelPortOf(settings, members),
      gateway: port === 0 ? null : localGatewayOptions(port, inherited),
      directory: settings.text('data'),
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
      login: await login(),
      io,
    });
  },
};

export const command = longRunning(clusterCommand, 'stop-on-terminal');

async function replace(settings: Settings, login: Login | null, io: Io): Promise<number> {
  const [name, directory] = [settings.text('replace'), settings.text('data')];
  const running = findRunning(directory);
  if (running === null) {
    throw new CliError(
      ExitCode.Unavailable,
      `no cluster is running in ${directory}`,
      'start it without --replace, and then run this command in another terminal',
    );
  }
  await askToReplace(running, name, login);
  io.stdout.write(`${replacedText(name)}\n`);
  return ExitCode.Ok;
}

/** Makes the error for `dkvs cluster` with an argument. The user may have meant the Redis command
 *  CLUSTER, so the error explains how to send that. */
function takesNoArgument(positionals: readonly string[]): CliError {
  const [first = ''] = positionals;
  const isCommand = commands.some(({ name }) => name === `cluster|${first.toLowerCase()}`);
  const asked = ['CLUSTER', first.toUpperCase(), ...positionals.slice(1)].join(' ');
  const hint = isCommand
    ? `to send it to a node: echo '${asked}' | dkvs`
    : /^\d+$/.test(first)
      ? `a port follows an equals sign: --http=${first}`
      : '';
  return usageError(`cluster takes no argument: ${first}`, hint);
}

/**
 * Runs a local cluster until Ctrl-C or SIGTERM.
 * @returns the exit code.
 * @throws CliError if a port is in use, a node doesn't start, or all nodes have ended.
 */
export async function runCluster(options: LocalClusterOptions): Promise<number> {
  await checkPorts(options.members, `${commandFor(options.io)} cluster`);
  const cluster = new LocalCluster(options);
  if (options.http) await cluster.openPage(options.http);
  if (options.gateway) await cluster.openGateway(options.gateway, portsOfNodes(options));
  return await cluster.run();
}

const portsOfNodes = ({ members, sentinelPort = 0 }: LocalClusterOptions): readonly number[] =>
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
