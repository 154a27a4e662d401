import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import { withoutPassword } from '../access/rules.ts';
import * as blockingPops from './blocking/pops.ts';
import type { Waiting } from './blocking/waiting.ts';
import * as access from './cluster/access.ts';
import { timeSettled, timeStep } from './cluster/clock.ts';
import * as publish from './cluster/publish.ts';
import {
  configSet,
  settings,
  settingsV2,
  settingsV3,
  settingsV4,
  settingsV5,
} from './cluster/settings.ts';
import { stateCheck, tick } from './cluster/tick.ts';
import type { CommandInfo } from './command-info.ts';
import type { Operation, Parse } from './definition.ts';
import type { FieldTypes } from './encoding.ts';
import * as places from './geo/places.ts';
import * as geoSearch from './geo/search.ts';
import { ifreply } from './guards.ts';
import * as hashContents from './hashes/contents.ts';
import * as fieldExpiry from './hashes/field-expiry.ts';
import * as hashFields from './hashes/fields.ts';
import * as hashNumbers from './hashes/numbers.ts';
import * as databases from './keys/databases.ts';
import * as expiry from './keys/expiry.ts';
import * as inspection from './keys/inspection.ts';
import * as keys from './keys/keys.ts';
import * as search from './keys/search.ts';
import * as severalKeys from './keys/several-keys.ts';
import * as sort from './keys/sort.ts';
import { sortedScan } from './keys/sorted-scan.ts';
import * as listElements from './lists/elements.ts';
import * as listEnds from './lists/ends.ts';
import * as once from './once.ts';
import {
  addCommand,
  replicatedCommand as findCommand,
  operationsByCode,
  operationsByKind,
} from './registry.ts';
import * as scripts from './scripts.ts';
import * as algebra from './sets/algebra.ts';
import * as sets from './sets/single-set.ts';
import * as sortedAlgebra from './sorted-sets/algebra.ts';
import * as sortedRanges from './sorted-sets/ranges.ts';
import * as sortedSets from './sorted-sets/single-sorted-set.ts';
import * as streamClaims from './streams/claims.ts';
import * as streamDeletes from './streams/conditional-deletes.ts';
import * as streams from './streams/entries.ts';
import * as groupReads from './streams/group-reads.ts';
import * as streamGroups from './streams/groups.ts';
import * as streamInfo from './streams/info.ts';
import * as streamReads from './streams/reads.ts';
import * as bitFields from './strings/bit-fields.ts';
import * as bits from './strings/bits.ts';
import * as hyperLogLog from './strings/hyperloglog.ts';
import { lcs } from './strings/lcs.ts';
import * as numbers from './strings/numbers.ts';
import * as set from './strings/set.ts';
import * as values from './strings/values.ts';
import * as transaction from './transaction.ts';

/** All replicated commands, in the order of `dkvs help`. ARCHITECTURE.md has the steps for adding
 *  one. */
const definitions = [
  set.set,
  values.get,
  values.setnx,
  set.getset,
  values.getdel,
  expiry.getex,
  set.setex,
  set.psetex,
  severalKeys.mget,
  severalKeys.mset,
  severalKeys.msetnx,
  severalKeys.msetex,
  values.delex,
  values.delifeq,
  values.digest,
  lcs,
  numbers.incr,
  numbers.decr,
  numbers.incrby,
  numbers.decrby,
  numbers.incrbyfloat,
  values.append,
  values.strlen,
  values.getrange,
  values.substr,
  values.setrange,
  bits.setbit,
  bits.getbit,
  bits.bitcount,
  bits.bitpos,
  bits.bitop,
  bitFields.bitfield,
  bitFields.bitfieldReadOnly,
  hyperLogLog.pfadd,
  hyperLogLog.pfcount,
  hyperLogLog.pfmerge,
  hashFields.hset,
  hashFields.hmset,
  hashFields.hsetnx,
  hashFields.hget,
  hashFields.hmget,
  hashContents.hgetall,
  hashContents.hkeys,
  hashContents.hvals,
  hashContents.hlen,
  hashFields.hexists,
  hashFields.hstrlen,
  hashNumbers.hincrby,
  hashNumbers.hincrbyfloat,
  hashFields.hdel,
  hashContents.hrandfield,
  hashContents.hscan,
  fieldExpiry.hgetex,
  fieldExpiry.hsetex,
  fieldExpiry.hgetdel,
  fieldExpiry.hexpire,
  fieldExpiry.hpexpire,
  fieldExpiry.hexpireat,
  fieldExpiry.hpexpireat,
  fieldExpiry.hpersist,
  fieldExpiry.httl,
  fieldExpiry.hpttl,
  fieldExpiry.hexpiretime,
  fieldExpiry.hpexpiretime,
  sets.sadd,
  sets.srem,
  algebra.smembers,
  sets.sismember,
  sets.smismember,
  sets.scard,
  sets.spop,
  sets.srandmember,
  sets.smove,
  sets.sscan,
  algebra.sinter,
  algebra.sunion,
  algebra.sdiff,
  algebra.sinterstore,
  algebra.sunionstore,
  algebra.sdiffstore,
  algebra.sintercard,
  sortedSets.zadd,
  sortedSets.zincrby,
  sortedSets.zrem,
  sortedSets.zscore,
  sortedSets.zmscore,
  sortedSets.zcard,
  sortedSets.zrank,
  sortedSets.zrevrank,
  sortedRanges.zrange,
  sortedRanges.zrevrange,
  sortedRanges.zrangebyscore,
  sortedRanges.zrevrangebyscore,
  sortedRanges.zrangebylex,
  sortedRanges.zrevrangebylex,
  sortedRanges.zrangestore,
  sortedRanges.zcount,
  sortedRanges.zlexcount,
  sortedRanges.zremrangebyrank,
  sortedRanges.zremrangebyscore,
  sortedRanges.zremrangebylex,
  sortedSets.zpopmin,
  sortedSets.zpopmax,
  sortedAlgebra.zmpop,
  blockingPops.bzpopmin,
  blockingPops.bzpopmax,
  blockingPops.bzmpop,
  sortedSets.zrandmember,
  sortedSets.zscan,
  sortedAlgebra.zunion,
  sortedAlgebra.zinter,
  sortedAlgebra.zdiff,
  sortedAlgebra.zunionstore,
  sortedAlgebra.zinterstore,
  sortedAlgebra.zdiffstore,
  sortedAlgebra.zintercard,
  places.geoadd,
  places.geopos,
  places.geohash,
  places.geodist,
  geoSearch.geosearch,
  geoSearch.geosearchstore,
  geoSearch.georadius,
  geoSearch.georadiusReadOnly,
  geoSearch.georadiusbymember,
  geoSearch.georadiusbymemberReadOnly,
  listEnds.lpush,
  listEnds.rpush,
  listEnds.lpushx,
  listEnds.rpushx,
  listEnds.lpop,
  listEnds.rpop,
  listEnds.lmpop,
  listEnds.lmove,
  listEnds.rpoplpush,
  blockingPops.blpop,
  blockingPops.brpop,
  blockingPops.blmpop,
  blockingPops.blmove,
  blockingPops.brpoplpush,
  listElements.llen,
  listElements.lrange,
  listElements.lindex,
  listElements.lpos,
  listElements.lset,
  listElements.linsert,
  listElements.lrem,
  listElements.ltrim,
  streams.xadd,
  streams.xlen,
  streams.xrange,
  streams.xrevrange,
  streamReads.xread,
  streams.xdel,
  streamDeletes.xdelex,
  streams.xtrim,
  streams.xsetid,
  streamGroups.xgroupCreate,
  streamGroups.xgroupSetid,
  streamGroups.xgroupDestroy,
  streamGroups.xgroupCreateconsumer,
  streamGroups.xgroupDelconsumer,
  groupReads.xreadgroup,
  streamGroups.xack,
  streamDeletes.xackdel,
  streamClaims.xpending,
  streamClaims.xclaim,
  streamClaims.xautoclaim,
  streamInfo.xinfoStream,
  streamInfo.xinfoGroups,
  streamInfo.xinfoConsumers,
  severalKeys.del,
  severalKeys.unlink,
  severalKeys.exists,
  severalKeys.touch,
  keys.type,
  keys.rename,
  keys.renamenx,
  keys.copy,
  keys.move,
  sort.sortCommand,
  sort.sortReadOnly,
  search.keys,
  search.scan,
  search.randomkey,
  expiry.expire,
  expiry.pexpire,
  expiry.expireat,
  expiry.pexpireat,
  expiry.persist,
  expiry.ttl,
  expiry.pttl,
  expiry.expiretime,
  expiry.pexpiretime,
  inspection.objectEncoding,
  inspection.objectRefcount,
  inspection.memoryUsage,
  databases.dbsize,
  databases.flushall,
  databases.flushdb,
  configSet,
  access.setUser,
  access.deleteUsers,
  access.getUser,
  access.list,
  access.users,
  transaction.getrev,
  transaction.keyrev,
  transaction.transaction,
  scripts.evaluate,
  scripts.evaluateSha,
  scripts.evaluateReadOnly,
  scripts.evaluateShaReadOnly,
  scripts.scriptLoad,
  scripts.scriptExists,
  scripts.scriptFlush,
  publish.publish,
  publish.spublish,
] as const;

/** Commands that are only in the log: no client can send them under their own names. */
const internalOperations = [
  tick,
  stateCheck,
  timeSettled,
  timeStep,
  publish.subscriberCounts,
  once.outcome,
  transaction.atomic,
  ifreply,
  values.delrev,
  groupReads.xreadgroupClaim,
  settings,
  settingsV2,
  settingsV3,
  settingsV4,
  settingsV5,
  databases.select,
  databases.flushDatabase,
  keys.copyTo,
  sortedScan,
  set.setLease,
] as const;

/** A command of the log. Its byte strings are slices of larger buffers: copy what you keep. */
export type Command = CommandOf<(typeof definitions)[number] | (typeof internalOperations)[number]>;
type CommandOf<D> = D extends Operation<infer K, infer T> ? { readonly kind: K } & T : never;

export type SetCommand = Extract<Command, { readonly kind: 'set' }>;

/** A command that goes through the log. */
export interface ReplicatedCommand extends CommandInfo {
  readonly where: 'replicated';
  readonly featureLevel: FeatureLevel;
  readonly parse: Parse<Command>;
  /** What a blocking command waits for; null for other commands. */
  readonly waiting: Waiting | null;
}

export const replicatedCommands: readonly ReplicatedCommand[] = definitions;

/** Finds the definition of the command or subcommand that a request names. */
export const replicatedCommand = findCommand as (
  args: readonly Uint8Array[],
) => ReplicatedCommand | undefined;

/** The operation of any command. Give it only commands of its own kind. */
export type AnyOperation = Operation<Command['kind'], object>;

/** Everything that can be in the log. Aliases have no operation of their own. */
export const operations: readonly AnyOperation[] = [
  ...definitions.flatMap((definition) => ('opcode' in definition ? [definition] : [])),
  ...internalOperations,
];

for (const operation of operations) {
  operationsByCode[operation.opcode] = operation;
  operationsByKind.set(operation.name, operation);
}
for (const command of replicatedCommands) addCommand(command);

export const definitionOf = (command: Command): AnyOperation =>
  operationsByKind.get(command.kind) as AnyOperation;

export const definitionWithCode = (opcode: number): AnyOperation | undefined =>
  operationsByCode[opcode] as AnyOperation | undefined;

const withoutHashes = (command: Extract<Command, { readonly kind: 'acl|setuser' }>): Command => ({
  ...command,
  rules: command.rules.map((rule) => bytesOf(withoutPassword(byteString(rule)))),
});

/** One field of a command, for `wal dump`. */
export interface CommandField {
  readonly name: string;
  readonly value: FieldTypes[keyof FieldTypes];
}

/** Lists a command's fields in the order in which they are stored, with password hashes hidden. */
export function fieldsOf(command: Command): readonly CommandField[] {
  const shown = command.kind === 'acl|setuser' ? withoutHashes(command) : command;
  const values = shown as unknown as Record<string, CommandField['value']>;
  const names = Object.keys(definitionOf(command).encoding.fields ?? {});
  return names.map((name) => ({ name, value: values[name]! }));
}
