import { countOf, keyOf, type Plain } from '../checks/arguments.ts';
import { checkedOptions, duration, type OptionRules } from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import { NOW_MS, Script } from '../context/script.ts';
import { type Duration, msOf } from '../duration.ts';
import { sentBy } from '../requests/method-names.ts';

/** The options of `db.limit`. */
export interface LimitOptions {
  /** How many calls are allowed within any time span of the length `per`. */
  readonly count: number;
  readonly per: Duration;
}

/** What `db.limit` has decided. */
export interface LimitResult {
  readonly allowed: boolean;
  /** How many more calls would be allowed now. */
  readonly remaining: number;
  /** In how many ms a call would be allowed again; 0 if this one was. */
  readonly retryAfter: number;
}

const OPTIONS: OptionRules<LimitOptions> = { count: countOf, per: duration };

/** Splits a stored call (see below) around its time, which a restore that resets the clock moves. */
export const LIMITED_CALL = /^(limit:\d+:)(\d{15})(:\d+)$/;

/*
 * A sliding window log. A fixed window or a token bucket would need less memory, but both let up to twice
 * the count through in one time span.
 *
 * The key is a sorted set with one member for each allowed call: `limit:PER:TIME:NUMBER`, with both times
 * in ms. All scores are 0 and TIME has 15 digits, so the calls with one `per` are a range of their own,
 * oldest first. This is a stored format.
 */
const LIMIT = new Script(
  ['log'],
  `${NOW_MS}
  local count, per, prefix = tonumber(ARGV[1]), tonumber(ARGV[2]), 'limit:' .. ARGV[2] .. ':'
  local function at(ms) return prefix .. string.format('%015.0f', math.max(ms, 0)) end
  local first, last, used = '[' .. prefix, '(' .. prefix .. ':', 0
  -- After a removal, maxmemory would no longer stop the script. It has to stop new keys.
  if call('ZCARD', log) > 0 then
    -- If both ends belong to a limit, so does everything between them.
    for index = -1, 0 do
      local found = call('ZRANGE', log, index, index, 'WITHSCORES')
      if found[2] ~= '0' or not found[1]:find('^limit:%d+:%d+:') then
        return redis.error_reply('WRONGTYPE the key holds a sorted set that is no rate limit')
      end
    end
    call('ZREMRANGEBYLEX', log, first, '(' .. at(now - per + 1))
    used = call('ZLEXCOUNT', log, first, last)
  end
  if used >= count then
    local oldest = call('ZRANGEBYLEX', log, first, last, 'LIMIT', used - count, 1)[1]
    return {0, 0, oldest:sub(#prefix + 1, #prefix + 15) - now + per}
  end
  call('ZADD', log, 0, at(now) .. ':' .. used)
  -- The key has to outlast its longest limit. If the removal has emptied it, it has no TTL now.
  if call('PTTL', log) < per then call('PEXPIRE', log, ARGV[2]) end
  return {1, count - used - 1, 0}`,
);

export async function limit(
  caller: Caller,
  key: Plain,
  options: LimitOptions,
): Promise<LimitResult> {
  const log = keyOf(key);
  const { count, per } = checkedOptions('limit', options, OPTIONS);
  const args = [countOf(count, 'count'), msOf(per, 'per')];
  const [allowed, remaining, retryAfter] = await caller.call<[number, number, number]>(
    sentBy(
      'db.limit',
      LIMIT.command(() => log, args),
    ),
  );
  return { allowed: allowed === 1, remaining, retryAfter };
}
