import { byteString, concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import { type RequestLimits, RespParser } from '../../protocol/resp/request-parser.ts';
import { NEVER_WRITING } from '../commands/classes.ts';
import { commandOf } from '../commands/command.ts';

/** The keys that some writes use, in any database; 'all' if they may use any key. */
export type Keys = ReadonlySet<string> | 'all';

/** Longer input isn't worth examining. */
export const EXAMINED_BYTES_MAX: number = 64 * 1024;
/** The most keys that are kept for one client. */
const KEYS_MAX = 64;

/** @param input requests as a client has sent them */
export function keysWrittenBy(input: readonly Uint8Array[], limits: RequestLimits): Keys {
  if (input.reduce((sum, { length }) => sum + length, 0) > EXAMINED_BYTES_MAX) return 'all';
  const keys = new Set<string>();
  const parser = new RespParser(limits);
  parser.feed(concatBytes(input));
  let hasMulti = false;
  for (let request = parser.next(); request !== 'more'; request = parser.next()) {
    if (request === 'again') continue;
    if (!('args' in request)) return 'all';
    const { args } = request;
    const { kind, name } = commandOf(args, EMPTY_BYTES);
    hasMulti ||= kind === 'multi';
    if (NEVER_WRITING.has(kind) || kind === 'multi' || (kind === 'exec' && hasMulti)) continue;
    const spec = resolveCommand(args);
    // A script can use keys that it hasn't declared.
    const places = 'kind' in spec || name.startsWith('eval') ? [] : keyPlaces(spec.keys, args);
    if (places.length === 0) return 'all';
    for (const at of places) keys.add(byteString(args[at] ?? EMPTY_BYTES));
    if (keys.size > KEYS_MAX) return 'all';
  }
  return keys;
}

export function overlap(some: Keys, others: Keys): boolean {
  if (some === 'all' || others === 'all') return true;
  if (some.size > others.size) return overlap(others, some);
  for (const key of some) if (others.has(key)) return true;
  return false;
}
