import { FEATURE_LEVEL, type FeatureLevel } from '../../base/log/feature-level.ts';
import type { CommandInfo } from '../commands/command-info.ts';
import { rulesAt } from '../earlier/levels.ts';

/** All categories of Redis, in its order. */
export const CATEGORIES: readonly string[] = (
  'keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin ' +
  'fast slow blocking dangerous connection transaction scripting'
).split(' ');

/** Commands that are in Redis's ACL category `keyspace`, although their command group doesn't imply
 *  it. */
const KEYSPACE = new Set(['dbsize', 'flushall', 'flushdb']);
const DANGEROUS = new Set(['keys', 'flushall', 'flushdb']);

/** Commands that, with their subcommands, are in the ACL category `connection`, although their command
 *  group doesn't imply it. */
const ALSO_CONNECTION = new Set(['asking', 'command', 'readonly', 'readwrite', 'wait']);
const ALSO_DANGEROUS = new Set(['info']);

/** The categories of the commands for one type of value, by their group. */
const TYPES: ReadonlyMap<string, string> = new Map(
  'string bitmap hyperloglog hash set sorted-set geo list stream'
    .split(' ')
    .map((group) => [group, group.replace('-', '')]),
);

/** The facts about a command that decide who may run it. */
export type PermissionsInfo = Pick<CommandInfo, 'name' | 'group' | 'flags'>;

/**
 * Redis's ACL categories of a command, without the "@". Permissions depend on them, so they change only
 * with the feature level.
 * @param level the cluster's feature level
 */
export function aclCategories(
  { name, group, flags }: PermissionsInfo,
  level: FeatureLevel = FEATURE_LEVEL,
): readonly string[] {
  const hasAll = rulesAt(level).completeAclCategories;
  const isAlso = (members: ReadonlySet<string>) => hasAll && members.has(name.split('|')[0]!);
  const categories: string[] = [];
  if (group === 'generic' || KEYSPACE.has(name)) categories.push('keyspace');
  if (flags.includes('readonly')) categories.push('read');
  if (flags.includes('write')) categories.push('write');
  const typed = TYPES.get(group);
  if (typed !== undefined) categories.push(typed);
  if (flags.includes('admin')) categories.push('admin');
  categories.push(flags.includes('fast') ? 'fast' : 'slow');
  if (flags.includes('blocking')) categories.push('blocking');
  if (flags.includes('admin') || DANGEROUS.has(name) || isAlso(ALSO_DANGEROUS)) {
    categories.push('dangerous');
  }
  if (group === 'connection' || isAlso(ALSO_CONNECTION)) categories.push('connection');
  if (group === 'transactions' && !flags.includes('readonly')) categories.push('transaction');
  if (group === 'scripting') categories.push('scripting');
  if (group === 'pubsub') categories.push('pubsub');
  return categories;
}
