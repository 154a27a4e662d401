import { usageError } from '../../nodejs/exit.ts';
import type { Environment } from '../../nodejs/settings/environment.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { Failure } from '../../replica/failure.ts';

/*
 * A setting of a different command has no effect, although its name is valid. A server refuses it,
 * because the operator may believe that it protects something.
 *
 * A server's file may have only its own settings. The environment is shared by all commands, so it is
 * checked only for the settings in `MISTAKES`.
 */

type Server = 'node' | 'gateway' | 'local cluster';

/** A setting of another command that an operator may take for one of this server's. */
interface Mistake {
  /** The server's own setting for that purpose. If it is given too, the variable is no mistake. */
  readonly meant?: string;
  readonly advice?: string;
}

const AT_NODES: Readonly<Record<string, Mistake>> = {
  'listen-cert': { meant: 'tls-cert' },
  'listen-key': { meant: 'tls-key' },
  'listen-ca': { meant: 'tls-client-auth' },
};

const WITH_TLS: Mistake = { meant: 'tls', advice: 'pass the flag --tls' };

const MISTAKES: Readonly<Record<Server, Readonly<Record<string, Mistake>>>> = {
  node: AT_NODES,
  gateway: {
    'tls-client-auth': { meant: 'listen-ca' },
    database: {
      advice: 'put the database in the URL of your program, as in redis://127.0.0.1:6379/2',
    },
  },
  'local cluster': { 'listen-cert': WITH_TLS, 'listen-key': WITH_TLS, 'listen-ca': WITH_TLS },
};

const LOGIN_OF_PROGRAMS =
  'a gateway has no login of its own: programs log in, and the nodes check their passwords';

/** Advice for other keys of a file. */
const ADVICE: Readonly<Record<Server, Readonly<Record<string, string>>>> = {
  node: {
    'password-file': 'did you mean `admin-password-file`?',
    user: 'did you mean `admin-user`?',
    port: 'a node takes its port from `cluster`, `address` or `listen`',
    timeout: 'to close idle clients, run this once: dkvs config set timeout SECONDS',
  },
  gateway: {
    user: LOGIN_OF_PROGRAMS,
    'password-file': LOGIN_OF_PROGRAMS,
    'admin-password-file': LOGIN_OF_PROGRAMS,
    port: 'did you mean `listen`?',
    timeout: 'did you mean `stop-timeout`?',
  },
  'local cluster': { tls: 'pass the flag --tls', http: 'pass the flag --http' },
};

/** A file with `connect` also serves commands such as `dkvs status`, which take these. */
const OF_CLIENTS = [
  ...['connect', 'timeout', 'user', 'password-file', 'database', 'reads', 'json'],
  ...['tls', 'tls-ca', 'tls-cert', 'tls-key'],
];

/**
 * Refuses the settings of other commands.
 * @param passedOn further keys of the file that take effect
 * @throws CliError
 */
export function refuseMisplaced(
  settings: Settings,
  server: Server,
  passedOn: readonly string[] = [],
): void {
  const { unused } = settings;
  const servesClients = unused.some(({ isInFile, name }) => isInFile && name === 'connect');
  for (const { isInFile, name, source, text } of unused) {
    const mistake = MISTAKES[server][name];
    const isAllowed = isInFile
      ? passedOn.includes(name) || (servesClients && OF_CLIENTS.includes(name))
      : mistake === undefined ||
        ['', '0', 'false'].includes(text) ||
        (mistake.meant !== undefined && !settings.isOff(mistake.meant));
    if (isAllowed) continue;
    const advice = mistake && (mistake.advice ?? `did you mean \`${mistake.meant}\`?`);
    throw usageError(
      `${source} has no effect on a ${server}`,
      advice ?? ADVICE[server][name] ?? 'it is a setting of a different command: remove it',
    );
  }
}

const NOT_OF_NODES = ['DKVS_PASSWORD', 'DKVS_PASS', 'DKVS_ADMIN_PASS', 'DKVS_REQUIREPASS'];

/**
 * A client's password, or Redis's `requirepass`, doesn't protect a node. That is no mistake if the cluster has users.
 * @returns the failure for a cluster without users; null if the node was given no such password
 * @throws CliError for a new cluster
 */
export function misplacedPassword(
  settings: Settings,
  env: Environment,
  isNew: boolean,
): Failure | null {
  const file = settings.unused.find(({ name, text }) => name === 'password-file' && text !== '');
  const empty = env['DKVS_ADMIN_PASSWORD'] === '' ? 'the empty DKVS_ADMIN_PASSWORD' : null;
  const source = file?.source ?? NOT_OF_NODES.find((name) => env[name]) ?? empty;
  if (source === null) return null;
  const message = `${source} doesn't protect a node, so this cluster would let anyone in without a login`;
  const meant = file === undefined ? 'DKVS_ADMIN_PASSWORD' : '--admin-password-file';
  const remedy = `To close the cluster, use ${meant}. For an open cluster, remove ${source}.`;
  if (isNew) throw usageError(message, remedy);
  return { code: 'open', message, remedy };
}
