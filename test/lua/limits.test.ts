import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Edition } from '../../src/lua/edition.ts';
import { createEnvironment } from '../../src/lua/environment.ts';
import { type ScriptLimits, STEPS_PER_SLICE, scriptLimits } from '../../src/lua/limits.ts';
import { LimitExceeded } from '../../src/lua/runtime/errors.ts';
import { Machine } from '../../src/lua/runtime/machine.ts';
import { slow } from '../amount.ts';
import { evaluate, replyText } from './scripts.ts';

const list = (name: string, count: number, separator: string) =>
  Array.from({ length: count }, (_, i) => name + i).join(separator);

/** Each script would run for ever, or use up the memory or the stack. */
const endless: readonly [source: string, limits: Partial<ScriptLimits>, error: RegExp][] = [
  ['while true do end', { stepsMax: 1000 }, /more than 1000 steps/],
  ['repeat until false', { stepsMax: 1000 }, /more than 1000 steps/],
  ['for i = 1, 1/0 do end', { stepsMax: 1000 }, /more than 1000 steps/],
  ['while true do pcall(error) end', { stepsMax: 1000 }, /more than 1000 steps/],
  ["return ('a?'):rep(30):find(('a?'):rep(30) .. 'b')", { stepsMax: 10_000 }, /10000 steps/],
  ["return ('a'):rep(100):find(('.-'):rep(20) .. 'b')", { stepsMax: 20_000_000 }, /20000000 steps/],
  ["local s = ('x'):rep(1e6) while true do if s < s .. 'a' then end end", {}, /allocates|steps/],
  ["local s = 'x' while true do s = s .. s end", {}, /allocates more than 268435456 bytes/],
  ["return ('x'):rep(1e15)", {}, /allocates more than/],
  ['local t = {} while true do t[#t + 1] = 1 end', { allocatedBytesMax: 1e6 }, /more than 1000000/],
  ['local t = {} while true do t = {t} end', { allocatedBytesMax: 1e6 }, /more than 1000000/],
  [
    'local f while true do f = function() return f end end',
    { allocatedBytesMax: 1e6 },
    /more than/,
  ],
  ['local function f() return 1 + f() end return f()', {}, /stack overflow/],
  ['local function f() return pcall(f) end return f()', {}, /stack overflow/],
  ['local t = {} for i = 1, 7000 do t[i] = pcall end pcall(unpack(t))', {}, /bytes of memory/],
  ['local t = {} for i = 1, 700 do t[i] = pcall end pcall(unpack(t))', {}, /stack overflow/],
  ['local m = {__tostring = tostring} return tostring(setmetatable(m, m))', {}, /stack overflow/],
  ['local t = {} t[1] = t return t', {}, /reply of the script is too large/],
  [
    "local t = {('x'):rep(1000)} for i = 1, 60 do t = {t, t} end return t",
    {},
    /reply of the script is too large/,
  ],
  [`return ${'('.repeat(300)}1${')'.repeat(300)}`, {}, /too many syntax levels/],
  [`return ${'{'.repeat(300)}${'}'.repeat(300)}`, {}, /too many syntax levels/],
  ['local a '.repeat(201), {}, /main function has more than 200 local variables/],
  [
    `${list('local a', 61, ' ')} function f() return ${list('a', 61, ' + ')} end`,
    {},
    /function at line 1 has more than 60 upvalues/,
  ],
  ['return 1 -- a comment', { sourceBytesMax: 10 }, /longer than 10 bytes/],
];

const nested = (open: string, inner: string, close: string, times: number) =>
  `local function f(n) ${open.repeat(times)} ${inner} ${close.repeat(times)} end return f(1)`;

/** Endless recursion that takes much of the JavaScript stack for each step. */
const recursions: readonly string[] = [
  'local function f(n) return 1 + f(n + 1) end return f(1)',
  `local function f(n) return ${'1 + ('.repeat(60)}f(n)${')'.repeat(60)} end return f(1)`,
  nested('if n then ', 'return 1 + f(n)', ' end', 45),
  nested('for i = 1, 2 do ', 'local t = {f(n)}', ' end', 45),
  nested('for _ in pairs({1}) do repeat do ', 'local n = #f(n)', ' end until nil end', 20),
  nested('type(', 'f(n)', ', 1, 1)', 40),
  nested('type(1, ', 'f(n)', ')', 40),
  nested('(""):rep(', 'f(n)', ', 1, 1)', 40),
  `local function f() return ${'{'.repeat(40)}f()${', 1, 1}'.repeat(40)} end f()`,
  `local function f() return ${'{a = '.repeat(40)}f()${'}'.repeat(40)} end f()`,
  'local function f() return pcall(f) end return f()',
  'local function f() table.sort({3, 2, 1}, f) end f()',
  "local function f() return (('x'):gsub('x', f)) end return f()",
  'local function f() for _ in f do end end f()',
  'local t = setmetatable({}, {}) getmetatable(t).__call = function() return t() end t()',
  'local m = {} m.__concat = function(a, b) return a .. b end return setmetatable({}, m) .. 1',
  'local m = {} m.__index = function(t, k) return t[k] end return setmetatable({}, m).x',
];

describe('a limit', () => {
  for (const [source, limits, error] of endless) {
    it(`ends ${source.slice(0, 60)}`, { skip: slow }, () => {
      assert.match(replyText(evaluate(source, { limits })), error);
    });
  }

  it('counts each look through a long string', () => {
    const looks = [
      's:sub(1, 1):find(s)',
      's:format()',
      'rawequal(s, 1)',
      'rawget({}, s)',
      'redis.error_reply(s)',
      "struct.unpack('s', s)",
      "struct.unpack('c1000000', s)",
      "struct.size('c1\\0' .. s)",
    ];
    // Creating the string takes 7813 steps.
    const stepsOf = (look: string, stepsMax: number) =>
      replyText(evaluate(`local s = ('%'):rep(1e6) ${look}`, { limits: { stepsMax } }));
    assert.equal(stepsOf('', 8000), 'nil');
    for (const look of looks) {
      const source = `local _ = ${look}`;
      assert.match(stepsOf(source, 15_000), /more than 15000 steps/, look);
    }
  });

  it('counts long lists, long keys and iterators, from the third edition on', {
    skip: slow,
  }, () => {
    for (const source of [
      "local function f(...) for i = 1, 300 do type(...) end end f(('x'):rep(7000):byte(1, -1))",
      `local a for i = 1, 1000 do ${'a, '.repeat(2000)} a = 1 end`,
      "local s, t = ('x'):rep(17000), {} for i = 100, 300 do t[s .. i] = 1 end",
      "local s = ('%%'):rep(2e5):format()",
      "for i = 1, 5000 do local _ = ('a'):gmatch('a') end",
    ]) {
      const textIn = (edition: Edition) =>
        replyText(evaluate(source, { edition, limits: { stepsMax: 100_000 } }));
      assert.equal(textIn(2), 'nil', source);
      assert.match(textIn(3), /more than 100000 steps/, source);
    }
  });

  it('ends recursion through calls with tables, which take two frames for one level', () => {
    for (const open of ['type{1, 1, ', 'type{a = ', '(""):rep{a = ']) {
      assert.match(
        replyText(evaluate(nested(open, 'f(n)', '}', 40))),
        /^-ERR stack overflow/,
        open,
      );
    }
  });

  it('runs the chains of fields that fitted on the stack of 0.11, below feature level 12', () => {
    const chain = `${'('.repeat(70)}t${`${'.a'.repeat(60)})`.repeat(70)}`;
    const limits = { countsFrames: false };
    assert.match(
      replyText(evaluate(`local t = {} t.a = t return type(${chain})`, { limits })),
      /table/,
    );
  });

  it('ends recursion long before the JavaScript stack does', () => {
    const limits = { callDepthMax: 1.5 * scriptLimits[2].callDepthMax };
    for (const source of recursions) {
      assert.match(replyText(evaluate(source, { limits })), /^-ERR stack overflow/, source);
    }
  });

  it('leaves room for very long lists', { skip: slow }, () => {
    const many = '1, '.repeat(300_000);
    const source = `local function f(...) return {x = 1, ...} end return #f(${many} 1)`;
    assert.equal(replyText(evaluate(source, { limits: { sourceBytesMax: 2 ** 20 } })), '300001');
  });

  it('cannot be caught', () => {
    const loop = 'while true do end';
    for (const source of [
      `pcall(function() ${loop} end) return 'caught'`,
      `xpcall(function() ${loop} end, function() return 1 end) return 'caught'`,
      `table.sort({2, 1}, function() ${loop} end) return 'caught'`,
    ]) {
      assert.match(replyText(evaluate(source, { limits: { stepsMax: 1000 } })), /1000 steps/);
    }
  });

  it('leaves the stack as it was after an error that pcall caught', { skip: slow }, () => {
    const source = `
      local function deep(n) if n == 0 then error('x') end return 1 + deep(n - 1) end
      for i = 1, 1000 do pcall(deep, 100) end
      return 'done'`;
    assert.equal(replyText(evaluate(source, { limits: { stepsMax: 5e6 } })), '"done"');
  });

  it('lets the host act now and then, without a change of the limit', () => {
    const environment = createEnvironment({}, 2);
    const stepsMax = 2.5 * STEPS_PER_SLICE;
    let calls = 0;
    const machine = new Machine(environment, { ...scriptLimits[2], stepsMax }, () => calls++);
    for (let i = 0; i < stepsMax; i += 100) machine.step(100);
    assert.deepEqual([machine.steps, calls], [stepsMax, 2]);
    assert.throws(() => machine.step(1), LimitExceeded);
  });

  it('counts the same steps in every run', () => {
    const source = `
      local t = {}
      for i = 1, 50 do t['k' .. i] = ('x'):rep(i):gsub('x', 'yy') end
      local n = 0
      for k, v in pairs(t) do n = n + #v end
      return n`;
    const stepsIn = (edition: Edition): number => {
      let [low, high] = [0, 100_000];
      while (high - low > 1) {
        const stepsMax = Math.floor((low + high) / 2);
        if (evaluate(source, { edition, limits: { stepsMax } }).kind === 'error') low = stepsMax;
        else high = stepsMax;
      }
      return high;
    };
    // A change of these numbers would make replicas of different versions disagree.
    assert.deepEqual([stepsIn(2), stepsIn(3)], [5497, 5498]);
  });
});
