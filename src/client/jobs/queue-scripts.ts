import { NOW_US, REFUSE, Script } from '../context/script.ts';

/*
 * Every change of a queue is one of these scripts. queue-layout.ts describes the keys.
 *
 * A job belongs to the worker that last wrote its `state`. The scripts of a worker compare that value
 * first, so a worker whose job went to another one can change nothing.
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
const IS_NOT_HOLDER = `call('HGET', state, ARGV[1]) ~= ARGV[2]`;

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

/** Lua that takes back the jobs whose leases have expired. Those without attempts left go into the
 *  variable `dead`. */
const RECOVER = `
  local dead = {}
  local expired = call('ZRANGEBYSCORE', running, '-inf', now, 'LIMIT', 0, ${BATCH_MAX})
  for i, id in ipairs(expired) do
    local used = attemptsIn(call('HGET', state, id))
    call('ZREM', running, id)
    if used < attempts then
      call('HSET', state, id, '{"attempts":' .. used .. '}')
      -- One of several jobs may kill its worker each time. Random delays separate the others from it.
      local isSuspect = used > 1 and #expired > 1
      call('ZADD', waiting, isSuspect and now + math.floor(math.random() * lease) or 0, id)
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
      local payload, attempt = call('HGET', jobs, id), attemptsIn(texts[i]) + 1
      count = i
      if payload then
        local at = #states
        states[at + 1], states[at + 2] = id, '{"attempts":' .. attempt .. ',"holder":' .. holder .. '}'
        leases[at + 1], leases[at + 2] = now + lease, id
        taken[#taken + 1] = {id, attempt, payload}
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
  local function attemptsIn(text) return text and tonumber(text:match('%d+')) or 0 end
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

/** Extends a job's lease. Arguments: id, state, lease in ms. Returns 0 if the worker has lost the job. */
export const RENEW = new Script(
  ['state', 'running'],
  `if ${IS_NOT_HOLDER} then return 0 end
  ${NOW_US}
  call('ZADD', running, now + ARGV[3] * 1000, ARGV[1])
  return 1`,
  AT_MAXMEMORY,
);

/** Removes a finished job. Arguments: id, state. If the worker has lost the job, the error undoes the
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
 * Ends an attempt that hasn't finished its job. Arguments: id, state, next state, and where the job goes:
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

/** Removes a job in any state. Argument: id. Returns 0 if there is no such job. */
export const REMOVE = new Script(
  ['jobs', 'state', 'waiting', 'running', 'failed', 'wake', 'watchers'],
  `local count = call('HDEL', jobs, ARGV[1])
  call('HDEL', state, ARGV[1])
  for _, key in ipairs({waiting, running, failed}) do call('ZREM', key, ARGV[1]) end
  ${CLEAN_UP}
  return count`,
);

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
    bytes = bytes + #(found[i][1] or '')
    if bytes > ${BATCH_BYTES} then break end
  end
  return found`,
);
