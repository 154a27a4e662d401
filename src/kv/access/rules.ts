import { DATABASES } from '../../base/limits.ts';
import type { Rules } from '../rules.ts';
import { CATEGORIES } from './categories.ts';
import { redisNames } from './redis-names.ts';
import { type KeyAccess, NEW_USER, READ, READ_WRITE, type User, WRITE } from './user.ts';

/*
 * Parses and applies the rules of ACL SETUSER, with Redis's error texts. All nodes must get the same
 * result, so applying a rule doesn't depend on which commands this build has. Only the node that receives
 * a rule checks the names in it (`nameMistake`).
 */

/** Why a rule is invalid, such as "Syntax error". */
export interface WrongRule {
  readonly why: string;
}

const wrong = (why: string): WrongRule => ({ why });
const SYNTAX = wrong('Syntax error');
const UNKNOWN_NAME = wrong('Unknown command or category name in ACL');
const NO_SELECTORS = wrong('DKVS has no selectors; create a user for each set of permissions');
const ONLY_ALLOWING = wrong(
  `Databases can only be allowed: write -select, and then any of +select|0 to +select|${DATABASES - 1}`,
);
const NO_SUCH_PASSWORD = wrong(
  'The password you are trying to remove from the user does not exist',
);
const afterAll = (word: string, what: string): WrongRule =>
  wrong(
    `Adding a pattern after the * pattern (or the 'all${word}' flag) is not valid and does not have ` +
      `any effect. Try 'reset${word}' to start with an empty list of ${what}`,
  );
const AFTER_ALL_KEYS = afterAll('keys', 'patterns');
const AFTER_ALL_CHANNELS = afterAll('channels', 'channels');

/** A stored password hash: the name of the method, its salt and its result, separated by "$". Redis's
 *  hashes have no "$". */
const SLOW_HASH = /^[a-z0-9]{1,16}(\$[0-9a-z]{1,128}){1,6}$/;
const HAS_SPACE = /[\0-\x20\x7f]/;

/** Whether the text is a hash that may be stored. */
export const isSlowHash = (text: string): boolean => SLOW_HASH.test(text);

/** Whether a rule has a password, or a fast hash of one. Such a rule never gets into the log. */
export const holdsPassword = (rule: string): boolean =>
  rule.startsWith('>') ||
  rule.startsWith('<') ||
  (/^[#!]/.test(rule) && !isSlowHash(rule.slice(1)));

/** The rule without its password, for error messages. */
export const withoutPassword = (rule: string): string =>
  /^[><#!]/.test(rule) ? `${rule[0]}(hidden)` : rule;

/** A copy of the user after one more rule. */
export function applyRule(user: User, rule: string): User | WrongRule {
  const rest = rule.slice(1);
  switch (rule[0]) {
    case '~':
      return withKey(user, rest, READ_WRITE);
    case '%':
      return withLimitedKey(user, rest);
    case '&':
      return withChannel(user, rest);
    case '+':
    case '-':
      return withCommand(user, rule.toLowerCase());
    case '#':
      if (!isSlowHash(rest)) return SYNTAX;
      return {
        ...user,
        needsNoPassword: false,
        passwords: user.passwords.includes(rest) ? user.passwords : [...user.passwords, rest],
      };
    case '!': {
      const passwords = user.passwords.filter((hash) => hash !== rest);
      return passwords.length < user.passwords.length ? { ...user, passwords } : NO_SUCH_PASSWORD;
    }
    default:
      return withWord(user, rule.toLowerCase());
  }
}

function withWord(user: User, word: string): User | WrongRule {
  switch (word) {
    case 'on':
      return { ...user, isOn: true };
    case 'off':
      return { ...user, isOn: false };
    case 'nopass':
      return { ...user, needsNoPassword: true, passwords: [] };
    case 'resetpass':
      return { ...user, needsNoPassword: false, passwords: [] };
    case 'allkeys':
      return withKey(user, '*', READ_WRITE);
    case 'resetkeys':
      return { ...user, keys: [] };
    case 'allchannels':
      return withChannel(user, '*');
    case 'resetchannels':
      return { ...user, channels: [] };
    case 'allcommands':
      return { ...user, commands: ['+@all'] };
    case 'nocommands':
      return { ...user, commands: ['-@all'] };
    case 'reset':
      return NEW_USER;
    case 'sanitize-payload':
    case 'skip-sanitize-payload':
      return user; // This rule is about RESTORE, which DKVS doesn't have.
    default:
      return SYNTAX;
  }
}

/** Applies a rule of the form `%R~pattern`, `%W~pattern` or `%RW~pattern`. */
function withLimitedKey(user: User, rest: string): User | WrongRule {
  const [, letters, pattern] = /^([RWrw]{1,2})~(.*)$/s.exec(rest) ?? [];
  if (letters === undefined) return SYNTAX;
  const has = (letter: string) => letters.toUpperCase().includes(letter);
  const access = (has('R') ? READ : 0) | (has('W') ? WRITE : 0);
  return withKey(user, pattern!, access as KeyAccess);
}

function withKey(user: User, pattern: string, access: KeyAccess): User | WrongRule {
  if (pattern === '' || HAS_SPACE.test(pattern)) return SYNTAX;
  const added = { pattern, access };
  if (pattern === '*' && access === READ_WRITE) return { ...user, keys: [added] };
  if (user.keys.some((key) => key.pattern === '*' && key.access === READ_WRITE)) {
    return AFTER_ALL_KEYS;
  }
  const at = user.keys.findIndex((key) => key.pattern === pattern);
  if (at < 0) return { ...user, keys: [...user.keys, added] };
  const both = (user.keys[at]!.access | access) as KeyAccess;
  return { ...user, keys: user.keys.with(at, { pattern, access: both }) };
}

function withChannel(user: User, pattern: string): User | WrongRule {
  if (pattern === '' || HAS_SPACE.test(pattern)) return SYNTAX;
  if (pattern === '*') return { ...user, channels: ['*'] };
  if (user.channels[0] === '*') return AFTER_ALL_CHANNELS;
  return user.channels.includes(pattern)
    ? user
    : { ...user, channels: [...user.channels, pattern] };
}

/** A rule replaces earlier ones about the same command, its subcommands or the same category. */
function withCommand(user: User, rule: string): User | WrongRule {
  const name = rule.slice(1);
  if (!/^@?[a-z0-9_-]+(\|[a-z0-9_-]+)?$/.test(name)) return UNKNOWN_NAME;
  if (name === '@all') return { ...user, commands: [rule] };
  const [first, ...others] = user.commands as [string, ...string[]];
  const kept = others.filter((other) => {
    const earlier = other.slice(1);
    return earlier !== name && !earlier.startsWith(`${name}|`);
  });
  return { ...user, commands: [first, ...kept, rule] };
}

/** Names of commands, subcommands and commands with subcommands. protocol/commands/ adds those of
 *  DKVS. */
export const knownCommands: Set<string> = new Set(redisNames);

/** Whether the rule is `clearselectors`, which changes nothing because DKVS has no ACL selectors. */
export const isWithoutEffect = (rule: string): boolean => rule.toLowerCase() === 'clearselectors';

/** Whether the rule allows one database, as `+select|1` does. */
export const isDatabaseRule = (rule: string): boolean =>
  Number(/^\+select\|(0|[1-9]\d*)$/i.exec(rule)?.[1]) < DATABASES;

/** Checks that a rule names only commands, categories and features that exist. Null if it does. */
export function nameMistake(rule: string, { databaseRules }: Rules): WrongRule | null {
  if (databaseRules && rule.startsWith('(')) return NO_SELECTORS;
  if (databaseRules && /^[+-]select\|/i.test(rule))
    return isDatabaseRule(rule) ? null : ONLY_ALLOWING;
  if (!/^[+-]/.test(rule)) return null;
  const name = rule.slice(1).toLowerCase();
  const isKnown = name.startsWith('@')
    ? name === '@all' || CATEGORIES.includes(name.slice(1))
    : knownCommands.has(name);
  return isKnown ? null : UNKNOWN_NAME;
}

/** The rules that make this user from a new one, in the order of ACL LIST. */
export function rulesOf(user: User): readonly string[] {
  return [
    user.isOn ? 'on' : 'off',
    ...(user.needsNoPassword ? ['nopass'] : []),
    ...user.passwords.map((hash) => `#${hash}`),
    ...user.keys.map(keyRule),
    'resetchannels',
    ...user.channels.map((pattern) => `&${pattern}`),
    ...user.commands,
  ];
}

/** Formats a key pattern as a rule, such as "~app:*" or "%R~app:*". */
export function keyRule({ pattern, access }: User['keys'][number]): string {
  if (access === READ_WRITE) return `~${pattern}`;
  return `%${access === READ ? 'R' : 'W'}~${pattern}`;
}
