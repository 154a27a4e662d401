import { type Limits, LOWER_COUNTS, limitsAt } from '../../base/limits.ts';
import { type FeatureLevel, LEVEL_WITH } from '../../base/log/feature-level.ts';
import type { Command, ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { type ErrorReply, tooManyArguments } from '../../protocol/errors.ts';
import { guardWordsMax } from '../../protocol/resp/wrapper-words.ts';
import type { NodeView } from '../../replica/node-view.ts';

/** The feature levels that raise limits on commands, in ascending order. */
export const RAISING_LEVELS: readonly FeatureLevel[] = [
  LEVEL_WITH.largerCommands,
  LEVEL_WITH.higherCounts,
];

/** Parses a command within the limits of a feature level. That includes the number of arguments, because
 *  a connection's parser accepts as many as the newest level allows. */
export function parseWithin(
  limits: Limits,
  spec: ReplicatedCommand,
  args: readonly Uint8Array[],
  database = 0,
  isSelectRefused = false,
): Command | ErrorReply {
  const { argumentsMax } = LOWER_COUNTS;
  if (args.length > argumentsMax && limits.countsLevel !== undefined) {
    const wrapperWords = spec.name === 'transaction' ? 1 + guardWordsMax(limits) : 0;
    if (args.length > argumentsMax + wrapperWords)
      return tooManyArguments(args.length, argumentsMax);
  }
  return spec.parse(args, limits, database, isSelectRefused);
}

/** The next feature level whose limits allow a command that the cluster refuses; null if none does. */
export function levelThatAllows(
  { fullLimits, view }: { readonly fullLimits: Limits; readonly view: NodeView },
  spec: ReplicatedCommand,
  args: readonly Uint8Array[],
  database = 0,
  isSelectRefused = false,
): FeatureLevel | null {
  const allows = (level: FeatureLevel) =>
    parseWithin(limitsAt(fullLimits, level), spec, args, database, isSelectRefused).kind !==
    'error';
  return RAISING_LEVELS.find((level) => level > view.clusterLevel && allows(level)) ?? null;
}
