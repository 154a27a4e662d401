import { defineConnectionCommands } from './connection-definition.ts';

/** EXPLAIN runs another command and times it. The node unwraps it
 *  (service/commands/diagnosis/explain.ts), and the inner command goes through the log. */
export const explainCommands = defineConnectionCommands([
  {
    name: 'explain',
    flags: ['admin'],
    group: 'server',
    isRead: false,
    complexity: 'O(1) and that of the command',
    summary: 'Runs a command, and says where it spent its time.',
    syntax: 'EXPLAIN <RECENT [COUNT count] | command [arg ...]>',
    remark:
      'The command has its normal effect, and needs no more permissions than without EXPLAIN. ' +
      'Returns a JSON object with the `reply` as a short text or null, the total time in `totalUs`, and ' +
      '`steps`, each with `name`, `node`, `fromUs` and `toUs`. `RECENT` returns an array of ' +
      'such objects, for the slowest commands of the last ten minutes that this node has timed. ' +
      '[`dkvs explain`](command-line.md#dkvs-explain) draws them.',
  },
]);
