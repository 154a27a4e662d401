import { byteString } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO } from '../../base/log/ids.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { integer } from '../../base/replies/reply.ts';
import {
  negativeTimeout,
  notAnInteger,
  notATimeout,
  unblocked,
  waitOnReplica,
} from '../../protocol/errors.ts';
import type { ConnectionHandler, RequestingClient } from '../caller/client.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import { ELSEWHERE } from '../requests/request.ts';
import { WaitAtAnyNode } from './wait-at-any-node.ts';

/**
 * WAIT numreplicas timeout: returns how many *other* members are known to have all of this connection's
 * writes on disk. A write is acknowledged once a majority has it. So with three members, the reply is at
 * least 1 at once, and waiting for more means waiting for the slowest.
 */
export const wait: ConnectionHandler<'otherNodes' | 'router', RequestingClient> = (
  connection,
  services,
  args,
) => {
  const { isAlwaysMaster } = connection.profile;
  if (!isAlwaysMaster && services.view.role !== 'leader') return waitOnReplica;
  const wanted = parseInt64(byteString(args[1]!));
  if (wanted === null) return notAnInteger;
  const timeoutMs = parseInt64(byteString(args[2]!));
  if (timeoutMs === null) return notATimeout;
  if (timeoutMs < 0) return negativeTimeout;
  const nowMs = services.now();
  const untilMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : nowMs + Number(timeoutMs);
  const { gateway, requester } = connection;
  // The client of a gateway may have written on an earlier link.
  const lastIndex =
    gateway !== null && requester.lastIndex === INDEX_ZERO ? ELSEWHERE : requester.lastIndex;
  if (isAlwaysMaster) return new WaitAtAnyNode(services, lastIndex, Number(wanted), untilMs);
  // The index of a forwarded command is not known here. The command was committed, so this node's last
  // index covers it.
  const index = lastIndex < ELSEWHERE ? lastIndex : services.view.lastIndex;
  const waiting = new AwaitedReply(
    untilMs,
    (_nowMs, isLate) => {
      // Only the leader knows what the other members have.
      if (services.view.role !== 'leader') return unblocked;
      const holders = services.view.othersHolding(index);
      return holders >= wanted || isLate ? integer(holders) : null;
    },
    {
      isBlocking: true,
      isInVain: () =>
        services.view.role !== 'leader' || services.view.othersHolding(index) < wanted,
    },
  );
  return waiting.proceed(nowMs) ?? waiting;
};
