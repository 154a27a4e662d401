import { defineConnectionCommands } from './connection-definition.ts';

/** Any node answers CHANGES from the history in its own state (service/changes/). */
export const changesCommands = defineConnectionCommands([
  {
    name: 'changes',
    argumentsMax: 8,
    flags: ['readonly', 'blocking', 'noscript'],
    group: 'generic',
    inOrder: true,
    complexity: 'O(N) where N is the number of changes since the revision',
    summary:
      'Returns what has happened to the keys with a prefix since a revision, or waits for it.',
    syntax: 'CHANGES prefix FROM <revision | NOW> [COUNT count] [BLOCK ms]',
    remark: 'Not in Redis: see [Changes](../building/change-feed.md).',
  },
]);
