/** The commands that add elements to a collection, by its type in an export. */
export const ADDING = {
  hash: 'HSET',
  set: 'SADD',
  zset: 'ZADD',
  list: 'RPUSH',
  stream: 'XADD',
} as const;

/**
 * Adds elements to a key. The arguments are the command, whether an existing key is kept, how many
 * elements were added before, when the key expires, the number of fields that expire, these with their
 * times, and the elements. It can be retried: a list that has become longer already has them.
 */
export const ADD_ELEMENTS = `
local key, command, keeps, before, expiresAt = KEYS[1], ARGV[1], ARGV[2] == '1', ARGV[3], ARGV[4]
local first = 6 + 2 * ARGV[5]
if before == '0' then
  if keeps and redis.call('EXISTS', key) == 1 then return false end
  redis.call('DEL', key)
elseif command == 'RPUSH' and redis.call('LLEN', key) ~= tonumber(before) then
  return redis.status_reply('OK')
end
-- Each element of a stream is a command: the number of its words, and the words without the key.
local at = first
while command == 'XADD' and at <= #ARGV do
  local last = at + ARGV[at]
  local words = {unpack(ARGV, at + 1, last)}
  table.insert(words, words[1] == 'XGROUP' and 3 or 2, key)
  local reply = redis.pcall(unpack(words))
  local text = type(reply) == 'table' and reply.err or ''
  local isRepeated = string.find(text, 'equal or smaller') or string.find(text, 'BUSYGROUP')
  if text ~= '' and not isRepeated then return reply end
  at = last + 1
end
for from = command == 'XADD' and #ARGV + 1 or first, #ARGV, 1000 do
  redis.call(command, key, unpack(ARGV, from, math.min(from + 999, #ARGV)))
end
for at = 6, first - 1, 2 do
  redis.call('HPEXPIREAT', key, ARGV[at], 'FIELDS', 1, ARGV[at + 1])
end
if expiresAt ~= '' then redis.call('PEXPIREAT', key, expiresAt) end
return redis.status_reply('OK')`;

/** Renames a complete collection from its temporary key to its real one. A retry notices that this is
 *  already done. */
export const FINISH = `
local unfinished, key, keeps, expiresAt = KEYS[1], KEYS[2], ARGV[1] == '1', ARGV[2]
if redis.call('EXISTS', unfinished) == 0 then return redis.status_reply('OK') end
if keeps and redis.call('EXISTS', key) == 1 then
  redis.call('DEL', unfinished)
  return false
end
redis.call('RENAME', unfinished, key)
if expiresAt ~= '' then redis.call('PEXPIREAT', key, expiresAt) end
return redis.status_reply('OK')`;
