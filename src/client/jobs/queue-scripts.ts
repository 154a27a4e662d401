import { NOW_US, REFUSE, Script } from '../context/script.ts';

/*
 * Every change of a queue is one of these scripts. queue-layout.ts describes the keys.
 *
 * A job belongs to the `holder` in its state. The scripts of a worker check that first, so a worker whose
 * job went to another one can change nothing.
 *
 * Taking a job usually counts its attempt, which saves a round trip. But the reply may be lost, or the
 * worker may die first. So for a last attempt, and after a worker has died, the job is only *reserved*,
 * and the attempt counts when the worker says that it starts.
 *
 * Idle workers block on the list `wake`, and each element wakes one of them. A worker that leaves due
 * jobs behind wakes the next one. Nothing happens in the cluster when a delay or a lease ends, so two
 * idle workers, the *watchers*, set their timeouts for that moment. Two, because one of them may hold the
 * lease. The work for a job therefore doesn't grow with the number of idle workers.
 */

/** The script flag that lets workers empty a queue that has filled `maxmemory`. */
const AT_MAXMEMORY = 'allow-oom';

const WAKE_ONE = `if call('EXISTS', wake) == 0 then call('RPUSH', wake, 1) end`;
const CLEAN_UP = `if call('EXISTS', waiting, running) == 0 then call('DEL', wake, watchers) end`;
const IS_NOT_HOLDER = `not (call('HGET', state, ARGV[1]) or ''):find('"holder":' .. ARGV[2], 1, true)`;

/** Adds a job. Arguments: id, payload, delay in ms. Returns 0 if a job with this id exists. */
export const ADD = new Script(
  ['jobs', 'waiting', 'wake'],
  `if call('HSETNX', jobs, ARGV[1], ARGV[2]) == 0 then return 0 end
  ${NOW_US}
  call('ZADD', waiting, now + ARGV[3] * 1000, ARGV[1])
  ${WAKE_ONE}
  return 1`,
);

/** The most jobs that one call of a script takes, recovers or lists. */
export const BATCH_MAX = 100;
/** A script returns no more jobs once their payloads are this long. */
const BATCH_BYTES = 256 * 1024;

export const LEASE_EXPIRED = 'its lease expired: the worker has died, or has lost the cluster';

/**
 * Lua that takes back the jobs whose leases have expired. Those without attempts left go into the
 * variable `dead`. Another job may have killed the worker, so a last attempt is repeated until that job
 * would be a suspect, too (taken-job.ts): twice at most, and never if it is the only attempt.
 */
const RECOVER = `
  local dead = {}
  local expired = call('ZRANGEBYSCORE', running, '-inf', now, 'LIMIT', 0, ${BATCH_MAX})
  for i, id in ipairs(expired) do
    local text = call('HGET', state, id) or ''
    local used, isReserved = numberIn(text, 'attempts'), text:find('"reserved":')
    call('ZREM', running, id)
    if not isReserved and used == attempts and numberIn(text, 'deaths') < math.min(2, used - 1) then
      used = used - 1
    end
    if isReserved or used < attempts then
      local deaths = numberIn(text, 'deaths') + (isReserved and 0 or 1)
      call('HSET', state, id, stateOf(used, '', deaths, text))
      call('ZADD', waiting, 0, id)
    else
      call('HSET', state, id, '{"attempts":' .. used .. ',"error":"${LEASE_EXPIRED}"}')
      call('ZADD', failed, now + i, id)
      dead[#dead + 1] = {id, used}
    end
  end`;

/** Lua that moves due jobs to the set `running`, and lists them in the variable `taken`. */
const CLAIM = `
  local taken = {}
  local ids = wanted > 0 and call('ZRANGEBYSCORE', waiting, '-inf', now, 'LIMIT', 0, wanted) or {}
  if #ids > 0 then
    local texts, states, leases, bytes, count = call('HMGET', state, unpack(ids)), {}, {}, 0, 0
    for i, id in ipairs(ids) do
      local payload, text = call('HGET', jobs, id), texts[i]
      -- The counts come first. Searching a long stack for them would use up the script's steps.
      text = text and text:sub(1, 80)
      count = i
      if payload then
        local at, used, deaths = #states, numberIn(text, 'attempts'), numberIn(text, 'deaths')
        local held = ',"holder":' .. holder
        if deaths > 0 or used + 1 >= attempts then
          held = held .. ',"reserved":true'
        else
          used = used + 1
        end
        states[at + 1], states[at + 2] = id, stateOf(used, held, deaths, text)
        leases[at + 1], leases[at + 2] = now + lease, id
        taken[#taken + 1] = {id, states[at + 2], payload}
        bytes = bytes + #payload
        if bytes > ${BATCH_BYTES} then break end
      end
    end
    call('ZREMRANGEBYRANK', waiting, 0, count - 1)
    if #taken > 0 then
      call('HSET', state, unpack(states))
      call('ZADD', running, unpack(leases))
    end
  end`;

/**
 * Gives a worker its next jobs, and tells it how long to wait if it has room for more.
 *
 * Arguments: worker, holder as JSON, number of jobs wanted (0: the worker leaves), attempts, lease in ms,
 * longest wait in ms. Returns the jobs taken, the jobs that have failed for good, and the wait in ms.
 */
export const TAKE = new Script(
  ['jobs', 'state', 'waiting', 'running', 'failed', 'wake', 'watchers'],
  `${NOW_US}
  local worker, holder, wanted, attempts = ARGV[1], ARGV[2], tonumber(ARGV[3]), tonumber(ARGV[4])
  local lease, wait = ARGV[5] * 1000, ARGV[6] * 1000
  local function numberIn(text, name) return tonumber(text and text:match(name .. '":(%d+)') or 0) end
  local function stateOf(used, held, deaths, old)
    return '{"attempts":' .. used .. held .. (deaths > 0 and ',"deaths":' .. deaths or '')
      .. (old and old:match(',"setbacks":%d+') or '') .. '}'
  end
  local function firstIn(key) return tonumber(call('ZRANGE', key, 0, 0, 'WITHSCORES')[2] or math.huge) end
  ${RECOVER}
  ${CLAIM}
  local due = firstIn(waiting)
  if due > now then due = math.min(due, firstIn(running)) end
  local watched = tonumber(call('ZSCORE', watchers, worker) or math.huge)
  if watched < math.huge then call('ZREM', watchers, worker) end
  local wakes = due <= now
  if due == math.huge then
    call('DEL', wake, watchers)
  elseif due > now then
    call('ZREMRANGEBYSCORE', watchers, '-inf', now)
    local count = call('ZCOUNT', watchers, '-inf', due)
    local watches = count < 2 and #taken < wanted
    -- The others come a little later, in case both watchers die.
    wait = math.min(wait, due - now + (watches and 0 or lease * (1 + math.random()) / 2))
    if watches then
      call('ZADD', watchers, now + wait, worker)
      count = count + 1
    end
    -- A watcher that has changed nothing wakes no other, or a single worker would keep waking itself.
    wakes = count < 2 and not (watches and #taken == 0 and watched <= due)
  end
  if wakes then
    ${WAKE_ONE}
    -- The closing connection of a worker that leaves may still take one element.
    if wanted == 0 and call('LLEN', wake) < 2 then call('RPUSH', wake, 1) end
  end
  return {taken, dead, due <= now and 0 or math.ceil(wait / 1000)}`,
  AT_MAXMEMORY,
);

/**
 * Extends a job's lease. Arguments: id, holder as JSON, lease in ms, and the new state if a reserved job
 * starts. Returns 0 if the worker has lost the job.
 */
export const RENEW = new Script(
  ['state', 'running'],
  `if ${IS_NOT_HOLDER} then return 0 end
  ${NOW_US}
  if ARGV[4] then call('HSET', state, ARGV[1], ARGV[4]) end
  call('ZADD', running, now + ARGV[3] * 1000, ARGV[1])
  return 1`,
  AT_MAXMEMORY,
);

/** Removes a finished job. Arguments: id, holder. If the worker has lost the job, the error undoes the
 *  whole transaction. */
export const FINISH = new Script(
  ['jobs', 'state', 'waiting', 'running', 'wake', 'watchers'],
  `if ${IS_NOT_HOLDER} then ${REFUSE} end
  call('HDEL', state, ARGV[1])
  call('HDEL', jobs, ARGV[1])
  call('ZREM', running, ARGV[1])
  ${CLEAN_UP}`,
  AT_MAXMEMORY,
);

/**
 * Ends an attempt that hasn't finished its job. Arguments: id, holder, next state, and where the job goes:
 * `failed`, `first`, or a delay in ms. Returns 0 if the worker has lost the job.
 */
export const PUT_BACK = new Script(
  ['state', 'waiting', 'running', 'failed', 'wake', 'watchers'],
  `if ${IS_NOT_HOLDER} then return 0 end
  ${NOW_US}
  call('ZREM', running, ARGV[1])
  call('HSET', state, ARGV[1], ARGV[3])
  if ARGV[4] == 'failed' then
    call('ZADD', failed, now, ARGV[1])
    ${CLEAN_UP}
  else
    call('ZADD', waiting, ARGV[4] == 'first' and 0 or now + ARGV[4] * 1000, ARGV[1])
    ${WAKE_ONE}
  end
  return 1`,
  AT_MAXMEMORY,
);

/** Queues a failed job again. Argument: id. Returns 0 unless the job has failed for good. */
export const RETRY = new Script(
  ['state', 'waiting', 'failed', 'wake'],
  `if call('ZREM', failed, ARGV[1]) == 0 then return 0 end
  ${NOW_US}
  call('HDEL', state, ARGV[1])
  call('ZADD', waiting, now, ARGV[1])
  ${WAKE_ONE}
  return 1`,
  AT_MAXMEMORY,
);

const removal = (guard: string) =>
  new Script(
    ['jobs', 'state', 'waiting', 'running', 'failed', 'wake', 'watchers'],
    `${guard}
    local count = call('HDEL', jobs, ARGV[1])
    call('HDEL', state, ARGV[1])
    for _, key in ipairs({waiting, running, failed}) do call('ZREM', key, ARGV[1]) end
    ${CLEAN_UP}
    return count`,
  );

/** Removes a job in any state. Argument: id. Returns 0 if there is no such job. */
export const REMOVE = removal('');

/** Like `REMOVE`, but only if the job is in this part of the queue. */
export const removeFrom = (part: 'waiting' | 'running' | 'failed'): typeof REMOVE =>
  removal(`if not call('ZSCORE', ${part}, ARGV[1]) then return 0 end`);

/** Returns the numbers of waiting, delayed, running and failed jobs. */
export const COUNT = new Script(
  ['waiting', 'running', 'failed'],
  `${NOW_US}
  local due = call('ZCOUNT', waiting, '-inf', now)
  return {due, call('ZCARD', waiting) - due, call('ZCARD', running), call('ZCARD', failed)}`,
);

/** Returns the payloads and states of jobs, for as many of them as fit into a reply. Arguments: ids. */
export const DESCRIBE = new Script(
  ['jobs', 'state'],
  `local found, bytes = {}, 0
  for i, id in ipairs(ARGV) do
    found[i] = {call('HGET', jobs, id), call('HGET', state, id)}
    bytes = bytes + #(found[i][1] or '') + #(found[i][2] or '')
    if bytes > ${BATCH_BYTES} then break end
  end
  return found`,
);

/** Returns a job's stage, score, payload and state, or nothing if there is no such job. Argument: id. */
export const GET = new Script(
  ['jobs', 'state', 'waiting', 'running', 'failed'],
  `${NOW_US}
  local id, stages = ARGV[1], {'waiting', 'running', 'failed'}
  local payload = call('HGET', jobs, id)
  for i, key in ipairs({waiting, running, failed}) do
    local score = payload and call('ZSCORE', key, id)
    if score then
      local stage = key == waiting and tonumber(score) > now and 'delayed' or stages[i]
      return {stage, score, payload, call('HGET', state, id)}
    end
  end`,
);

/** Returns the ids and states of those jobs that have this holder. Arguments: holder as JSON, ids. */
export const HELD_BY = new Script(
  ['state'],
  `local found = {}
  for i = 2, #ARGV do
    local text = call('HGET', state, ARGV[i]) or ''
    if text:find('"holder":' .. ARGV[1], 1, true) then found[#found + 1] = {ARGV[i], text} end
  end
  return found`,
);
