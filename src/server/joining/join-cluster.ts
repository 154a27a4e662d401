import { formatAddress } from '../../client/address.ts';
import type { Argument } from '../../client/client.ts';
import { ReplyError, UnavailableError, UnknownOutcomeError } from '../../client/errors.ts';
import type { Login, Transport } from '../../client/transport.ts';
import { nodeTransport } from '../../nodejs/network/client-transport.ts';
import type { Log } from '../../platform/log.ts';
import { reasonIn } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Failure } from '../../replica/failure.ts';
import { StartError } from '../open-server.ts';
import type { MemberAddress } from '../settings/member-addresses.ts';
import { AdministratorClient } from './administrator-client.ts';
import { listMembers } from './member-list.ts';

/** How a node with a new data directory becomes a member of a running cluster. */
export interface JoinSettings {
  /** The addresses of some members of the cluster, as `host:port`. */
  readonly nodes: readonly string[];
  /** The new member, at an address that the others can reach. */
  readonly self: MemberAddress;
  /** The name of the member that the new node replaces; null if it replaces none. */
  readonly replaces: string | null;
  /** Whether the new node has a certificate for TLS. Default: false. */
  readonly hasCertificate?: boolean;
}

const ATTEMPT_MS = 5000;
const PAUSE_MS = 500;
/** After this time, the node logs that it is waiting. */
const SILENT_MS = 1000;

/**
 * Adds this node to the cluster. Waits for as long as the cluster can't do it: it may be starting, or
 * another change may be in progress.
 * @returns the configuration with the new member
 * @throws Error if the cluster refuses
 */
export async function joinCluster(
  settings: JoinSettings,
  log: Log,
  transport: Transport = nodeTransport,
): Promise<Uint8Array> {
  const { nodes, self, replaces } = settings;
  const client = new AdministratorClient(transport, { nodes, deadlineMs: ATTEMPT_MS });
  const ask = (...command: string[]) => answered(client, command, settings, log);
  const refusal = (error: unknown) => joinRefusal(error, self.name, transport.login ?? null);
  const waiting = setTimeout(() => {
    const message = `Waiting for the cluster at ${nodes.join(', ')} to add ${self.name}`;
    log({ level: 'info', event: 'joining', message, fields: {} });
  }, SILENT_MS);
  for (const node of nodes) void reportTls(client, node, settings, log);
  try {
    const address = `${formatAddress(self)}@${self.peerPort}`;
    // If the node replaces a lost member of the same name, that member is removed first, because two
    // members can't have the same name.
    const isSameName = replaces === self.name;
    if (isSameName && (await isMember(client, settings, log))) {
      await ask('MEMBER', 'REMOVE', self.name).catch((error) => {
        throw refusal(error);
      });
    }
    const place = replaces === null || isSameName ? [] : ['REPLACE', replaces];
    const reply = await ask('MEMBER', 'ADD', self.name, address, ...place).catch(async (error) => {
      const isLost = await isMember(client, settings, log).catch(() => false);
      throw isLost ? new StartError(lost(self.name)) : refusal(error);
    });
    const configuration = reply.kind === 'array' ? reply.items[1] : undefined;
    if (configuration?.kind === 'bulk') return configuration.bytes;
    throw new Error(`MEMBER ADD answered ${reply.kind}`);
  } finally {
    clearTimeout(waiting);
    client.close();
  }
}

/** Logs at once if the contacted node only accepts connections with TLS, or with a certificate. The
 *  network layer logs what is wrong with a certificate. */
async function reportTls(
  client: AdministratorClient,
  node: string,
  { hasCertificate = false }: JoinSettings,
  log: Log,
): Promise<void> {
  const error = await client.commandTo(node, ['PING']).catch((thrown: Error) => thrown);
  const errorCode = error instanceof UnavailableError ? error.nodes?.[0]?.state : null;
  if (errorCode !== 'tls-needed' && errorCode !== 'certificate-needed') return;
  const reason = (error as UnavailableError).message;
  const remedy = hasCertificate
    ? 'The one in --tls-cert must be from that authority, and valid for clients as well as for servers'
    : 'Add --tls-ca, --tls-cert and --tls-key';
  const message = `Can't join the cluster: ${reason} ${remedy}`;
  log({ level: 'error', event: 'joining', message, fields: { reason } });
}

async function isMember(
  client: AdministratorClient,
  settings: JoinSettings,
  log: Log,
): Promise<boolean> {
  const command = (args: readonly Argument[]) => answered(client, args, settings, log);
  const members = await listMembers({ command });
  return members.some(({ name }) => name === settings.self.name);
}

/** Retries a command until the cluster has done or refused it. All commands here are safe to retry. */
async function answered(
  client: AdministratorClient,
  command: readonly Argument[],
  { nodes }: JoinSettings,
  log: Log,
): Promise<RespValue> {
  for (;;) {
    try {
      return await client.command(command);
    } catch (error) {
      if (!isPassing(error)) throw error;
      const reason = (error as Error).message;
      log({
        level: 'warn',
        event: 'joining',
        message: `Can't join the cluster at ${nodes.join(', ')} yet: ${reason}`,
        fields: { reason },
        change: { about: 'joining', state: reason },
      });
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

/**
 * The failure of a member whose directory is empty: it lacks the votes and writes that the member
 * has acknowledged.
 */
const lost = (self: string): Failure => ({
  code: 'emptied',
  message: `${self} is a member already, and this data directory is new or was emptied`,
  remedy:
    `Start ${self} with the --data directory that it used before. If that is lost, add --replace ${self}, ` +
    'and it gets the data from the other members.',
});

/** Whether a retry may succeed. */
export function isPassing(error: unknown): boolean {
  if (error instanceof ReplyError) return error.replyCode === 'TRYAGAIN';
  return error instanceof UnavailableError || error instanceof UnknownOutcomeError;
}

/**
 * Turns the cluster's refusal to add this node into an error for the operator.
 * @param login null if the node has not logged in
 */
function joinRefusal(error: unknown, name: string, login: Login | null): unknown {
  if (!(error instanceof ReplyError)) return error;
  if (['NOAUTH', 'WRONGPASS'].includes(error.replyCode)) {
    return new Error(
      login === null
        ? `the cluster refuses ${name}, because only its administrator can add members\n` +
            'Name the file with the password with --admin-password-file, and the user with --admin-user ' +
            'unless it is admin.'
        : `the cluster refuses ${name}, because it has no user ${login.user} with the given password\n` +
            (login.likelySlip ? `${login.likelySlip} ` : '') +
            'Name an administrator of the cluster with --admin-user, or correct the password.',
    );
  }
  return new Error(`the cluster refuses ${name}: ${reasonIn(error.message)}`);
}
