import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { CommandSpec } from './command-table.ts';
import type { ConnectionCommandName } from './connection.ts';

type FirstWord<Name> = Name extends `${infer Word}|${string}` ? Word : Name;

/**
 * The minor version that introduced each command without a feature level. A subcommand has that of its
 * command, unless it has a row of its own.
 */
const MINOR: Readonly<Record<FirstWord<ConnectionCommandName>, number> & Record<string, number>> = {
  ...since(1, ['asking', 'auth', 'backup', 'client', 'cluster', 'command', 'config', 'echo']),
  ...since(1, ['hello', 'info', 'lolwut', 'ping', 'quit', 'readonly', 'readwrite', 'reset']),
  ...since(1, ['role', 'select', 'status', 'time', 'wait']),
  // These are older than their feature level: version 0.1 logged them as TTL.
  ...since(1, ['pttl', 'expiretime', 'pexpiretime']),
  ...since(6, ['multi', 'exec', 'discard', 'watch', 'unwatch', 'once', 'reads', 'changes']),
  ...since(6, ['subscribe', 'psubscribe', 'ssubscribe', 'pubsub', 'script', 'explain']),
  ...since(6, ['unsubscribe', 'punsubscribe', 'sunsubscribe', 'client|reply', 'client|tracking']),
  ...since(6, ['acl', 'as', 'forward', 'member', 'transfer']),
  ...since(7, ['function', 'memory', 'object', 'xgroup', 'xinfo']),
  ...since(7, ['client|unblock', 'config|resetstat']),
  ...since(8, ['module', 'sentinel', 'slowlog']),
  ...since(9, ['backup|entries', 'backup|log', 'backup|open', 'indb']),
  ...since(14, ['gateway']),
  ...since(16, ['hotkeys', 'top']),
  ...since(17, ['acl|log', 'latency', 'prefixes']),
};

function since<const Name extends string>(minor: number, names: readonly Name[]) {
  return Object.fromEntries(names.map((name) => [name, minor])) as Record<Name, number>;
}

/** The first released version that has any of these commands, such as `0.7.0`. */
export const firstVersion = (specs: readonly CommandSpec[]): string =>
  `0.${Math.min(...specs.map(minorOf))}.0`;

function minorOf(spec: CommandSpec): number {
  if (spec.where === 'connection') return MINOR[spec.name] ?? MINOR[spec.name.split('|')[0]!]!;
  return MINOR[spec.name] ?? minorWithLevel(spec.featureLevel);
}

/** The minor version that introduced a level. 0.6 brought the levels 2 to 6, and 0.13 none. */
export function minorWithLevel(level: FeatureLevel): number {
  if (level === 1) return 1;
  return level <= 12 ? Math.max(level, 6) : level + 1;
}
