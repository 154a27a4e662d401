import { byteString } from '../../../base/bytes/bytes.ts';
import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import {
  array,
  bulk,
  type ErrorReply,
  error,
  integer,
  limitError,
  map,
  NULL,
  OK,
} from '../../../base/replies/reply.ts';
import {
  holdsPassword,
  isWithoutEffect,
  keyRule,
  nameMistake,
  rulesOf,
} from '../../access/rules.ts';
import { USER_NAME_MAX } from '../../access/user.ts';
import { ruleError, SETTING_USERS, type Users } from '../../access/users.ts';
import type { CommandContext } from '../../command-context.ts';
import { rulesAt } from '../../earlier/levels.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { memoryFull } from '../errors.ts';

/** Commands that change users and their permissions (kv/access/). The error texts are those of Redis. */

/** While the nodes' memory is full, an operator can still add users, up to this many in all. */
const FULL_USERS_MAX = 256;

const administration = {
  ...SETTING_USERS,
  keys: NO_KEYS,
  featureLevel: LEVEL_WITH.users,
} as const;

const badName = error("ERR Usernames can't contain spaces or null characters");
const longName = limitError(
  'on names',
  `ERR the name of a user has at most ${USER_NAME_MAX} bytes`,
);
/** No client should see this error: the node that receives ACL SETUSER hashes the passwords first. */
const plainPassword = error('ERR the password was not hashed: nothing was applied');

function nameError(name: string): ErrorReply | null {
  if (name.length > USER_NAME_MAX) return longName;
  return /[\0-\x20\x7f]/.test(name) ? badName : null;
}

/** Returns the users to a command that goes through all of them, and counts that work. */
function allUsers({ cluster, work }: CommandContext): Users {
  const { users } = cluster.parts;
  work.measureArithmetic(users.passUnits);
  return users;
}

export const setUser = defineCommand({
  ...administration,
  syntax: 'ACL SETUSER username [rule [rule ...]]',
  summary: 'Creates a user or changes its passwords and permissions.',
  examples: ['acl setuser ann on ~app:* +@read'],
  exits: [],
  access: 'none',
  complexity: 'O(N). Where N is the number of rules provided.',
  remark:
    'Passwords are stored as slow salted hashes. There are no selectors. The last user who can change ' +
    'users keeps that right.',
  opcode: 130,
  encoding: fields({ name: 'bytes', rules: 'keys' }),
  parse(args, limits) {
    const [, , name, ...words] = args as [Uint8Array, Uint8Array, Uint8Array];
    const rules = words.filter((rule: Uint8Array) => !isWithoutEffect(byteString(rule)));
    const wrongName = nameError(byteString(name));
    if (wrongName !== null) return wrongName;
    for (const text of rules.map((rule: Uint8Array) => byteString(rule))) {
      if (holdsPassword(text)) return plainPassword;
      const mistake = nameMistake(text, rulesAt(limits.level));
      if (mistake !== null) return ruleError(text, mistake.why);
    }
    return { kind: 'acl|setuser', name, rules };
  },
  apply(state, { name, rules }) {
    const texts = rules.map((rule) => byteString(rule));
    const { accounts } = state.cluster.parts.users;
    const isTooMuch = accounts.size >= FULL_USERS_MAX && !accounts.has(byteString(name));
    if (isTooMuch && state.entry.limitsAllGrowth) return memoryFull;
    return allUsers(state).set(byteString(name), texts) ?? OK;
  },
});

export const deleteUsers = defineCommand({
  ...administration,
  name: 'acl|deluser',
  syntax: 'ACL DELUSER username [username ...]',
  summary: 'Deletes users, and disconnects their clients. Returns how many there were.',
  examples: ['acl deluser ann'],
  exits: [],
  access: 'none',
  complexity: 'O(1) amortized time considering the typical user.',
  opcode: 131,
  encoding: fields({ names: 'keys' }),
  parse: (args) => ({ kind: 'acl|deluser', names: args.slice(2) }),
  apply(state, { names }) {
    const deleted = allUsers(state).delete(names.map((name) => byteString(name)));
    return typeof deleted === 'number' ? integer(deleted) : deleted;
  },
});

export const getUser = defineCommand({
  ...administration,
  name: 'acl|getuser',
  syntax: 'ACL GETUSER username',
  summary: 'Returns the rules of a user.',
  examples: ['acl getuser ann'],
  exits: [],
  access: 'none',
  isRead: true,
  complexity:
    'O(N). Where N is the number of password, command and pattern rules that the user has.',
  opcode: 132,
  encoding: fields({ name: 'rest' }),
  parse: ([, , name]) => ({ kind: 'acl|getuser', name: name! }),
  apply(state, { name }) {
    const user = state.cluster.parts.users.find(byteString(name))?.permissions.user;
    if (user === undefined) return NULL;
    const { channels, commands, isOn, keys, needsNoPassword, passwords } = user;
    const flags = [isOn ? 'on' : 'off', ...(needsNoPassword ? ['nopass'] : [])];
    return map([
      [bulk('flags'), array(flags.map(bulk))],
      [bulk('passwords'), array(passwords.map(bulk))],
      [bulk('commands'), bulk(commands.join(' '))],
      [bulk('keys'), bulk(keys.map(keyRule).join(' '))],
      [bulk('channels'), bulk(channels.map((pattern) => `&${pattern}`).join(' '))],
      [bulk('selectors'), array([])],
    ]);
  },
});

export const list = defineCommand({
  ...administration,
  name: 'acl|list',
  syntax: 'ACL LIST',
  summary: 'Returns all users as the rules that create them.',
  examples: ['acl list'],
  exits: [],
  access: 'none',
  isRead: true,
  complexity: 'O(N). Where N is the number of configured users.',
  opcode: 133,
  encoding: fields({}),
  parse: () => ({ kind: 'acl|list' }),
  apply: (state) =>
    array(
      allUsers(state)
        .all()
        .map(({ name, permissions }) =>
          bulk(`user ${name} ${rulesOf(permissions.user).join(' ')}`),
        ),
    ),
});

export const users = defineCommand({
  ...administration,
  name: 'acl|users',
  syntax: 'ACL USERS',
  summary: 'Returns the names of all users.',
  examples: ['acl users'],
  exits: [],
  access: 'none',
  isRead: true,
  complexity: 'O(N). Where N is the number of configured users.',
  opcode: 134,
  encoding: fields({}),
  parse: () => ({ kind: 'acl|users' }),
  apply: (state) =>
    array(
      allUsers(state)
        .all()
        .map(({ name }) => bulk(name)),
    ),
});
