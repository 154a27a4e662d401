import { rulesAt } from '../../../src/kv/earlier/levels.ts';
import type { Rules } from '../../../src/kv/rules.ts';
import { type Request, transaction, type Word, type Writer, wordsOf } from './writer.ts';

/*
 * A witness of a rule (src/kv/rules.ts) writes entries that leave different data with the rule's former
 * value than with its later one. It runs in the releases on both sides of that change. It never says what
 * it expects: the release decides that. ../rules.test.ts checks that each witness works.
 */

type Witness = (writer: Writer, key: string) => Promise<unknown>;

const MIB = 2 ** 20;
const repeated = <T>(count: number, item: T): T[] => Array(count).fill(item);
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at + 1);
const script = (source: string, ...args: Word[]): Word[] => ['EVAL', source, 0, ...args];

/** Lua that stores the beginning of `reply` as a text in the key ARGV[1]. */
const STORE_REPLY = `
  local function text(value)
    if type(value) ~= 'table' then return string.sub(tostring(value), 1, 200) end
    local parts = { value.err or value.ok or #value }
    for i = 1, math.min(#value, 20) do parts[i + 1] = text(value[i]) end
    return '[' .. table.concat(parts, ' ') .. ']'
  end
  redis.call('SET', ARGV[1], text(reply))`;

/** Runs commands, and stores the reply to the last one. A script does that, so no node can refuse the
 *  command before it is in the log. */
const replyTo =
  (...requests: readonly Request[]): Witness =>
  async (writer, key) => {
    const all = requests.map((request) => wordsOf(request).map((word) => word.replace('@', key)));
    const last = all.pop()!;
    if (all.length > 0) await writer.run(...all);
    await writer.run(
      script(`local reply = redis.pcall(unpack(ARGV, 2)) ${STORE_REPLY}`, key, ...last),
    );
  };

/** Stores the value of a Lua expression, or its error. */
const luaValue =
  (expression: string): Witness =>
  (writer, key) =>
    writer.ask(
      script(`local reply = { pcall(function() return ${expression} end) } ${STORE_REPLY}`, key),
    );

/** Sends requests that may fail. */
const effectOf =
  (...requests: readonly Request[]): Witness =>
  async (writer, key) => {
    for (const request of requests)
      await writer.ask(wordsOf(request).map((word) => word.replaceAll('@', key)));
  };

/** @param kind the bits that mark the kind of session */
async function newSession(writer: Writer, kind: number): Promise<string> {
  const id = Buffer.from(await writer.run<string>('ONCE OPEN'), 'hex');
  id[9]! |= kind;
  return id.toString('hex');
}

/** Lets a session store the reply to a request. */
const inSession = async (writer: Writer, request: Request, kind = 0) =>
  writer.ask(['ONCE', await newSession(writer, kind), 1, ...wordsOf(request)]);
const [FOLLOWER, ORDERED] = [0x80, 0xc0];

/** The key `big` has 1 MiB while the witness runs. */
const withBig =
  (witness: Witness): Witness =>
  async (writer, key) => {
    await writer.run(['SETRANGE', 'big', MIB - 1, 'x']);
    await witness(writer, key);
    await writer.run('DEL big');
  };

/** A setting has this value while the witness runs. */
const withSetting =
  (name: string, value: Word, witness: Witness): Witness =>
  async (writer, key) => {
    const [, before] = await writer.run<string[]>(`CONFIG GET ${name}`);
    await writer.run(['CONFIG', 'SET', name, value]);
    await witness(writer, key);
    await writer.run(['CONFIG', 'SET', name, before!]);
  };

const after =
  (requests: readonly Request[], witness: Witness): Witness =>
  async (writer, key) => {
    await writer.run(...requests.map((one) => wordsOf(one).map((word) => word.replace('@', key))));
    await witness(writer, key);
  };

/**
 * Searches for the most idle steps that a script can take besides running some Lua. Each attempt that
 * stays within the limit on steps leaves a mark, so any other cost changes the marks.
 * @param idle Lua that takes more steps the higher `n` is
 */
const stepsLeftBy =
  (lua: string, nMax: number, idle = 'for i = 1, n do end'): Witness =>
  async (writer, key) => {
    const source = `local n = tonumber(ARGV[2]) ${idle} ${lua.replaceAll('@', key)}
      redis.call('APPEND', ARGV[1], ARGV[2] .. ' ')`;
    for (let [fits, fails] = [-1, nMax]; fails - fits > 1;) {
      const n = Math.floor((fits + fails) / 2);
      if ((await writer.ask(script(source, key, n))).startsWith('-')) fails = n;
      else fits = n;
    }
  };

/** Leaves marks of what some Lua costs, from feature level 8 on. */
const costOf = (lua: string, stepsMax = 4096): Witness =>
  withSetting('script-steps-max', stepsMax, stepsLeftBy(lua, stepsMax));

/** At feature level 7, counting the bits of one byte costs as much as the whole string, but is quick. */
const IDLE_AT_LEVEL_7 = `for i = 1, n / 32768 do redis.call('BITCOUNT', 'big', 0, 0) end
  for i = 1, n % 32768 do end`;
const costAtLevel7 = (lua: string): Witness =>
  withBig(stepsLeftBy(lua, 1024 * 32_768, IDLE_AT_LEVEL_7));

const thirtyMillionStepsAtLevel7 = withBig(
  effectOf(script(`local n = 3e7 ${IDLE_AT_LEVEL_7} redis.call('INCR', '@')`)),
);

const asUser =
  (rules: string, witness: Witness): Witness =>
  (writer, key) =>
    writer.asUser(key, rules.replaceAll('~@', `~${key}`), (user) => witness(user, key));

const streamOf = (entries: number): Request[] => [
  transaction(...numbers(entries).map((id) => `XADD @:stream ${id}-0 n ${id}`)),
  'XGROUP CREATE @:stream group 0',
];

/** Adds keys until the nodes' memory is full, runs the witness, and deletes them. */
const inFullMemory =
  (witness: Witness): Witness =>
  async (writer, key) => {
    const fillers: string[] = [];
    do fillers.push(`filler:${fillers.length}`);
    while (!(await writer.ask(['SETRANGE', fillers.at(-1)!, MIB - 1, 'x'])).startsWith('-OOM'));
    await witness(writer, key);
    await writer.run(['DEL', ...fillers]);
  };

/** The witnesses of these rules fill the nodes' memory, so the nodes should have little. */
export const MEMORY_RULES: readonly (keyof Rules)[] = [
  'boundedScripts',
  'fullMemoryError',
  'boundedGrowth',
];

export const WITNESSES: { readonly [Rule in keyof Rules]?: Witness } = {
  readingBitfields: asUser('+@all %R~bits ~@', replyTo('BITFIELD bits GET u8 0')),
  feedsBeginWithPermission: asUser('+@all ~@', effectOf('SET @ 1')),
  markedResults: (writer, key) => inSession(writer, `SETRANGE ${key} 99999999 x`),
  followerSessionIds: (writer, key) => inSession(writer, `INCR ${key}`, FOLLOWER),
  orderedSessions: (writer, key) => inSession(writer, `INCR ${key}`, ORDERED),
  orderedReplyRoom: withBig(async (writer, key) => {
    const ids: string[] = [];
    while (ids.length < 24) ids.push(await newSession(writer, ORDERED));
    // In one pipeline, because a session loses its room after some idle seconds.
    await writer.askAll([
      ...ids.map((id) => ['ONCE', id, 1, ...transaction(`INCR ${key}`, 'GET big')]),
      ...ids.map((id) => `ONCE ${id} 2 ACK 1 INCR ${key}`),
    ]);
  }),
  longOrderedReplies: withBig((writer, key) =>
    inSession(writer, transaction(`INCR ${key}`, ...repeated(6, 'GET big')), ORDERED),
  ),
  completeKeyEvents: effectOf(
    'HSET @ a 1 b 2',
    'HSETEX @ PXAT 1 FIELDS 1 a 3',
    'HSETEX @:new PXAT 1 FIELDS 1 a 3',
  ),
  databases: replyTo('SET @:source 1', 'COPY @:source @:copy DB 1'),

  fullScanPages: (writer, key) => inSession(writer, transaction(`INCR ${key}`, 'SCAN 0 COUNT 1')),
  indexedScans: replyTo('SCAN 0 MATCH snapshot:t* COUNT 10'),
  skipsHiddenKeys: withSetting(
    'script-steps-max',
    4096,
    asUser('+@all ~@', stepsLeftBy("redis.call('KEYS', '*')", 4096)),
  ),
  fieldExpiryAtZero: effectOf(
    'HSET @ a 1 b 2 c 3 d 4',
    'HPEXPIREAT @ 0 FIELDS 1 a',
    'HGETEX @ PXAT 0 FIELDS 1 b',
    'HSETEX @ PXAT 0 FIELDS 1 c 5',
  ),
  farBits: replyTo('GETBIT @:bits 4000000000'),
  bitArgumentsCountedFirst: replyTo('SET @:bits a', 'BITCOUNT @:bits x 1 BIT more'),
  claimingReads: after(streamOf(1), replyTo('XREADGROUP GROUP group c CLAIM 1 STREAMS @:stream >')),
  reversesUnsortedLists: effectOf('RPUSH @ 2 3 1', 'SORT @ BY nosort DESC STORE @:sorted'),
  anyConstantBy: effectOf(
    'RPUSH @ 2 3 1',
    'MSET @:1 1 @:2 2 @:3 3',
    'SORT @ BY nosort BY @:* STORE @:sorted',
  ),
  roundsScaledDistances: replyTo('GEOADD @:places 0 0 a 112.543 10 b', 'GEODIST @:places a b FT'),
  loginAdvice: replyTo(transaction('CONFIG SET requirepass secret')),
  wholeSetPops: after(
    numbers(20).map((n) => script(`redis.call('SADD', '@:set', string.rep('x', 10 ^ 6) .. ${n})`)),
    effectOf(
      'SPOP @:set 19',
      script("redis.call('SET', '@', redis.call('SCARD', '@:set'))"),
      'DEL @:set',
    ),
  ),

  exactMaxmemory: after(['SET @ long'], withSetting('maxmemory', 1, effectOf('SET @ tiny'))),
  maxmemoryMargin: after(
    ['RPUSH @:jobs a b'],
    withSetting('maxmemory', 1, effectOf(transaction('LPOP @:jobs', `SET @ ${'x'.repeat(200)}`))),
  ),
  leaseWrites: replyTo('SET @:lock me NX PXAT 7258118400000 LEASE'),
  // A script may add data after its first delete.
  boundedScripts: inFullMemory(
    effectOf(
      script(`redis.call('DEL', '@') redis.call('INCR', '@')
        for i = 1, 5 do redis.call('SETRANGE', '@:' .. i, 2 ^ 20 - 1, 'x') end`),
      ['DEL', ...numbers(5).map((n) => `@:${n}`)],
    ),
  ),
  fullMemoryError: inFullMemory((writer, key) =>
    writer.run(
      script(
        `local reply = redis.pcall('INCR', ARGV[1]) redis.call('DEL', ARGV[1]) ${STORE_REPLY}`,
        key,
      ),
    ),
  ),
  // A consumer may hold any number of pending entries.
  boundedGrowth: after(
    [
      script("for i = 1, 4100 do redis.call('XADD', ARGV[1], i, 'f', 'v') end", '@'),
      'XGROUP CREATE @ g 0',
    ],
    inFullMemory(
      effectOf(
        'XREADGROUP GROUP g c STREAMS @ >',
        script(
          `local reply = redis.call('XPENDING', ARGV[1], 'g')[1] redis.call('DEL', ARGV[1]) ${STORE_REPLY}`,
          '@',
        ),
      ),
    ),
  ),
  measuredWork: thirtyMillionStepsAtLevel7,
  costs: after(
    [['SETRANGE', '@:string', 9999, 'x']],
    costOf(
      `redis.call('GET', '@:string') redis.call('BITOP', 'NOT', '@:not', '@:string')
      local t = {} for i = 1, 100 do t[i] = i end
      redis.call('SADD', '@:set', unpack(t)) redis.call('SREM', '@:set', unpack(t))`,
      16_384,
    ),
  ),
  expiriesInPlace: after(
    [['SETRANGE', '@:string', 99_999, 'x']],
    costOf(
      "redis.call('PEXPIREAT', '@:string', '7258118400000') redis.call('PERSIST', '@:string')",
    ),
  ),
  editsCostTheirSize: after(
    [['SETRANGE', '@:string', 99_999, 'x']],
    costOf("redis.call('APPEND', '@:string', 'y') redis.call('SET', '@:string', 'z', 'NX')"),
  ),
  combinedBytesMax: withBig(
    effectOf(
      ['BITOP', 'AND', '@:all', ...repeated(33, 'big')],
      script("redis.call('SET', '@', redis.call('DEL', '@:all'))"),
    ),
  ),
  groupReadsStoreLast: after(
    streamOf(40),
    costOf(
      "redis.call('XREADGROUP', 'GROUP', 'group', 'c', 'COUNT', 1, 'STREAMS', '@:stream', '@:stream', '>', '>')",
    ),
  ),
  batchedRedelivery: after(
    [
      ...streamOf(1),
      ...repeated(4, ['XADD', '@:stream', '*', ...numbers(400)]),
      'XREADGROUP GROUP group c STREAMS @:stream >',
    ],
    costOf("redis.call('XREADGROUP', 'GROUP', 'group', 'c', 'STREAMS', '@:stream', 0)", 16_384),
  ),

  replyMeasure: after(
    [script("redis.call('HSET', '@:hash', 'f', string.rep('x', 2 ^ 20))")],
    async (writer, key) => {
      await replyTo(['HMGET', '@:hash', ...repeated(16, 'f')])(writer, key);
      await writer.run(`DEL ${key}:hash`);
    },
  ),
  limitOnAllReplies: effectOf(
    script(`redis.call('INCR', '@') local text, list = string.rep('x', 2 ^ 20), {}
      for i = 1, 61 do list[i] = text end return list`),
  ),
  oneReplyBudget: withBig(replyTo(['MGET', ...repeated(17, 'big')])),

  wholeTransactions: effectOf(transaction('INCR @', 'SETRANGE @:long 99999999 x')),
  nestedLimits: effectOf(
    transaction('INCR @', script("redis.pcall('TRANSACTION', 2, 'INCR', string.rep('k', 9000))")),
  ),
  fullSavepoints: effectOf(
    transaction(
      script("redis.call('TIME') redis.call('INCR', '@') error('undone')"),
      script("redis.call('SET', '@', redis.call('TIME')[2])"),
    ),
  ),
  stableSerials: effectOf(
    'SET @ 1',
    transaction('DEL @', 'SET @ 2'),
    script("redis.call('DEL', '@') redis.call('SET', '@', 3)"),
  ),
  guardsMax: replyTo(['TRANSACTION', ...repeated(1025, ['IFREV', 'k', 1]).flat(), 1, 'DBSIZE']),
  commandsPerGuard: replyTo(transaction(...repeated(1025, 'DBSIZE'))),
  transactionReplySizes: effectOf(
    transaction(...repeated(17, script("return { ok = string.rep('x', 2 ^ 20) }")), 'GETSET @ 1'),
  ),
  nestedUndo: effectOf(
    'MSET @ 1 @:inner 1',
    script(`redis.call('TRANSACTION', 3, 'EVAL', "redis.call('INCR', '@:inner')", 0)
      redis.call('INCR', '@') error('undone')`),
  ),
  undoWithoutMissingKeys: costAtLevel7("redis.call('DEL', 'a', 'b', 'c', 'd')"),

  luaEdition: luaValue('type(cjson), type(redis.setresp), pcall(redis.setresp, 3)'),
  limitOnScriptFrames: effectOf(
    script(
      `local t = {} t.a = t redis.call('SET', '@', type(${'('.repeat(70)}t${`${'.a'.repeat(60)})`.repeat(70)}))`,
    ),
  ),
  scriptsPayOnce: withBig(
    effectOf(
      transaction(
        ...repeated(
          3,
          script(
            "for i = 1, 1100 do redis.call('PEXPIREAT', 'big', '7258118400000') end redis.call('INCR', '@')",
          ),
        ),
      ),
    ),
  ),
  risingScriptTime: luaValue("redis.call('TIME'), redis.call('TIME')"),
  scriptCacheByUse: effectOf(
    transaction(...[...numbers(500), ...numbers(100), 501].map((n) => script(`return ${n}`))),
  ),
  scriptStepsSetting: thirtyMillionStepsAtLevel7,
  limitOnScriptCommands: luaValue("redis.pcall('EXISTS', string.rep('k', 13 * 2 ^ 20))"),
};

/** The rules whose values differ between two feature levels. */
export const rulesBetween = (one: number, other: number): (keyof Rules)[] =>
  (Object.keys(rulesAt()) as (keyof Rules)[]).filter(
    (rule) => rulesAt(one)[rule] !== rulesAt(other)[rule],
  );
