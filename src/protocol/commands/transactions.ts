import { METADATA } from '../../kv/access/user.ts';
import { ALL_KEYS } from '../../kv/commands/command-info.ts';
import { defineConnectionCommands } from './connection-definition.ts';

const transactions = {
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  group: 'transactions',
  isRead: false,
} as const;

/** The commands that build a transaction. EXEC sends it to the log as one TRANSACTION command. */
export const transactionCommands = defineConnectionCommands([
  {
    ...transactions,
    name: 'multi',
    summary: 'Starts a transaction: the commands up to EXEC are queued.',
    syntax: 'MULTI',
  },
  {
    ...transactions,
    name: 'exec',
    flags: ['noscript', 'loading', 'stale'],
    summary:
      'Runs all queued commands at once. Returns their replies, or null after a WATCH failed.',
    syntax: 'EXEC',
    complexity: 'O(N) where N is the number of queued commands, and what they take.',
    remark:
      'Above `maxmemory`, EXEC returns the OOM error, and only if the commands together add data. ' +
      'Redis refuses to queue them.',
  },
  {
    ...transactions,
    name: 'discard',
    summary: 'Drops the queued commands and ends the transaction.',
    syntax: 'DISCARD',
    complexity: 'O(N) where N is the number of queued commands.',
  },
  {
    ...transactions,
    name: 'watch',
    access: METADATA,
    keys: ALL_KEYS,
    summary: 'Makes the next EXEC return null if one of these keys changes before it.',
    syntax: 'WATCH key [key ...]',
    remark:
      'After a refused WATCH, EXEC returns EXECABORT. If the refusal was due to an outage, you ' +
      'can repeat the WATCH; keys that you then omit count as changed. A missing key counts as ' +
      'changed when any key in its hash slot is deleted. An APPEND of an empty value is not a ' +
      'change.',
    complexity: 'O(1) for every key.',
  },
  {
    ...transactions,
    name: 'unwatch',
    summary: 'Forgets all watched keys.',
    syntax: 'UNWATCH',
  },
]);
