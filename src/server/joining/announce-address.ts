import { formatAddress } from '../../client/address.ts';
import { ReplyError } from '../../client/errors.ts';
import type { Transport } from '../../client/transport.ts';
import { nodeTransport } from '../../nodejs/network/client-transport.ts';
import type { Log } from '../../platform/log.ts';
import { reasonIn } from '../../protocol/errors.ts';
import type { MemberAddress } from '../settings/member-addresses.ts';
import { AdministratorClient } from './administrator-client.ts';

const ATTEMPT_MS = 5000;
const PAUSE_MS = 1000;

/**
 * Tells the cluster that this member has a new address. Retries until a leader has committed it:
 * the cluster may have no leader.
 * @param nodes members of the cluster, as `host:port`
 */
export async function announceAddress(
  self: MemberAddress,
  nodes: readonly string[],
  log: Log,
  transport: Transport = nodeTransport,
): Promise<void> {
  const address = `${formatAddress(self)}@${self.peerPort}`;
  const client = new AdministratorClient(transport, { nodes, deadlineMs: ATTEMPT_MS });
  let logged = '';
  try {
    for (;;) {
      const refusal = await client.command(['MEMBER', 'MOVE', self.name, address]).then(
        () => null,
        (error: Error) => error,
      );
      if (refusal === null) break;
      const isRefused = refusal instanceof ReplyError && refusal.replyCode !== 'TRYAGAIN';
      const reason = reasonIn(refusal.message);
      if (isRefused && reason !== logged) {
        logged = reason;
        const message = `The cluster can't be told that ${self.name} is at ${address} now: ${reason}`;
        log({ level: 'error', event: 'moved', message, fields: { address } });
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS).unref());
    }
    const message = `The cluster knows that ${self.name} is at ${address} now`;
    log({ level: 'info', event: 'moved', message, fields: { address } });
  } finally {
    client.close();
  }
}
