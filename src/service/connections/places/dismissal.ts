import type { ListedClient, Services } from '../../caller/client.ts';
import { isGatewayCommandLink } from '../../gateway/gateway-link.ts';
import { wantsAnnouncements } from '../../sentinel/announcements.ts';
import { whyCantServe } from '../../unserved/causes.ts';
import { isBehindBalancer } from '../../unserved/table.ts';

type Node = Services<'isolation' | 'router' | 'sentinel'>;

/**
 * Whether a client that takes the cluster for one Redis has to connect again, to reach another node or to
 * learn this node's role. StackExchange.Redis keeps connections to replicas, and reads a role only when
 * it connects.
 * @param hasJob whether the client's latest blocking pop has taken an element. Workers such as RQ lose
 *   their job with their connection, so a change of roles lets them stay until they wait again.
 */
export function isDismissed(client: ListedClient, node: Node, hasJob: boolean): boolean {
  // A gateway knows best where its subscriber can continue.
  if (isGatewayCommandLink(client) && client.cursor !== null) return false;
  const needsAnotherNode =
    (!client.subscribed.isEmpty || isStranded(client, node)) &&
    whyCantServe(node, 'connections') !== null;
  if (!client.profile.remembersRole) return needsAnotherNode;
  const mayStay = hasJob && client.subscribed.isEmpty;
  return (
    (needsAnotherNode || (!mayStay && node.sentinel!.hasOldRole(client))) &&
    !mayUseAsSentinel(client)
  );
}

/** Whether a load balancer would give the client a better node. After READS STALE, this one still
 *  serves it, and a new connection would lose that level. */
const isStranded = (client: ListedClient, { isolation }: Node): boolean =>
  client.id <= isolation.lastStrandedId &&
  isBehindBalancer(client) &&
  !client.isInternal &&
  client.settings.reads !== 'stale';

/** Before its first command, a connection may turn out to be anything. */
function mayUseAsSentinel({ activity, profile, subscribed }: ListedClient): boolean {
  const { lastCommand } = activity;
  if (profile.isOnlySentinel || lastCommand === null || lastCommand.name === 'gateway') return true;
  return lastCommand.name.startsWith('sentinel|') || wantsAnnouncements(subscribed);
}
