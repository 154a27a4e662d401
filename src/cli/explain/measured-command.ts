import type { Argument, Client, RespValue } from '../../api/client.ts';
import { ReplyError, UnavailableError } from '../../api/client.ts';
import { byteString } from '../../base/bytes/bytes.ts';
import { formatAddress } from '../../client/address.ts';
import { listedMembers } from '../../client/nodes/node-state.ts';
import { errorCode } from '../../protocol/errors.ts';
import type { ExplainedReply, Explanation } from '../../protocol/explain.ts';
import { findLeader as askForLeader } from '../monitor/at-leader.ts';

/** The result of EXPLAIN, together with the latencies that this client has measured. */
export interface MeasuredExplanation extends ExplainedReply {
  /** The latency that the client measured for the command. */
  readonly clientUs: number;
  /** The latency of a PING just before the command: the round trip to the leader. Null if the leader has
   *  changed between the PING and the command, or the user may not send PING. */
  readonly pingUs: number | null;
}

const PINGS = 9;
const EXPLANATION_BYTES = 1200;
/** The time limit for all PINGs together, so that a slow network gets fewer. */
const PINGS_MS = 200;

/** Runs a command, once, with EXPLAIN. Throws as `Client.command` does. */
export async function measure(
  client: Client,
  command: readonly Argument[],
  timeoutMs: number,
): Promise<MeasuredExplanation> {
  const request = ['EXPLAIN', ...command];
  const leader = await findLeader(client, timeoutMs);
  const pingUs = leader === null ? null : await unlessForbidden(pingTime(client, leader));
  if (leader !== null) {
    try {
      return await timed(() => client.commandTo(leader, request), pingUs);
    } catch (error) {
      // After an UnavailableError the node no longer leads and has applied nothing, so a retry is safe.
      if (!(error instanceof UnavailableError)) throw error;
    }
  }
  return await timed(() => client.command(request), null);
}

/** The slowest recent commands of the leader, slowest first. Throws as `Client.command` does. */
export async function recentCommands(
  client: Client,
  options: readonly Argument[],
  timeoutMs: number,
): Promise<readonly Explanation[]> {
  const request = ['EXPLAIN', 'RECENT', ...options];
  const leader = await findLeader(client, timeoutMs);
  const sent = leader === null ? client.command(request) : client.commandTo(leader, request);
  return JSON.parse(textOf(await sent));
}

/** For commands that the user hasn't typed, and so needs no permission for. */
const unlessForbidden = <T>(work: Promise<T>): Promise<T | null> =>
  work.catch((error: unknown) => {
    if (error instanceof ReplyError && errorCode(error.message) === 'NOPERM') return null;
    throw error;
  });

/** The address of the leader, as `host:port`; null if no leader is known. */
async function findLeader(client: Client, timeoutMs: number): Promise<string | null> {
  const members = await unlessForbidden(client.command(['CLUSTER', 'NODES']));
  if (members === null)
    return await askForLeader(client, client.addresses.map(formatAddress), timeoutMs);
  const leader = listedMembers(members).find(({ isLeader }) => isLeader);
  if (leader === undefined) return null;
  // As a discovered node, it has to show the id of this cluster.
  if (leader.announced === null) return client.nodes.discover(leader.address)?.name ?? null;
  const answers = [leader.address, leader.announced].map(formatAddress).map(async (address) => {
    if (textOf(await client.commandTo(address, ['CLUSTER', 'MYID'])) === leader.id) return address;
    throw new Error(`another node answers at ${address}`);
  });
  return await Promise.any(answers).catch(() => null);
}

/** Measures the median latency of several PINGs, each with a reply about as long as that of EXPLAIN. The
 *  first PING isn't counted, because it opens the connection. */
async function pingTime(client: Client, leader: string): Promise<number> {
  const ping = ['PING', 'x'.repeat(EXPLANATION_BYTES)];
  await client.commandTo(leader, ping);
  const times: number[] = [];
  const startedMs = performance.now();
  while (times.length < PINGS && performance.now() - startedMs < PINGS_MS) {
    const sentMs = performance.now();
    await client.commandTo(leader, ping);
    times.push(Math.round((performance.now() - sentMs) * 1000));
  }
  return times.sort((a, b) => a - b)[times.length >> 1]!;
}

async function timed(
  send: () => Promise<RespValue>,
  pingUs: number | null,
): Promise<MeasuredExplanation> {
  const sentMs = performance.now();
  const reply = await send();
  const clientUs = Math.round((performance.now() - sentMs) * 1000);
  return { ...JSON.parse(textOf(reply)), clientUs, pingUs };
}

const textOf = (reply: RespValue): string => (reply.kind === 'bulk' ? byteString(reply.bytes) : '');
