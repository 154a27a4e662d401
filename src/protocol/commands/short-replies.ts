import { isWord } from '../../kv/commands/keywords.ts';

/** The usual writes of a bulk load. Their replies contain no stored data, so a node takes many of them
 *  together, even from a new connection. A write that is missing here only gets less pipelining. */
const NAMES: ReadonlySet<string> = new Set([
  ...['set', 'setex', 'psetex', 'setnx', 'mset', 'append', 'incr', 'incrby', 'decr', 'decrby'],
  ...['del', 'unlink', 'expire', 'pexpire', 'expireat', 'pexpireat', 'publish'],
  ...['hset', 'hmset', 'hdel', 'hincrby', 'lpush', 'rpush', 'ltrim', 'sadd', 'srem'],
  ...['zadd', 'zrem', 'zincrby', 'xadd', 'pfadd', 'geoadd', 'setbit'],
]);

export const hasShortReply = (name: string, args: readonly Uint8Array[]): boolean =>
  NAMES.has(name) && !(name === 'set' && args.some((arg, at) => at > 2 && isWord(arg, 'get')));
