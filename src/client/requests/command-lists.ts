// Generated from the definitions of the commands: `npm run docs`.

/** The commands that only read keys, and so can be retried. */
export const READS = `
get mget digest lcs strlen getrange substr getbit bitcount bitpos bitfield_ro pfcount hget
hmget hgetall hkeys hvals hlen hexists hstrlen hrandfield hscan httl hpttl hexpiretime
hpexpiretime smembers sismember smismember scard srandmember sscan sinter sunion sdiff
sintercard zscore zmscore zcard zrank zrevrank zrange zrevrange zrangebyscore zrevrangebyscore
zrangebylex zrevrangebylex zcount zlexcount zrandmember zscan zunion zinter zdiff zintercard
geopos geohash geodist geosearch georadius_ro georadiusbymember_ro llen lrange lindex lpos xlen
xrange xrevrange xread xpending exists touch type sort_ro keys scan randomkey ttl pttl
expiretime pexpiretime dbsize getrev keyrev eval_ro evalsha_ro`;

/** The reads that take constant or logarithmic time for each argument. */
export const FAST_READS = `
get mget digest strlen getbit bitfield_ro hget hmget hlen hexists hstrlen httl hpttl
hexpiretime hpexpiretime sismember smismember scard zscore zmscore zcard zrank zrevrank zcount
zlexcount llen xlen exists touch type ttl pttl expiretime pexpiretime dbsize getrev keyrev`;

/** The commands that change keys or send messages. They can run in a session. */
export const WRITES = `
set setnx getset getdel getex setex psetex mset msetnx msetex delex delifeq incr decr incrby
decrby incrbyfloat append setrange setbit bitop bitfield pfadd pfmerge hset hmset hsetnx hincrby
hincrbyfloat hdel hgetex hsetex hgetdel hexpire hpexpire hexpireat hpexpireat hpersist sadd srem
spop smove sinterstore sunionstore sdiffstore zadd zincrby zrem zrangestore zremrangebyrank
zremrangebyscore zremrangebylex zpopmin zpopmax zmpop bzpopmin bzpopmax bzmpop zunionstore
zinterstore zdiffstore geoadd geosearchstore georadius georadiusbymember lpush rpush lpushx
rpushx lpop rpop lmpop lmove rpoplpush blpop brpop blmpop blmove brpoplpush lset linsert lrem
ltrim xadd xdel xdelex xtrim xsetid xgroup xreadgroup xack xackdel xclaim xautoclaim del unlink
rename renamenx copy move sort expire pexpire expireat pexpireat persist flushall flushdb
transaction eval evalsha publish spublish`;

/** The commands that can block at their node. */
export const BLOCKING = `
bzpopmin bzpopmax bzmpop blpop brpop blmpop blmove brpoplpush xread xreadgroup`;

/** The commands that change nothing, and that any node answers. */
export const ANYWHERE = `
xinfo object memory config acl script ping echo quit hello auth reset select client reads
subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe pubsub cluster readonly
readwrite asking sentinel forward gateway command info lolwut module role slowlog status time
wait function backup hotkeys latency prefixes top changes`;

/** The commands in READS and WRITES that name no key. */
export const KEYLESS = `
keys scan randomkey dbsize flushall flushdb publish spublish`;

/** The commands whose second argument says how many keys follow. */
export const COUNTED = `
bzmpop blmpop eval evalsha eval_ro evalsha_ro`;

/** The commands whose first argument says how many keys follow. */
export const COUNTED_FIRST = `
msetex sintercard zmpop zunion zinter zdiff zintercard lmpop`;

/** The commands whose first key comes after a subcommand. */
export const SUBCOMMANDS = `
bitop xgroup`;

/** The commands whose first key comes after the word STREAMS. */
export const STREAMS = `
xread xreadgroup`;

// The following lists have only commands that don't block.

/** The commands whose arguments are all keys. */
export const ALL_KEYS = `
mget pfcount pfmerge sinter sunion sdiff sinterstore sunionstore sdiffstore del unlink exists
touch keyrev`;

/** The commands whose arguments are keys, each followed by a value. */
export const KEYS_AND_VALUES = `
mset msetnx`;

/** The commands whose first two arguments are keys. */
export const TWO_KEYS = `
lcs smove zrangestore geosearchstore lmove rpoplpush rename renamenx copy`;

/** The commands with a key, and then a number that says how many keys follow. */
export const KEY_AND_COUNTED = `
zunionstore zinterstore zdiffstore`;
