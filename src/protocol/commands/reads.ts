import { defineConnectionCommands } from './connection-definition.ts';

/** READS chooses the consistency level of reads (protocol/read-level.ts). */
export const readCommands = defineConnectionCommands([
  {
    name: 'reads',
    flags: ['fast'],
    group: 'connection',
    summary: 'Says how the reads of this connection, or one read, are answered.',
    syntax: 'READS [<LOG | INDEX | STALE> [command [arg ...]]]',
    complexity: 'O(1) and that of the command',
    remark:
      'Returns `OK` for a [read level](../building/read-consistency.md) alone, which it sets for ' +
      "the connection. With a read-only command, it returns that command's reply. `STALE` returns " +
      "an array of the reply and the data's age: how many ms out of date it may be, or null if " +
      "unknown. Without arguments, it returns the connection's read level and that age.",
  },
]);
