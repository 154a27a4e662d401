import { type Address, formatAddress, isLoopback, parseAddress } from '../../client/address.ts';
import type { ClusterTarget } from '../../client/cluster-url.ts';
import { usageError } from '../../nodejs/exit.ts';
import type { InheritedSocket } from '../../nodejs/network/inherited-sockets.ts';
import { connectTarget } from '../../nodejs/settings/connect-target.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { type TlsFiles, tlsFilesOf, tlsOptions } from '../../nodejs/settings/tls-options.ts';
import type { Log, LogLine } from '../../platform/log.ts';
import type { ServerTlsFiles } from '../server-tls.ts';
import { refuseMisplaced } from '../settings/misplaced.ts';
import { clientsMaxOf, logLevelOption, maxClientsOption } from '../settings/serve-settings.ts';
import type { Endpoint } from './gateway-listeners.ts';
import type { GatewaySettings } from './open-gateway.ts';

/** The options of `dkvs gateway`, besides `--connect`. */
export const gatewayOptions: readonly OptionSpec[] = [
  ...tlsOptions,
  option(
    'listen [HOST:]PORT|PATH',
    'where programs connect; a path with a slash is a Unix socket',
    '127.0.0.1:6379',
  ),
  option('socket-mode MODE', 'permissions of the Unix socket, in octal', '660'),
  option('listen-cert FILE', 'require TLS from programs, and show them this certificate'),
  option('listen-key FILE', 'private key of --listen-cert'),
  option('listen-ca FILE', 'accept only programs with a certificate from one of these authorities'),
  flag('insecure', 'allow other machines to connect without TLS or a certificate'),
  maxClientsOption,
  option(
    'http [HOST:]PORT',
    'serve health checks and metrics here, without TLS or a login; without a host, only to this machine',
  ),
  option('stop-timeout TIME', 'how long a stop waits for the commands in flight', '10s'),
  logLevelOption,
];

/** Checks and collects the settings of a gateway. @throws CliError */
export function gatewaySettings(
  settings: Settings,
  log: Log,
  sockets: readonly InheritedSocket[] = [],
): GatewaySettings {
  refuseMisplaced(settings, 'gateway');
  const target = connectTarget(settings);
  checkUrl(settings, target, log);
  const gateway = {
    nodes: nodesOf(target),
    tls: nodeTlsOf(settings, target),
    listen: listenOf(settings),
    listenTls: listenTlsOf(settings),
    clientsMax: clientsMaxOf(settings),
    log,
  };
  const check = (endpoint: Endpoint) => {
    if ('path' in endpoint) {
      if (gateway.listenTls !== null)
        throw usageError('a Unix socket has no TLS', 'restrict it with --socket-mode instead');
    } else if (!settings.flag('insecure') && !isLoopback(endpoint.host))
      refuseOpenPort(endpoint, gateway);
  };
  check(gateway.listen);
  if (sockets.length === 0) return gateway;
  return {
    ...gateway,
    inherited: { sockets, isListenDefault: settings.isDefault('listen'), check },
  };
}

/** A gateway neither logs in nor selects a database. Its programs do. @throws CliError */
function checkUrl(settings: Settings, target: ClusterTarget, log: Log): void {
  const { database, loneWord, security } = target;
  const hint = 'put it in the URL of your program';
  if (database) throw usageError('a gateway takes no database in --connect', hint);
  if (!loneWord && !security.user && !security.password) return;
  // Other commands may share the variable, and need the login.
  if (settings.isInEnvironment('connect')) log(IGNORED_LOGIN);
  else throw usageError('a gateway takes no login in --connect', hint);
}

const IGNORED_LOGIN: LogLine = {
  level: 'warn',
  event: 'ignored-login',
  message: 'The gateway ignores the login in DKVS_CONNECT. Put it in the URL of your program',
  fields: {},
};

// These errors don't quote a wrong address, because it may contain a password.

function nodesOf({ nodes }: ClusterTarget): readonly Address[] {
  const addresses = nodes.flatMap((node) => parseAddress(node) ?? []);
  if (nodes.length > 0 && addresses.length === nodes.length) return addresses;
  throw usageError(
    '--connect must name one or more nodes, each as host:port',
    'for example: --connect db1:7001,db2:7001,db3:7001',
  );
}

function listenOf(settings: Settings): GatewaySettings['listen'] {
  const text = settings.text('listen');
  if (/^[^:]*\//.test(text)) return { path: text, mode: socketModeOf(settings) };
  if (!settings.isDefault('socket-mode'))
    throw usageError(
      '--socket-mode needs a Unix socket in --listen',
      'with a socket unit, use SocketMode',
    );
  const address = parseAddress(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text);
  if (address !== null) return address;
  throw usageError(
    '--listen must be a port, host:port, or a path with a slash',
    'for example: --listen 127.0.0.1:6379, or --listen ./dkvs.sock',
  );
}

function socketModeOf(settings: Settings): number {
  const text = settings.text('socket-mode');
  if (/^0?[0-7]{3}$/.test(text)) return Number.parseInt(text, 8);
  throw settings.bad('socket-mode', 'three octal digits, like 660');
}

function nodeTlsOf(settings: Settings, { security }: ClusterTarget): TlsFiles | null {
  const tls = tlsFilesOf(settings);
  if (!security.tls) return tls;
  if (tls === null && settings.isTyped('tls'))
    throw usageError('the URL in --connect asks for TLS, but --tls turns it off');
  return { mode: 'required', files: tls?.files ?? {} };
}

function listenTlsOf(settings: Settings): ServerTlsFiles | null {
  if (!['listen-cert', 'listen-key', 'listen-ca'].some((name) => settings.has(name))) return null;
  const needsClientCertificate = settings.has('listen-ca');
  const files = {
    cert: settings.text('listen-cert'),
    key: settings.text('listen-key'),
    ...(needsClientCertificate ? { ca: settings.text('listen-ca') } : {}),
  };
  return { mode: 'required', files, needsClientCertificate };
}

/** A port that other machines can reach must not be a way around the nodes' TLS. */
function refuseOpenPort(listen: Address, { listenTls, tls }: GatewaySettings): void {
  const exposed = `${formatAddress(listen)} is not loopback`;
  const otherwise = 'or, if you trust everyone on that network, say --insecure';
  if (listenTls === null) {
    throw usageError(
      `${exposed}, so programs must connect with TLS`,
      `add --listen-cert and --listen-key; ${otherwise}`,
    );
  }
  if (tls?.files.cert !== undefined && !listenTls.needsClientCertificate) {
    throw usageError(
      `${exposed}, so anyone could reach the nodes with the gateway's --tls-cert`,
      `add --listen-ca, so that programs need a certificate too; ${otherwise}`,
    );
  }
}
