import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, it } from 'node:test';
import { Worker } from 'node:worker_threads';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { runsAll, slow } from '../../amount.ts';
import { inTransaction } from '../generated/requests.ts';
import type { Result, Task } from './script-heap-program.ts';

/** Of a node's 256 MiB, this leaves 64 for everything besides scripts. */
const HEAP_MIB = 192;

async function apply(
  requests: Task['requests'],
  level = FEATURE_LEVEL,
  heapMib = HEAP_MIB,
): Promise<Result[]> {
  const worker = new Worker(new URL('./script-heap-program.js', import.meta.url), {
    workerData: { level, requests } satisfies Task,
    resourceLimits: { maxOldGenerationSizeMb: heapMib },
  });
  try {
    return (await once(worker, 'message'))[0];
  } finally {
    await worker.terminate();
  }
}

const evalOf = (source: string): string[] => ['EVAL', source, '0'];
const fill = (value: string): string => `local t = {} for i = 1, 1e9 do t[i] = ${value} end`;

const MANY_ERRORS =
  "local e,t={err=string.rep('x',1e6)..'\\n'},{} for i=1,5000 do t[i]=e end return t";

/** Each of these takes more than the heap without a limit on memory. */
const GREEDY: readonly string[] = [
  MANY_ERRORS,
  'local t={} while true do t[#t+1]={id=#t} end',
  ...(runsAll
    ? [
        ...['{}', 'function() return i end', "('y'):rep(3e7) .. i"].map(fill),
        ...["('a'):gmatch('a')", 'cjson.new()', "redis.status_reply('')"].map(fill),
        'local t = {} for i = 1, 1e9 do t[i + 0.5] = i + 0.5 end',
        `local s = ('x'):rep(1e6) ${fill('select(2, pcall(function() error(s) end)) t[i]:byte()')}`,
        'local t = {1} for i = 1, 60 do t = {t, t} end return t',
        "return cjson.decode('[' .. ('[[]],'):rep(2e6) .. '1]')",
        "return cmsgpack.unpack('\\221\\0\\255\\0\\0' .. ('\\145\\144'):rep(3e6))",
        "error(('\\n'):rep(1e8))",
        `local function f(n, ...) if n < 25 then return f(n + 1, ${'1,'.repeat(30_000)} ...) end
         return f(n, ...) end return f(0)`,
        `local function f(n) return {${'-n,'.repeat(20_000)} f(n + 0.5)} end return f(0.5)`,
        `local t = {} for i = 1, 5000 do t[i] = 'element' end
         for i = 1, 100 do redis.call('RPUSH', 'l', unpack(t)) end
         ${fill("redis.call('LRANGE', 'l', 0, -1)")}`,
      ]
    : []),
];

/** These fit, though they create much garbage or many short pieces. */
const LARGE: readonly string[] = [
  "local s = '' for i = 1, 20000 do s = s .. 'x' end return #s",
  'for i = 1, 900000 do local t = {id = i} end return 1',
  'local t = {} for i = 1, 500000 do t[i] = {id = i} end return #t',
  'local t = {} for i = 1, 2000000 do t[i] = i end return t',
  "local t = {} for i = 1, 250 do t[i] = ('x'):rep(1e6):sub(-20) end return #t",
  "return #(('x'):rep(5e6):gsub('y', ''))",
  "return #('%%'):rep(6e6):format()",
  "return #cjson.decode('\"' .. ('\\\\n'):rep(6e6) .. '\"')",
  "return #struct.pack(('x'):rep(6e6))",
  'local t = {} for i = 1, 2e6 do t[i] = true end return #cmsgpack.pack(t)',
  "for i = 1, 200000 do redis.call('SET', 'key:' .. i, i) end return 1",
];

/** Each has millions of characters that are replaced. `String.replace` would keep an object for each. */
const REPLACING: readonly string[] = [
  "error(('a\\n'):rep(1e7))",
  ...(runsAll
    ? [
        "return {ok = ('a\\n'):rep(1e7)}",
        "return #('%q'):format(('a\\n'):rep(1e7))",
        "return #cjson.encode(('a\\n'):rep(4e6))",
        "return #('aB'):rep(1e7):upper()",
        "redis.call('HSETEX', 'h', ('a\\n'):rep(1e7), 'FIELDS', 1, 'f', 'v')",
        "redis.call('EXPIRE', 'k', 1, ('a\\n'):rep(1e7))",
      ]
    : []),
];

describe(`with a heap of ${HEAP_MIB} MiB`, () => {
  for (const source of REPLACING) {
    it(`the node survives: ${source}`, { skip: slow }, async () => {
      const results = await apply([evalOf(source), ['SET', 'k', 'v']]);
      assert.deepEqual(results[1], { outcome: 'simple', hasChanged: true });
    });
  }

  for (const source of GREEDY) {
    it(`a script is stopped and undone: ${source.slice(0, 100)}`, { skip: slow }, async () => {
      const [result] = await apply([evalOf(`redis.call('SET', 'k', 'v') ${source}`)]);
      assert.match(result!.outcome, /bytes of memory|reply of the script is too large/);
      assert.equal(result!.hasChanged, false);
    });
  }

  it('long keys count against a script at level 8, whose undo keeps them on the heap', {
    skip: slow,
  }, async () => {
    const script = evalOf(
      "local s = ('x'):rep(8000) for i = 1, 1e9 do redis.call('SET', i .. s, '') end",
    );
    const [[before], [now]] = [await apply([script], 8), await apply([script])];
    assert.match(before!.outcome, /bytes of memory/);
    assert.match(now!.outcome, /allocates more than/);
    assert.ok(!before!.hasChanged && !now!.hasChanged);
  });

  it('a reply with gigabytes of errors is harmless at level 7, and the changes stay', {
    skip: slow,
  }, async () => {
    const results = await apply([evalOf(`redis.call('SET', 'k', 'v') ${MANY_ERRORS}`)], 7);
    const outcome = 'ERR the reply of the script is too large';
    assert.deepEqual(results, [{ outcome, hasChanged: true }]);
  });

  it('the messages of the scripts in one transaction count together', { skip: slow }, async () => {
    const script = evalOf(
      "local s = ('x'):rep(1e6) for i = 1, 50 do redis.call('PUBLISH', 'c', s) end",
    );
    const [result] = await apply([
      [
        'TRANSACTION',
        ...Array(5)
          .fill(['3', ...script])
          .flat(),
      ],
    ]);
    assert.match(result!.outcome, /bytes of memory/);
  });

  for (const source of runsAll ? LARGE : []) {
    it(`a script works: ${source}`, async () => {
      const [result] = await apply([evalOf(source)]);
      assert.match(result!.outcome, /^(integer|packed)$/);
    });
  }

  it('compiled scripts are forgotten', { skip: slow }, async () => {
    const sources = Array.from({ length: 40 }, (_, i) => `local a = ${i} ${'a=a '.repeat(16_000)}`);
    for (const { outcome } of await apply(sources.map(evalOf))) assert.equal(outcome, 'null');
  });
});

describe('long replies leave a heap of 256 MiB to a script', { skip: slow }, () => {
  // Only two strings of this length fit into a page of the heap, which wastes a third of it.
  const set = ['SET', 'v', 'x'.repeat(87_500)];
  const GET = "redis.call('GET', 'v')";
  const KEEP = `local t = {} for i = 1, 1500 do t[i] = ${GET} end`;

  for (const level of [8, FEATURE_LEVEL]) {
    it(`after them in a transaction, at level ${level}`, async () => {
      const earlier = evalOf(`return ${level === 8 ? GET : `{ok = ${GET}}`}`);
      const transaction = inTransaction([...Array(700).fill(earlier), evalOf(KEEP)]);
      assert.equal((await apply([set, transaction], level, 256))[1]!.outcome, 'array');
    });
  }

  it('that asks for them', async () => {
    const keys = "local k = {} for i = 1, 700 do k[i] = 'v' end";
    const script = evalOf(`${KEEP} ${keys} redis.call('MGET', unpack(k))`);
    assert.match((await apply([set, script], FEATURE_LEVEL, 256))[1]!.outcome, /bytes of memory/);
  });
});
