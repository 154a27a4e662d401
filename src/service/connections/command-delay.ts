import type { FeatureLevel } from '../../base/log/feature-level.ts';
import { newestOperation } from '../../kv/commands/command.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import type { Services } from '../caller/client.ts';
import { mayLackDatabases } from '../caller/select.ts';

/*
 * A healthy node sometimes can't take a command yet: a new cluster gets its newest feature level a moment after
 * its first leader, and pending requests may have used up the node's budget. The command then waits in
 * its connection. It is only refused if that lasts as long as a request would wait for a leader.
 */

type MustWait = (nowMs: number) => boolean;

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
 * Checks whether a command has to wait before it is routed.
 * @param arrivedMs when the command reached this node
 * @returns null if it needn't; otherwise a function that tells whether it still has to at a later time
 */
export function delayOf(
  services: Services<'router'>,
  spec: CommandSpec,
  args: readonly Uint8Array[],
  arrivedMs: number,
): MustWait | null {
  if (spec.name === 'select') return delayOfSelect(services, args[1]!, arrivedMs);
  if (!makesRequest(spec)) return null;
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
function levelOf(
  { limits }: Services,
  spec: CommandSpec,
  args: readonly Uint8Array[],
): FeatureLevel {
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
