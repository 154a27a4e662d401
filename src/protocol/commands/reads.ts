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
      'Not in Redis. Without arguments, returns the level of this connection and how many ms old the state ' +
      'of this node may be. `READS STALE command` returns the reply and that age.',
  },
]);
