import { READ } from '../../kv/access/user.ts';
import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

const backup = {
  flags: ['admin'],
  group: 'server',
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
    remark:
      '`dkvs backup` sends this and the other BACKUP commands. Returns a map with the ' +
      "snapshot's `index`, `term`, `id` and `bytes`.",
  },
  {
    ...backup,
    name: 'backup|end',
    summary: 'Releases the snapshot that this connection reads.',
    syntax: 'BACKUP END snapshot-id',
    remark: 'Returns `OK`.',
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
    remark:
      'Continues after the previous call, or after the index in `AFTER`. Returns the records of ' +
      'the log as one string, which is empty after `last-index`.',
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
    remark:
      'Returns a JSON object: the log has the entries after `base` up to `last`, and ' +
      '`snapshots` lists the indexes for BACKUP OPEN.',
  },
  {
    ...backup,
    name: 'backup|open',
    access: { allKeys: READ },
    summary: 'Keeps an existing snapshot for reading.',
    syntax: 'BACKUP OPEN index',
    remark: 'Returns the same map as [BACKUP BEGIN](#backup-begin).',
  },
  {
    ...backup,
    name: 'backup|point',
    summary: "Returns the log index of this connection's last command.",
    syntax: 'BACKUP POINT',
    remark:
      "`index` and `stale` reads have no entry, and don't count. A snapshot that covers this " +
      'index has every write that was acknowledged before that command. Returns 0 if there was no ' +
      'such command.',
  },
  {
    ...backup,
    name: 'backup|read',
    access: { allKeys: READ },
    complexity: 'O(N) where N is the length of the reply',
    flags: ['admin', 'blocking'],
    summary: 'Returns the next verified parts of the snapshot, starting at an offset.',
    syntax: 'BACKUP READ snapshot-id offset',
    remark:
      'Returns bytes of the snapshot file as one string. Add its length to `offset` for the ' +
      'next call.',
  },
]);
