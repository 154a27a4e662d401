import { type Duration, msOf } from '../duration.ts';
import { countOf, keyOf, type Plain } from './arguments.ts';
import type { Caller } from './caller.ts';
import { NOW_MS, Script } from './script.ts';
import type { OptionNames } from './unknown-options.ts';

export interface LimitOptions {
  /** How many calls are allowed within any time span of the length `per`. */
  readonly count: number;
  readonly per: Duration;
}

export interface LimitResult {
  readonly allowed: boolean;
  /** How many more calls would be allowed now. */
  readonly remaining: number;
  /** In how many ms a call would be allowed again; 0 if this one was. */
  readonly retryAfter: number;
}

const OPTIONS: OptionNames<LimitOptions> = { count: true, per: true };

/*
 * A sliding window log. The key is a sorted set with one member for each allowed call, scored by its time
 * in ms. This is a stored format. A fixed window or a token bucket would need less memory, but both let
 * up to twice the count through in one time span.
 */
const LIMIT = new Script(
  ['log'],
  `${NOW_MS}
  local count, per = tonumber(ARGV[1]), tonumber(ARGV[2])
  local used = call('ZCARD', log)
  -- After a removal, maxmemory would no longer stop the script. It has to stop new keys.
  if used > 0 then used = used - call('ZREMRANGEBYSCORE', log, '-inf', now - per) end
  if used >= count then
    local oldest = call('ZRANGE', log, used - count, used - count, 'WITHSCORES')[2]
    return {0, 0, oldest - now + per}
  end
  -- Two calls can only get the same member if they differ in their options.
  local member = now .. ':' .. used
  while call('ZADD', log, 'NX', now, member) == 0 do member = member .. '+' end
  call('PEXPIRE', log, ARGV[2])
  return {1, count - used - 1, 0}`,
);

export async function limit(
  caller: Caller,
  key: Plain,
  options: LimitOptions,
): Promise<LimitResult> {
  const log = keyOf(key);
  caller.options.check('limit', options, OPTIONS);
  const args = [countOf(options?.count, 'count'), msOf(options.per, 'per')];
  const [allowed, remaining, retryAfter] = await caller.call<[number, number, number]>(
    LIMIT.command(() => log, args),
  );
  return { allowed: allowed === 1, remaining, retryAfter };
}
