import { INDEX_ZERO } from '../../base/log/ids.ts';
import { copyAll } from '../../base/long-loops.ts';
import { NULL_ARRAY, type Reply } from '../../base/replies/reply.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { outcome } from '../../kv/commands/once.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import type { OuterCommand, RequestingClient, RequestParts, Services } from '../caller/client.ts';
import { newRequest } from '../requests/new-request.ts';
import { isCancellation } from '../requests/request.ts';
import { demandOf } from './demand.ts';
import { hasRoomToWait } from './room.ts';

const isNothing = ({ kind }: Reply): boolean => kind === 'null' || kind === 'null-array';

/**
 * Submits a gateway's attempt of a blocking pop, or turns it away (tickets.ts).
 * @param outer the ONCE around the command
 * @returns an error about the command; null if it was submitted
 */
export function attemptInSession(
  client: RequestingClient,
  services: Services<RequestParts | 'waiting'>,
  spec: ReplicatedCommand,
  args: readonly Uint8Array[],
  outer: OuterCommand,
): Reply | null {
  const { tickets } = services.waiting;
  // Without room, the attempt gets no ticket. If it finds nothing, its wait is refused.
  const kept = hasRoomToWait(client, args.length) ? copyAll(args) : null;
  const parsed = kept && spec.parse(kept, services.limits);
  if (kept === null || parsed === null || parsed.kind === 'error') {
    client.dispatcher.replicate(spec, args, false, outer);
    return null;
  }
  const ticket = tickets.take(client, demandOf(spec, kept, parsed, client.settings.database));
  ticket.arrive(null);
  const { isTurnedAway } = ticket;
  ticket.isDue = false;
  const question = { ...outer, args: outer.args.slice(0, -args.length) };
  const request = isTurnedAway
    ? newRequest(client, services, outcome, [], false, question)
    : newRequest(client, services, spec, args, false, outer);
  if ('kind' in request) {
    tickets.answered(client, ticket, false);
    return request;
  }
  request.addConversion((given) => {
    const isUntried = isTurnedAway && isCancellation(given);
    const reply = isUntried ? NULL_ARRAY : given;
    // If this node has applied the outcome request, its keys are as current as an attempt would see them.
    if (isUntried) ticket.hasFoundNothing ||= request.index !== INDEX_ZERO && ticket.areKeysEmpty;
    else ticket.hasFoundNothing ||= isNothing(reply);
    tickets.answered(client, ticket, isNothing(reply) || clusterErrorCode(reply) === 'ONCEFULL');
    return reply;
  });
  client.dispatcher.submit(request, spec, args);
  return null;
}
