import { byteString } from '../../base/bytes/bytes.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../../base/log/feature-level.ts';
import { loopStep } from '../../base/long-loops.ts';
import { deniedObject, denying } from '../../base/replies/denial.ts';
import { type ErrorReply, error } from '../../base/replies/reply.ts';
import { type CommandInfo, keyPlaces } from '../commands/command-info.ts';
import { databaseOutOfRange } from '../commands/errors.ts';
import { guardsIn, isElementRead } from '../commands/guards.ts';
import { isWord } from '../commands/keywords.ts';
import { replicatedCommand } from '../commands/registry.ts';
import { rulesAt } from '../earlier/levels.ts';
import type { PermissionsInfo } from './categories.ts';
import type { Permissions } from './permissions.ts';
import { isDatabaseRule } from './rules.ts';
import { METADATA } from './user.ts';
import type { Account } from './users.ts';

const NO_KEY = error('NOPERM No permissions to access a key');
const NO_CHANNEL = error('NOPERM No permissions to access a channel');
const noCommand = (user: string, { name }: Pick<PermissionsInfo, 'name'>): ErrorReply =>
  denying(error(`NOPERM User ${user} has no permissions to run the '${name}' command`), {
    reason: 'command',
    user,
    object: name,
  });
/** @param key null if the command needs all keys */
const noKey = (user: string, key: Uint8Array | null): ErrorReply =>
  denying(NO_KEY, { reason: 'key', user, object: key === null ? '*' : deniedObject(key) });
/** @param name undefined if all channels are allowed */
const channelRefusal = (user: string, name: Uint8Array | undefined): ErrorReply | null =>
  name ? denying(NO_CHANNEL, { reason: 'channel', user, object: deniedObject(name) }) : null;
const CHANGES = { name: 'changes', group: 'generic', flags: ['readonly', 'blocking'] } as const;
const NO_COMMAND = /^NOPERM User (\S+) has no permissions to run the '([^']+)' command$/;

/** Reads from an error reply which user lacks the permission for which command. Null for other errors. */
export function missingRightIn(
  text: string,
): { readonly user: string; readonly command: string } | null {
  const [, user, command] = NO_COMMAND.exec(text) ?? [];
  return user === undefined || command === undefined ? null : { user, command };
}

/** What `databaseRefusal` needs of a `CommandContext`. */
interface DatabaseAccess {
  readonly entry: { readonly actor: Account | null };
  readonly cluster: { readonly databaseCount: number };
}

/** Checks that a database exists, and that the user may use it. */
export function databaseRefusal(
  { entry: { actor }, cluster: { databaseCount } }: DatabaseAccess,
  database: number,
): ErrorReply | null {
  if (database < 0 || database >= databaseCount) return databaseOutOfRange;
  const isAllowed = actor === null || actor.permissions.maySelect(database);
  return isAllowed ? null : noCommand(actor.name, { name: 'select' });
}

/**
 * The one check of permissions: whether a user may run a command with these arguments. The number of
 * arguments has been checked.
 * @param level the feature level at which the command will be parsed: the cluster's for a script
 * @returns the error, or null if the user may run it
 */
export function permissionRefusal(
  user: string,
  permissions: Permissions,
  info: CommandInfo,
  args: readonly Uint8Array[],
  level: FeatureLevel = FEATURE_LEVEL,
): ErrorReply | null {
  if (permissions.areFull) return null;
  const { name } = info;
  if (name === 'transaction') return transactionRefusal(user, permissions, info, args, level);
  // INDB, ONCE and READS only wrap another command, which is checked separately.
  if (name === 'indb' || name === 'once' || name === 'reads') return null;
  if (name === 'explain' && !isWord(args[1]!, 'recent')) return null;
  if (name === 'select' && allowsDatabase(permissions, byteString(args[1]!))) return null;
  // A feed's position is valid only in one cluster, so its reader must be able to tell clusters apart.
  if (name === 'cluster|myid' && permissions.mayRun(CHANGES)) return null;
  if (!permissions.mayRun(info)) return noCommand(user, info);
  return accessRefusal(user, permissions, info, args, level);
}

const allowsDatabase = (permissions: Permissions, index: string): boolean =>
  isDatabaseRule(`+select|${index}`) && permissions.maySelect(Number(index));

function accessRefusal(
  user: string,
  permissions: Permissions,
  { access, keys }: CommandInfo,
  args: readonly Uint8Array[],
  level: FeatureLevel,
): ErrorReply | null {
  if (access === 'none') return null;
  if (access === 'patterns') {
    const isDenied = (arg: Uint8Array) => !permissions.maySubscribeToPattern(byteString(arg));
    return channelRefusal(user, args.slice(1).find(isDenied));
  }
  if (typeof access === 'object' && 'channels' in access) {
    const isDenied = (arg: Uint8Array) => !permissions.mayUseChannel(byteString(arg));
    return channelRefusal(user, args.slice(...access.channels).find(isDenied));
  }
  if (typeof access === 'object' && 'allKeys' in access) {
    return permissions.mayAccessAllKeys(access.allKeys) ? null : noKey(user, null);
  }
  const wanted = typeof access === 'function' ? access(args, level) : access;
  const places = keyPlaces(keys, args, level).filter((place) => place < args.length);
  const denied = places.find((place, i) => {
    const own = typeof wanted === 'number' ? wanted : (wanted[i] ?? wanted.at(-1)!);
    return !permissions.mayAccess(args[place]!, own);
  });
  return denied === undefined ? null : noKey(user, args[denied]!);
}

/** TRANSACTION is MULTI … EXEC in one command, so it needs no permission of its own: a user who may run
 *  every command in it may run it. */
function transactionRefusal(
  user: string,
  permissions: Permissions,
  info: CommandInfo,
  args: readonly Uint8Array[],
  level: FeatureLevel,
): ErrorReply | null {
  const { end, guards } = guardsIn(args, level);
  for (const guard of guards) {
    if ('read' in guard) {
      const read = replicatedCommand(guard.read);
      // The parser will refuse any other command here.
      if (read === undefined || !isElementRead(read)) return null;
      const refusal = permissionRefusal(user, permissions, read, guard.read, level);
      if (refusal !== null) return refusal;
    } else if (!permissions.mayAccess(guard.key, METADATA)) return noKey(user, guard.key);
  }
  let at = end;
  while (at < args.length) {
    loopStep();
    const count = Number(byteString(args[at]!));
    const command = args.slice(at + 1, at + 1 + count);
    // The parser will refuse this malformed transaction, so there is nothing to check.
    if (!Number.isSafeInteger(count) || count < 1 || command.length < count) return null;
    at += 1 + count;
    const { databases } = rulesAt(level);
    // The databases of a transaction are checked when it is applied.
    if (databases && isWord(command[0]!, 'select')) continue;
    const inner = replicatedCommand(command);
    if (!databases && inner?.name === 'move') return null;
    if (inner === undefined || inner.name === info.name) return null;
    const refusal = permissionRefusal(user, permissions, inner, command, level);
    if (refusal !== null) return refusal;
  }
  return null;
}
