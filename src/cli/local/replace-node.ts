import { setTimeout as sleep } from 'node:timers/promises';
import { formatAddress } from '../../client/address.ts';
import { DkvsError } from '../../client/errors.ts';
import type { Login } from '../../client/transport.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { ClientTls } from '../../nodejs/tls/settings.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import { isPassing } from '../../server/joining/join-cluster.ts';
import { listMembers } from '../../server/joining/member-list.ts';
import { NO_ADMINISTRATOR } from '../../server/settings/admin-password.ts';
import { secureClient } from '../connect.ts';
import type { SpecialStart, Supervisor } from './supervisor.ts';

/** Time for an election among the other nodes. */
const DEADLINE_MS = 10_000;
const LOOK_MS = 100;

/**
 * Runs a lost node with `--join` and `--replace`, as an operator would, and waits until it votes. It keeps
 * its name, ports and path, so later starts need nothing special.
 * @param stopping aborted when the cluster stops
 * @throws CliError
 */
export async function replaceNode(
  supervisor: Supervisor,
  name: string,
  security: { readonly tls: ClientTls | false; readonly login: Login | null },
  stopping: AbortSignal,
): Promise<void> {
  const nodes = supervisor.others(name).map((other) => formatAddress(supervisor.member(other)));
  const client = secureClient(security, { nodes, deadlineMs: DEADLINE_MS });
  const close = () => client.close();
  stopping.addEventListener('abort', close);
  try {
    // If the node still runs, its memory is a copy of the data. It is stopped only once a majority has
    // confirmed a leader.
    await listMembers(client);
    const login = (await isOpen(security.tls, nodes)) ? null : security.login;
    await supervisor.kill(name);
    if (!stopping.aborted)
      await supervisor.startWith(name, joining(supervisor, name, nodes, login));
    while (supervisor.isRunning(name)) {
      const members = await listMembers(client).catch((error) => {
        if (isPassing(error)) return [];
        throw error;
      });
      if (members.some((member) => member.name === name && member.role === 'voter')) return;
      await sleep(LOOK_MS);
    }
    throw new CliError(ExitCode.Other, `${name} has ended before it had all data`);
  } catch (error) {
    throw error instanceof DkvsError ? refusal(name, error) : error;
  } finally {
    stopping.removeEventListener('abort', close);
    close();
  }
}

/** Whether a client without a login may manage the cluster. A node with a password would close it. */
async function isOpen(tls: ClientTls | false, nodes: readonly string[]): Promise<boolean> {
  const client = secureClient({ tls, login: null }, { nodes, deadlineMs: DEADLINE_MS });
  try {
    await client.command(['ACL', 'USERS']);
    return true;
  } catch (error) {
    if (error instanceof DkvsError && isAccessError(error.message)) return false;
    throw error;
  } finally {
    client.close();
  }
}

function refusal(name: string, { message }: Error): CliError {
  return isAccessError(message)
    ? new CliError(
        ExitCode.NotAllowed,
        `can't replace ${name}: ${message}`,
        `run dkvs cluster replace ${name} with --user and an administrator`,
      )
    : new CliError(
        ExitCode.Unavailable,
        `can't replace ${name}: no leader answers`,
        'a majority of the nodes must work: bring the others back first',
      );
}

function joining(
  supervisor: Supervisor,
  name: string,
  nodes: readonly string[],
  login: Login | null,
): SpecialStart {
  const self = supervisor.member(name);
  // The usual --admin-password-file would override the variable.
  const isKept = (arg: string) => !/^--(cluster|admin-password-file|admin-user)=/.test(arg);
  return {
    args: (usual) => [
      ...usual.filter(isKept),
      `--join=${nodes.join()}`,
      `--address=${formatAddress(self)}@${self.peerPort}`,
      `--replace=${name}`,
      ...(login === null ? NO_ADMINISTRATOR : [`--admin-user=${login.user}`]),
    ],
    env: login === null ? {} : { DKVS_ADMIN_PASSWORD: Buffer.from(login.password).toString() },
  };
}
