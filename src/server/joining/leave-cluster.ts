import { setTimeout as pause } from 'node:timers/promises';
import { formatAddress } from '../../client/address.ts';
import { ReplyError } from '../../client/errors.ts';
import { reasonIn } from '../../protocol/errors.ts';
import type { StartedServer } from '../start-server.ts';
import { AdministratorClient } from './administrator-client.ts';
import { isPassing } from './join-cluster.ts';
import { listMembers } from './member-list.ts';

const ATTEMPT_MS = 5000;
const PAUSE_MS = 100;

/**
 * Removes this node from its cluster, and waits until that is committed. Until then, the others may need
 * its vote.
 * @throws Error if the cluster refuses, or the time is over
 */
export async function leaveCluster(
  server: Pick<StartedServer, 'members' | 'transport'>,
  name: string,
  timeoutMs: number,
): Promise<void> {
  const nodes = server.members().map(formatAddress);
  const deadlineMs = Math.min(ATTEMPT_MS, timeoutMs);
  const client = new AdministratorClient(server.transport, { nodes, deadlineMs });
  const untilMs = performance.now() + timeoutMs;
  let reason = 'the members are still changing';
  try {
    do {
      try {
        if (await removalStep(client, name)) return;
      } catch (error) {
        reason = reasonIn((error as Error).message);
        if (!isPassing(error)) throw new Error(`${name} can't leave the cluster: ${reason}`);
      }
      await pause(PAUSE_MS);
    } while (performance.now() < untilMs);
  } finally {
    client.close();
  }
  throw new Error(`${name} has not left the cluster in ${timeoutMs} ms, but still may: ${reason}`);
}

/**
 * Makes one attempt to remove this node from the cluster.
 * @returns whether the removal is committed
 */
async function removalStep(client: AdministratorClient, name: string): Promise<boolean> {
  const isListed = async () => (await listMembers(client)).some((member) => member.name === name);
  // MEMBER CHECK shows whether a membership change is still in progress, because the leader checks a
  // change only when none is.
  const refusal = await client.command(['MEMBER', 'CHECK', 'REMOVE', name]).then(
    () => null,
    (error: unknown) => error,
  );
  if (refusal === null) await client.command(['MEMBER', 'REMOVE', name]);
  else if (!(refusal instanceof ReplyError) || isPassing(refusal) || (await isListed()))
    throw refusal;
  return refusal !== null;
}
