import { byteString, concatBytes } from '../../base/bytes/bytes.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import { type RequestLimits, RespParser } from '../resp/request-parser.ts';
import { type CommandSpec, resolveCommand } from './command-table.ts';

/** The keys that some writes use, in any database; 'all' if they may use any key. */
export type Keys = ReadonlySet<string> | 'all';

/** Longer input isn't worth examining. */
export const EXAMINED_BYTES_MAX: number = 64 * 1024;
/** The most keys that are kept for one client. */
const KEYS_MAX = 64;
/** The commands of a connection that run other commands. */
const WRAPPERS: ReadonlySet<string> = new Set(['as', 'exec', 'explain', 'indb', 'once']);

export function keysWrittenWith(spec: CommandSpec, args: readonly Uint8Array[]): Keys {
  if (spec.where === 'connection') return WRAPPERS.has(spec.name) ? 'all' : new Set();
  if (spec.isRead) return new Set();
  // A script can use keys that it hasn't declared.
  const places = spec.name.startsWith('eval') ? [] : keyPlaces(spec.keys, args);
  if (places.length === 0 || places.length > KEYS_MAX) return 'all';
  return new Set(places.flatMap((at) => (at < args.length ? byteString(args[at]!) : [])));
}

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
    const spec = resolveCommand(request.args);
    if ('kind' in spec) return 'all';
    hasMulti ||= spec.name === 'multi';
    if (spec.name === 'exec' && hasMulti) continue;
    const written = keysWrittenWith(spec, request.args);
    if (written === 'all') return 'all';
    for (const key of written) keys.add(key);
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
