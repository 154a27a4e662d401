import {
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
  LEVEL_WITH,
} from '../../base/log/feature-level.ts';
import { newestOperation } from '../../kv/commands/command.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { SUBSCRIBING } from '../../protocol/deliveries.ts';
import type { Services } from '../caller/client.ts';
import { mayLackDatabases } from '../caller/select.ts';
import { levelThatAllows, parseWithin } from '../requests/level-limits.ts';

/*
 * A healthy node sometimes can't take a command yet: a new cluster gets its feature level a moment after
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

/** The commands of a connection that need a feature level. */
const LEVELS: ReadonlyMap<string, FeatureLevel> = new Map([
  // Only before a subscription. Below this level, the subscriber gets no position, and can never move.
  ['gateway', LEVEL_WITH.readIndex],
  ['multi', LEVEL_WITH.transactions],
  ['watch', LEVEL_WITH.transactions],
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
  if (!makesRequest(spec) && !LEVELS.has(spec.name)) return null;
  const { router, view } = services;
  const isNew = view.clusterLevel === FIRST_FEATURE_LEVEL;
  if (!isNew && !router.isFull) return null;
  const level = isNew ? levelOf(services, spec, args) : FIRST_FEATURE_LEVEL;
  const { electionWaitMs } = router.timing;
  const mustWait = (nowMs: number) => {
    if (level > view.clusterLevel) {
      return nowMs < arrivedMs + electionWaitMs && isLevelNear(services, level, nowMs);
    }
    const untilMs = Math.max(arrivedMs, router.resultAtMs, view.progressAtMs) + electionWaitMs;
    return router.isFull && makesRequest(spec) && nowMs < Math.min(untilMs, view.hopefulUntilMs);
  };
  return mustWait(services.now()) ? mustWait : null;
}

/** SELECT waits until this node knows how many databases the cluster has. */
function delayOfSelect(
  services: Services<'router'>,
  index: Uint8Array,
  arrivedMs: number,
): MustWait | null {
  if (services.machine.databaseCount > 1 || isWord(index, '0')) return null;
  const { router, view } = services;
  const isForming = (nowMs: number) =>
    view.clusterLevel === FIRST_FEATURE_LEVEL && isLevelNear(services, LEVEL_WITH.databases, nowMs);
  const mustWait = (nowMs: number) =>
    nowMs < arrivedMs + router.timing.electionWaitMs &&
    (mayLackDatabases(services) || isForming(nowMs));
  return mustWait(services.now()) ? mustWait : null;
}

/** The feature level that a command needs, by its name, options and size. */
function levelOf(
  services: Services<'router'>,
  spec: CommandSpec,
  args: readonly Uint8Array[],
): FeatureLevel {
  if (spec.name === 'gateway' && !isSubscribing(args)) return FIRST_FEATURE_LEVEL;
  if (spec.where === 'connection') return LEVELS.get(spec.name) ?? FIRST_FEATURE_LEVEL;
  const command = parseWithin(services.limits, spec, args);
  if (command.kind !== 'error') return newestOperation(command).featureLevel;
  return levelThatAllows(services, spec, args) ?? FIRST_FEATURE_LEVEL;
}

const isSubscribing = ([, subcommand, word]: readonly Uint8Array[]): boolean =>
  word !== undefined && isWord(subcommand!, 'state') && isWord(word, SUBSCRIBING.toLowerCase());

/** Whether the cluster can be expected to get this level without an operator. Right after an election,
 *  members may still be connecting. */
function isLevelNear(
  { router, view }: Services<'router'>,
  level: FeatureLevel,
  nowMs: number,
): boolean {
  const isForming =
    view.elections.leaders === 0 || nowMs < view.leaderFoundAtMs + router.timing.electionWaitMs;
  return view.levelBlockers(level).every(({ featureLevel }) => featureLevel === null && isForming);
}
