import type { FeatureLevel } from '../../../base/log/feature-level.ts';
import { newestOperation } from '../../../kv/commands/command.ts';
import { isWord } from '../../../kv/commands/keywords.ts';
import type { CommandSpec } from '../../../protocol/commands/command-table.ts';
import type { Services } from '../../caller/client.ts';
import { mayLackDatabases } from '../../caller/select.ts';
import { isGatewayCommandLink } from '../../gateway/gateway-link.ts';
import type { Args, MustWait, WaitingClient, WaitingNode } from './next-command.ts';

/*
 * A healthy node sometimes can't take a command yet. The command is then *delayed* in its connection. After
 * as long as a request would wait for a leader, it goes on, and is refused if the reason still holds.
 */

/** The commands of a connection that make a request, besides the replicated ones. */
const REQUESTING: ReadonlySet<string> = new Set([
  'as',
  'exec',
  'explain',
  'indb',
  'once',
  'reads',
  'watch',
]);

export const makesRequest = ({ name, where }: CommandSpec): boolean =>
  where !== 'connection' || REQUESTING.has(name);

/**
 * Checks whether a command must be delayed before it is routed.
 * @returns null if it needn't be
 */
export function delayOf(
  client: WaitingClient,
  node: WaitingNode,
  spec: CommandSpec,
  args: Args,
): MustWait | null {
  const arrivedMs = client.activity.activeMs;
  if (mayBeLate(client, spec)) return () => client.socket.mayBeReset;
  if (spec.name === 'select') return delayOfSelect(node, args[1]!, arrivedMs);
  if (!makesRequest(spec)) return null;
  const { ledger } = node.clients;
  const isQueued = client.transaction.isQueueing && spec.where !== 'connection';
  if (isQueued && ledger.delaysTransaction(client)) return () => ledger.delaysTransaction(client);
  return delayOfRequest(node, spec, args, arrivedMs) ?? delayInSession(client, node, spec, args);
}

/** Whether the command has no session to protect it, as with INDB, and its gateway may have given up on
 *  it (rule 4 in trunk.ts). */
function mayBeLate(client: WaitingClient, { name, where }: CommandSpec): boolean {
  const isProtected = where !== 'connection' || name === 'once' || name === 'gateway';
  return !isProtected && isGatewayCommandLink(client) && client.socket.mayBeReset;
}

/** A gateway's command with a long reply waits for room in the sessions. */
function delayInSession(
  client: WaitingClient,
  { clients }: WaitingNode,
  { name }: CommandSpec,
  args: Args,
): MustWait | null {
  if (name !== 'once' || !isGatewayCommandLink(client) || args.length < 4) return null;
  return isWord(args[1]!, 'wait') ? null : clients.sessionQueue.delayOf(client, args);
}

/** A request waits for its feature level, which a new cluster gets a moment after its first leader, and
 *  while pending requests have used up the node's budget. */
function delayOfRequest(
  services: Services<'router'>,
  spec: CommandSpec,
  args: Args,
  arrivedMs: number,
): MustWait | null {
  const { router, view } = services;
  const untilMs = arrivedMs + router.timing.electionWaitMs;
  const level = isLevelNear(services, services.now()) ? levelOf(services, spec, args) : 0;
  if (level <= view.clusterLevel && !router.isFull) return null;
  const mustWait = (nowMs: number) => {
    if (level > view.clusterLevel) return nowMs < untilMs && isLevelNear(services, nowMs);
    const progressAtMs = Math.max(arrivedMs, router.resultAtMs, view.progressAtMs);
    const fullUntilMs = Math.min(progressAtMs + router.timing.electionWaitMs, view.hopefulUntilMs);
    return router.isFull && nowMs < fullUntilMs;
  };
  return mustWait(services.now()) ? mustWait : null;
}

/** SELECT waits until this node knows how many databases the cluster has. */
function delayOfSelect(
  services: Services<'router'>,
  index: Uint8Array,
  arrivedMs: number,
): MustWait | null {
  if (isWord(index, '0')) return null;
  const mustWait = (nowMs: number) =>
    nowMs < arrivedMs + services.router.timing.electionWaitMs && mayLackDatabases(services);
  return mustWait(services.now()) ? mustWait : null;
}

/** The feature level that a replicated command needs; 0 for any other command, or an invalid one. */
function levelOf({ limits }: Services, spec: CommandSpec, args: Args): FeatureLevel {
  if (spec.where === 'connection') return 0;
  const command = spec.parse(args, limits);
  return command.kind === 'error' ? 0 : newestOperation(command).featureLevel;
}

/** Whether the cluster lacks this build's level, but can be expected to get it without an operator. Right
 *  after an election, members may still be connecting. */
function isLevelNear({ router, view }: Services<'router'>, nowMs: number): boolean {
  if (view.clusterLevel >= view.featureLevel) return false;
  const isForming =
    view.elections.leaders === 0 || nowMs < view.leaderFoundAtMs + router.timing.electionWaitMs;
  const blockers = view.levelBlockers(view.featureLevel);
  return blockers.every(({ featureLevel }) => featureLevel === null && isForming);
}
