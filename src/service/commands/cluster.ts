import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { bulk, integer, type Reply } from '../../base/replies/reply.ts';
import { keySlot, SLOTS } from '../../kv/hash-slot.ts';
import { invalidSlot, notAnInteger } from '../../protocol/errors.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Client, ConnectionHandler } from '../caller/client.ts';
import * as view from '../members/cluster-details.ts';
import { AwaitedReply, inSlices } from '../requests/awaited-reply.ts';
import { catchingUp, nobodyToName } from '../requests/refusals.ts';

// The subcommands of CLUSTER. They present the cluster to Redis Cluster clients as one shard with all
// slots.

export const info: ConnectionHandler = (_connection, services) => view.clusterInfo(services.view);
export const nodes: ConnectionHandler<'router'> = whoLeads(view.clusterNodes);
export const shards: ConnectionHandler<'router'> = whoLeads(view.clusterShards);
export const slots: ConnectionHandler<'router'> = whoLeads(view.clusterSlots);

/**
 * A handler that describes the cluster. Redis clients replace their list of nodes with the reply,
 * so a node that knows of no leader answers with an error, and they ask the next node.
 *
 * Clients of DKVS never forget a node. They get the members at once, because they look for members
 * that have moved even while there is no leader.
 */
function whoLeads(
  describe: (view: NodeView, client: Client) => Reply,
): ConnectionHandler<'router'> {
  return (client, services) => {
    const { router, view } = services;
    if (view.leader !== null || client.capabilities.redirect) return describe(view, client);
    // The command waits for a leader as long as other commands do.
    const untilMs = services.now() + router.timing.electionWaitMs;
    return new AwaitedReply(
      () => Math.min(untilMs, view.hopefulUntilMs),
      (_nowMs, isLate) => {
        if (view.leader !== null) return describe(view, client);
        return isLate ? nobodyToName(view) : null;
      },
    );
  };
}

export const myId: ConnectionHandler = (_connection, services) =>
  bulk(view.nodeName(services.view, services.view.self));

export const slotOfKey: ConnectionHandler = (_connection, _services, args) =>
  integer(keySlot(args[2]!));

/** How many keys CLUSTER COUNTKEYSINSLOT examines in one turn. Hashing one takes less than a
 *  microsecond. */
const KEYS_PER_TURN = 4096;

/**
 * CLUSTER COUNTKEYSINSLOT. Slots are computed from keys and not stored, so every key has to be looked at,
 * which takes several turns. A key that exists from the beginning to the end is counted once; one that is
 * added or removed in the meantime may be counted or not.
 */
export const countKeysInSlot: ConnectionHandler = ({ settings }, services, args) => {
  const slot = parseInt64(byteString(args[2]!));
  if (slot === null) return notAnInteger;
  if (slot < 0 || slot >= SLOTS) return invalidSlot;
  let before = Number.POSITIVE_INFINITY;
  let count = 0;
  return inSlices(() => {
    if (services.machine.hasDroppedKeys) return catchingUp(services.view);
    let looked = 0;
    for (const { key, serial } of services.machine.keysBefore(before, settings.database)) {
      if (keySlot(bytesOf(key)) === slot) count++;
      if (++looked === KEYS_PER_TURN) {
        before = serial;
        return null;
      }
    }
    return integer(count);
  });
};
