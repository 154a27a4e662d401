import { byteString, hex } from '../../../base/bytes/bytes.ts';
import type { FeatureLevel } from '../../../base/log/feature-level.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { array, bulk, type ErrorReply, error, OK } from '../../../base/replies/reply.ts';
import { aclCategories, CATEGORIES } from '../../../kv/access/categories.ts';
import { permissionRefusal } from '../../../kv/access/refusal.ts';
import { commands, resolveCommand } from '../../../protocol/commands/command-table.ts';
import { notAnInteger, reasonIn, subcommandUsage } from '../../../protocol/errors.ts';
import { isFree } from '../../access/identity.ts';
import type { ConnectionHandler } from '../../caller/client.ts';

export const whoAmI: ConnectionHandler = ({ identity }) => bulk(identity.name);

/** ACL SAVE has nothing to do: users are replicated state, which is always on disk. */
export const save: ConnectionHandler = () => OK;

const BITS_DEFAULT = 256;
const BITS_MAX = 4096;
const badBits = error(
  'ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ' +
    BITS_MAX,
);

/** ACL GENPASS [bits]: a random password in hexadecimal digits. */
export const generatePassword: ConnectionHandler<'passwords'> = (
  _connection,
  { passwords },
  args,
) => {
  if (args.length > 3) return subcommandUsage(args);
  const bits = args[2] === undefined ? BITS_DEFAULT : parseInt64(byteString(args[2]));
  if (bits === null) return notAnInteger;
  if (typeof bits !== 'number' || bits < 1 || bits > BITS_MAX) return badBits;
  return bulk(hex(passwords.random(Math.ceil(bits / 8))).slice(0, Math.ceil(bits / 4)));
};

const notFound = (what: string, name: Uint8Array): ErrorReply =>
  error(
    `ERR ${what} '${byteString(name)
      .slice(0, 128)
      .replace(/[\r\n]/g, ' ')}' not found`,
  );

/** ACL DRYRUN username command [arg ...]: tells whether the user may run the command, without running
 *  it. */
export const dryRun: ConnectionHandler = (_connection, { machine }, args) => {
  const [, , name, ...command] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const account = machine.users.find(byteString(name));
  if (account === undefined) return notFound('User', name);
  const spec = resolveCommand(command);
  if ('kind' in spec) {
    return spec.text.startsWith('ERR unknown') ? notFound('Command', command[0]) : spec;
  }
  if (isFree(spec)) return OK;
  const refusal = permissionRefusal(account.name, account.permissions, spec, command);
  return refusal === null ? OK : bulk(reasonIn(refusal.text));
};

/** ACL CAT [category]: lists the categories of commands, or the commands in one category. */
export const categories: ConnectionHandler = (_connection, { machine }, args) => {
  if (args.length === 2) return array(CATEGORIES.map(bulk));
  if (args.length > 3) return subcommandUsage(args);
  const category = byteString(args[2]!).toLowerCase();
  if (!CATEGORIES.includes(category)) {
    return error(`ERR Unknown category '${category.slice(0, 128).replace(/[\r\n]/g, ' ')}'`);
  }
  return array(commandsIn(category, machine.featureLevel).map(bulk));
};

/** The names of the commands, by feature level and category. */
const categoryMembers = new Map<string, readonly string[]>();

function commandsIn(category: string, level: FeatureLevel): readonly string[] {
  const key = `${level} ${category}`;
  const names =
    categoryMembers.get(key) ??
    commands
      .filter((spec) => aclCategories(spec, level).includes(category))
      .map(({ name }) => name);
  categoryMembers.set(key, names);
  return names;
}
