import { setTimeout as pause } from 'node:timers/promises';
import { formatAddress } from '../../client/address.ts';
import { NodeStatus } from '../../client/nodes/node-status.ts';
import type { Transport } from '../../client/transport.ts';
import type { Log } from '../../platform/log.ts';
import { dialErrorText } from '../../protocol/dial-error.ts';
import type { LeaderContact, RunningServer } from '../open-server.ts';
import { type MemberAddress, othersThan } from '../settings/member-addresses.ts';
import { AdministratorClient } from './administrator-client.ts';

const LOOK_MS = 50;
/** After this time, the node logs why it isn't ready. */
const SILENT_MS = 3000;
const ASK_EVERY_MS = 2000;
const ASK_MS = 1000;

/**
 * Waits until a new member and the leader have reached each other: before that, the member gets no data
 * and no vote. While it waits, it logs why they can't connect, as far as one of the two knows.
 */
export async function awaitLeader(
  server: Pick<RunningServer, 'leaderContact' | 'members'>,
  self: MemberAddress,
  log: Log,
  transport: Transport,
): Promise<void> {
  let askAtMs = performance.now() + SILENT_MS;
  for (;;) {
    const contact = server.leaderContact();
    if (contact?.isConnected === true) return;
    if (performance.now() >= askAtMs) {
      const reason = ownReason(contact, self) ?? (await leadersReason(server, self, transport));
      const message = `${self.name} is a member, but gets no data: ${reason}`;
      const change = { about: 'contact', state: reason };
      log({ level: 'error', event: 'unreached', message, fields: { reason }, change });
      askAtMs = performance.now() + ASK_EVERY_MS;
    }
    await pause(LOOK_MS, undefined, { ref: false });
  }
}

/** Why this node can't reach a leader that it has heard from; null if it has heard from none. */
function ownReason(contact: LeaderContact | null, { name }: MemberAddress): string | null {
  if (contact === null) return null;
  const { leader, errorCode } = contact;
  const at = `${leader.name} at ${formatAddress({ host: leader.host, port: leader.peerPort })}`;
  const why = errorCode === null ? '' : `: ${dialErrorText(errorCode)}`;
  return `${name} can't connect to ${at}${why}`;
}

/** Why the leader can't reach this node, as the leader says. */
async function leadersReason(
  server: Pick<RunningServer, 'members'>,
  self: MemberAddress,
  transport: Transport,
): Promise<string> {
  const nodes = othersThan(self.name, server.members());
  const client = new AdministratorClient(transport, { nodes, deadlineMs: ASK_MS });
  try {
    const asked = nodes.map((node) => leaderView(client, node, self.name));
    const views = (await Promise.all(asked)).filter((view) => view !== null);
    const [view] = views;
    if (view === undefined) return 'the cluster has no leader that answers';
    const at = formatAddress({ host: self.host, port: self.peerPort });
    if (view.errorCode === null) return `it hasn't heard from ${view.leader}, the leader`;
    return (
      `${view.leader}, the leader, can't connect to it at ${at}: ${dialErrorText(view.errorCode)}. ` +
      remedyOf(view.errorCode, self)
    );
  } finally {
    client.close();
  }
}

const remedyOf = (errorCode: string, { host, peerPort }: MemberAddress): string => {
  if (errorCode === 'wrong-host') return `The certificate in --tls-cert must name ${host}`;
  if (errorCode === 'tls-failed')
    return 'The certificate must be valid for servers and for clients';
  return `Check --address, and that the other members can reach port ${peerPort}`;
};

/** What `node` reports about its connection to this node; null unless it is the leader. */
async function leaderView(
  client: AdministratorClient,
  node: string,
  self: string,
): Promise<{ readonly leader: string; readonly errorCode: string | null } | null> {
  try {
    const reply = await client.commandTo(node, ['STATUS']);
    const status = NodeStatus.read('bytes' in reply ? reply.bytes : new Uint8Array(0));
    if (status.text('role') !== 'leader') return null;
    const follower = status.list('followers').find((one) => one.text('name') === self);
    return { leader: status.text('name') ?? node, errorCode: follower?.text('trouble') ?? null };
  } catch {
    return null;
  }
}
