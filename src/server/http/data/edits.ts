import type { Client } from '../../../client/client.ts';
import { ReplyError } from '../../../client/errors.ts';
import type { Bytes, Command, Conflict, Edit } from '../../../page/data/messages.ts';
import { HttpError } from '../reply.ts';
import { argumentsOf, hasCode, NodeReader, plainOf } from './node-reader.ts';

/**
 * Applies an edit only if the data that the visitor has seen is unchanged. Other elements of the same key
 * may change meanwhile.
 *
 * The checks are read first, and a transaction then requires that their keys still have the same
 * revisions. That needs no permission for scripts, but fails on a key that changes all the time. In that
 * case, a script runs the checks and the commands together.
 */

const TRANSACTION_TRIES = 4;

/**
 * The script that runs an edit's checks and commands together. ARGV has the number of checks, and then
 * lists of words, each after its length. A check is two lists: the command, and the expected reply, which
 * is empty for null.
 */
const SCRIPT = `
local at = 2
local function words()
  local first = at + 1
  at = first + tonumber(ARGV[at])
  return unpack(ARGV, first, at - 1)
end
for check = 1, tonumber(ARGV[1]) do
  local found = redis.call(words())
  if type(found) == 'table' then found = found.ok or found[1] end
  if type(found) == 'number' then found = tostring(found) end
  if found ~= (words() or false) then return { check - 1, found } end
end
while at <= #ARGV do redis.call(words()) end
return false`;

/**
 * Applies a visitor's edit.
 * @returns null if the edit was applied
 * @throws as `Client.command` does
 */
export async function applyEdit(client: Client, edit: Edit): Promise<Conflict | null> {
  const reader = new NodeReader(client);
  const keys = [...new Set(edit.checks.map(({ command }) => command[1]!))];
  const commands = edit.commands.map(argumentsOf);
  for (let tries = 0; tries < TRANSACTION_TRIES; tries++) {
    const revisions = keys.length === 0 ? [] : await reader.read<string[]>('KEYREV', ...keys);
    for (const [check, { command, expected }] of edit.checks.entries()) {
      const [found = null] = [await reader.read<Bytes | null | Bytes[]>(...command)].flat();
      if (found !== expected) return { check, found };
    }
    const guards = argumentsOf(keys).map((key, i) => ({ key, revision: Number(revisions[i]) }));
    const replies = await client.transaction(commands, { guards });
    if (replies === null) continue;
    for (const reply of replies) if (reply.kind === 'error') throw new ReplyError(reply.text);
    return null;
  }
  return applyInScript(client, keys, edit);
}

async function applyInScript(
  client: Client,
  keys: readonly Bytes[],
  { checks, commands }: Edit,
): Promise<Conflict | null> {
  const lists: readonly Command[] = [
    ...checks.flatMap(({ command, expected }) => [command, expected === null ? [] : [expected]]),
    ...commands,
  ];
  const words = [String(checks.length), ...lists.flatMap((list) => [String(list.length), ...list])];
  const script = argumentsOf([SCRIPT, String(keys.length), ...keys, ...words]);
  const reply = await client.command(['EVAL', ...script]).catch((error) => {
    if (!hasCode(error, 'NOPERM')) throw error;
    throw new HttpError(
      409,
      'The key changes too often. To edit it, you need permission for EVAL.',
    );
  });
  const conflict = plainOf(reply) as [string, Bytes | null] | null;
  return conflict === null ? null : { check: Number(conflict[0]), found: conflict[1] ?? null };
}
