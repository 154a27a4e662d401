import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { array, integer, type Reply } from '../../src/base/replies/reply.ts';
import { type Edition, NEWEST_EDITION } from '../../src/lua/edition.ts';
import { createEnvironment } from '../../src/lua/environment.ts';
import { STEPS_PER_SLICE, scriptLimits } from '../../src/lua/limits.ts';
import { redisLibrary } from '../../src/lua/redis/redis-library.ts';
import { ScriptRunner } from '../../src/lua/redis/redis-script.ts';
import { LuaTable } from '../../src/lua/runtime/table.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { runsAll, slow } from '../amount.ts';
import { longestSilence } from './native-work.ts';
import { evaluate, noCommands, replyText } from './scripts.ts';

installNodeNative();

/** Steps and other work have separate counts, and a step may call several of JavaScript's functions. */
const SILENCE_MAX = 6 * STEPS_PER_SLICE;
/** The length of the inputs. Handling one in a single piece exceeds SILENCE_MAX. */
const N = 300_000;

const LONG_REPLY = array(Array(N).fill(integer(1)));

/** Runs a script, and checks that it never works for long without a heartbeat. */
function checked(source: string, edition: Edition): Reply {
  let heartbeat = () => {};
  let reply: Reply | undefined;
  // A number is converted in one piece, so its limit is scaled down like the inputs.
  const limits = { ...scriptLimits[edition], numberBytesMax: N / 100 };
  const call = (args: Uint8Array[]) => (args.length === 2 ? LONG_REPLY : integer(1));
  const runner = new ScriptRunner(call, edition, limits, () => heartbeat());
  const script = runner.compile(`local N = ${N} ${source}`);
  assert.ok(script.kind === 'script', source);
  const silence = longestSilence((counted) => {
    heartbeat = counted;
    reply = runner.run(script, { sha: '', keys: [], argv: [], seed: 0 }).reply;
  });
  assert.ok(silence <= SILENCE_MAX, `${silence} units without a heartbeat: ${source.slice(-200)}`);
  return reply!;
}

/** The names of all functions that a script can reach from its global variables. */
function functionNames(edition: Edition): string[] {
  const redis = redisLibrary(noCommands, { respVersion: 2 }, edition);
  const { globals } = createEnvironment({ redis }, edition);
  const names: string[] = [];
  const visit = (table: LuaTable, prefix: string) =>
    table.forEach((key, value) => {
      if (typeof value === 'function') names.push(prefix + key);
      else if (value instanceof LuaTable && value !== globals) visit(value, `${prefix}${key}.`);
    });
  visit(globals, '');
  return names;
}

/** Every function gets these arguments, including one that is added later. */
const ARGUMENTS = ['text', 'digits, 16', "'a', text", 'list', 'list, 1, 1'];
const VALUES = `
  local text, digits, list = ('aB\\200\\n'):rep(N / 4), ('1'):rep(N), redis.call('long', 'list')`;

/** The inputs that are worst for particular functions and operators. Each script must succeed. */
const AWKWARD: readonly string[] = [
  "('aB'):rep(N):upper()",
  "('aB'):rep(N):lower()",
  "('%q'):format(('\\0'):rep(N))",
  "('%%'):rep(N):format()",
  "('a'):rep(10 * N):find('aab', 1, true)",
  "('a'):rep(N / 10):find(('a'):rep(300) .. 'b', 1, true)",
  "('a'):match('[' .. ('%d'):rep(N) .. ']')",
  "('a'):gsub('a', ('%%'):rep(N))",
  "('a'):gsub('()', ('%1'):rep(N))",
  "(('a'):rep(N) .. 'b' .. ('a'):rep(N)):match('^(a*)b%1')",
  "cjson.encode(('\\1'):rep(N))",
  "cjson.decode('\"' .. ('\\\\n'):rep(N) .. '\"')",
  "cjson.decode('\"' .. ('\\\\u00e4'):rep(N / 4) .. '\"')",
  "cjson.decode('[' .. ('null,'):rep(N / 4) .. '1]')",
  "cmsgpack.unpack('\\221\\0\\4\\0\\0' .. ('\\1'):rep(2 ^ 18))",
  "struct.pack(('x'):rep(N))",
  "struct.unpack(('x'):rep(N), ('x'):rep(N))",
  "tonumber((' '):rep(N) .. '1' .. (' '):rep(N), 2)",
  'table.insert({}, -N, 1)',
  "table.remove(redis.call('long', 'list'), 1)",
  "{ok = ('\\n'):rep(N)}",
  '(function() local t = {} for i = N, 1, -1 do t[i] = i end t.x = 1 end)()',
  '(function() local t = {} for i = 1, N do t[i] = {} end end)()',
];

const EDITIONS: readonly Edition[] = runsAll ? [2, NEWEST_EDITION] : [NEWEST_EDITION];

for (const edition of EDITIONS) {
  describe(`in edition ${edition}, the node can send heartbeats during`, () => {
    for (const name of functionNames(edition)) {
      it(name, { skip: slow }, () => {
        // Sorting takes a step for each comparison, and would need millions of them for the list.
        const all = name === 'table.sort' ? ARGUMENTS.slice(0, 3) : ARGUMENTS;
        const calls = all.map((args) => `pcall(${name}, ${args})`);
        checked(`${VALUES} ${calls.join(' ')}`, edition);
      });
    }
    for (const source of AWKWARD) {
      it(source, { skip: slow }, () =>
        assert.notEqual(checked(`return ${source}`, edition).kind, 'error'),
      );
    }
  });
}

describe('an operation that works in slices', () => {
  const run = (source: string) => replyText(evaluate(source));

  it('finds a text at every position around the end of a slice', () => {
    const source = `
      for _, wanted in ipairs({'bc', ('b'):rep(64), ('b'):rep(1000)}) do
        local border = math.ceil(2 ^ 18 / #wanted)
        for at = border - 3, border + 3 do
          local text = ('a'):rep(at) .. wanted
          for from = 1, 3 do if text:find(wanted, from, true) ~= at + 1 then return at end end
          if text:find(wanted, at + 2, true) then return -at end
        end
      end
      return 'all'`;
    assert.equal(run(source), '"all"');
  });

  it('compares, reverses and joins as on short inputs', () => {
    const source = `
      local s, t = ('abc'):rep(16384), {}
      assert(s < s .. 'a' and s <= s and not (s < s) and s .. 'a' < s .. '\\200' and not (s .. 'a' <= s))
      assert((s .. 'd'):reverse() == 'd' .. ('cba'):rep(16384))
      for i = 1, 40000 do t[i] = 'ab' end
      assert(table.concat(t, ', ') == ('ab, '):rep(39999) .. 'ab')
      assert((s .. '\\228\\255'):upper() == ('ABC'):rep(16384) .. '\\228\\255')
      return tonumber((' '):rep(20000) .. '0x' .. ('0'):rep(20000) .. 'fF ', 16)`;
    assert.equal(run(source), '255');
  });
});

it('a pattern that lacks its closing bracket costs steps for its length', () => {
  const source = "local p = '[' .. ('a'):rep(1e4) for i = 1, 100 do pcall(string.match, '', p) end";
  const limits = { stepsMax: 100_000 };
  assert.match(replyText(evaluate(source, { limits })), /more than 100000 steps/);
  assert.equal(replyText(evaluate(source, { limits, edition: 2 })), 'nil');
});
