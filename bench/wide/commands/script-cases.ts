import { type Case, differing, type Family } from './case.ts';
import { shaOf } from './forms.ts';

const READ = 'return redis.call("GET", KEYS[1])';

/** A script that gets a number of steps as `n`, and a text as `s`. */
const lua = (title: string, body: string): Case => ({
  title: `Lua: ${title}`,
  commands: `EVAL 'local n, s, r = tonumber(ARGV[1]), ARGV[2], 0 ${body} return r' 0 {elements} {value}`,
});

const loop = (step: string): Case => lua(step, `for i = 1, n do ${step} end`);

const RECORDS = 'local t = {} for i = 1, n do t[i] = {id = i, name = s, score = i / 4} end';

const scripts: Family = {
  sizes: [
    { name: 'small', elements: 10, bytes: 24 },
    { name: 'large', elements: 2000, bytes: 200 },
  ],
  fill: ({ value }) => [
    ['SET', 'a', value],
    ['SCRIPT', 'LOAD', READ],
  ],
  cases: [
    ...['EVAL', 'EVAL_RO'].map((name) => `${name} '${READ}' 1 a`),
    ...['EVALSHA', 'EVALSHA_RO'].map((name) => ({
      title: `${name} of a GET`,
      commands: `${name} ${shaOf(READ)} 1 a`,
    })),
    `EVAL 'local v = redis.call("GET", KEYS[1]) if v == "{new}" then return 1 end return 0' 1 a`,
    ...[`SCRIPT LOAD '${READ}'`, `SCRIPT EXISTS ${shaOf(READ)}`],
    ...differing(`SCRIPT LOAD 'return {new}'; SCRIPT FLUSH`),
    ...['r = (r + i * 3) % 1000', 'r = math.floor(i / 3) + math.max(i, 7)'].map(loop),
    ...['r = math.pow(1.01, i % 50)', 'r = math.log(i)', 'r = math.exp(i % 9)'].map(loop),
    ...['r = math.sqrt(i) + math.fmod(i, 7)', 'r = bit.bxor(bit.lshift(i, 3), r)'].map(loop),
    ...['r = s .. i', 'r = tostring(i / 7)', 'r = tonumber("1" .. i)'].map(loop),
    ...['r = string.format("%d %s %.2f", i, s, i / 7)', 'r = s:sub(2, 9):upper()'].map(loop),
    ...['r = s:find("zz", 1, true)', 'r = s:match("(%a)q(%a*)")', 'r = s:gsub("a", "bb")'].map(
      loop,
    ),
    ...['r = s:rep(3):reverse():byte(2)', 'r = redis.sha1hex(s)', 'r = pcall(error, s)'].map(loop),
    ...['r = struct.unpack(">I4", struct.pack(">I4", i))', 'r = redis.call("GET", "a")'].map(loop),
    ...['r = redis.call("INCR", "n")', 'r = redis.call("HSET", "h", i, s)'].map(loop),
    lua('closures', 'for i = 1, n do r = (function(x) return x + i end)(r) end'),
    lua(
      'pairs',
      'local t = {} for i = 1, n do t["k" .. i] = i end for _, v in pairs(t) do r = r + v end',
    ),
    lua(
      'table.concat',
      'local t = {} for i = 1, n do table.insert(t, s) end r = #table.concat(t, ",")',
    ),
    lua(
      'table.sort',
      'local t = {} for i = 1, n do t[i] = i * 7919 % 1009 end table.sort(t) r = t[1]',
    ),
    lua('cjson', `${RECORDS} r = #cjson.decode(cjson.encode(t))`),
    lua('cmsgpack', `${RECORDS} r = #cmsgpack.unpack(cmsgpack.pack(t))`),
  ],
};

export const scriptFamilies: readonly Family[] = [scripts];
