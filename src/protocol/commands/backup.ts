import { READ } from '../../kv/access/user.ts';
import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

const backup = {
  flags: ['admin'],
  group: 'server',
  remark: 'Used by `dkvs backup`.',
  inOrder: true,
} as const;

/** The commands with which `dkvs backup` reads snapshots and the log (docs/internals/snapshots.md). */
export const backupCommands = defineConnectionCommands([
  {
    ...backup,
    name: 'backup|begin',
    access: { allKeys: READ },
    complexity: 'O(N) where N is the number of keys, other clients going on meanwhile',
    argumentsMax: 4,
    flags: ['admin', 'blocking'],
    summary: 'Waits for a snapshot that covers a log index, and keeps it for reading.',
    syntax: 'BACKUP BEGIN [AFTER index]',
  },
  {
    ...backup,
    name: 'backup|end',
    summary: 'Releases the snapshot that this connection reads.',
    syntax: 'BACKUP END snapshot-id',
  },
  {
    ...backup,
    name: 'backup|entries',
    access: { allKeys: READ },
    complexity: 'O(N) where N is the length of the reply',
    argumentsMax: 5,
    flags: ['admin', 'blocking'],
    summary: 'Returns the next committed entries of the log.',
    syntax: 'BACKUP ENTRIES last-index [AFTER index]',
  },
  {
    ...backup,
    ...helpAbout('backup'),
    inOrder: false,
  },
  {
    ...backup,
    name: 'backup|log',
    summary: 'Returns which committed entries and snapshots this node has.',
    syntax: 'BACKUP LOG',
  },
  {
    ...backup,
    name: 'backup|open',
    access: { allKeys: READ },
    summary: 'Keeps an existing snapshot for reading.',
    syntax: 'BACKUP OPEN index',
  },
  {
    ...backup,
    name: 'backup|point',
    summary: "Returns the log index of this connection's last command.",
    syntax: 'BACKUP POINT',
  },
  {
    ...backup,
    name: 'backup|read',
    access: { allKeys: READ },
    complexity: 'O(N) where N is the length of the reply',
    flags: ['admin', 'blocking'],
    summary: 'Returns the next verified parts of the snapshot, starting at an offset.',
    syntax: 'BACKUP READ snapshot-id offset',
  },
]);
