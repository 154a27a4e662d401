import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

const acl = { flags: ['noscript'], group: 'server' } as const;

/** Subcommands of ACL that need no log. The others are in kv/commands/cluster/access.ts. */
export const aclCommands = defineConnectionCommands([
  {
    ...acl,
    name: 'acl|cat',
    complexity: 'O(1) since the categories and commands are a fixed set.',
    summary: 'Lists the categories of commands, or the commands of one.',
    syntax: 'ACL CAT [category]',
  },
  {
    ...acl,
    name: 'acl|dryrun',
    inOrder: true,
    examples: ['acl dryrun app get app:greeting'],
    flags: ['admin', 'noscript'],
    summary: 'Tells whether a user may run a command, without running it.',
    syntax: 'ACL DRYRUN username command [arg ...]',
  },
  {
    ...acl,
    name: 'acl|genpass',
    summary: 'Returns a random password.',
    syntax: 'ACL GENPASS [bits]',
  },
  { ...acl, ...helpAbout('acl') },
  {
    ...acl,
    name: 'acl|log',
    inOrder: true,
    examples: ['acl log 5'],
    flags: ['admin', 'noscript'],
    summary: 'Returns the logins and commands that this node has denied, the newest first.',
    syntax: 'ACL LOG [count | RESET]',
    remark:
      'A node keeps 128 entries. A key or channel is `(hidden)` unless the user may read it. The name of a ' +
      "user that doesn't exist is `(unknown)`, because it may be a password.",
  },
  {
    ...acl,
    name: 'acl|save',
    flags: ['admin', 'noscript'],
    summary: 'Accepted for scripts. Users are always stored.',
    syntax: 'ACL SAVE',
    remark: 'Has no effect: users are stored as they change.',
  },
  {
    ...acl,
    name: 'acl|whoami',
    summary: 'Returns the name of the user of this connection.',
    syntax: 'ACL WHOAMI',
  },
]);
