import type { TestMachine } from '../test-machine.ts';
import { plain } from '../test-machine.ts';

/**
 * Fixed scripts whose replies must never change within a feature level. Don't edit the lists: add new
 * ones, with their own names.
 */

const LONG_TIME = '4102444800';
/** Every kind of argument that a parser of commands tells apart. */
const OPERANDS = [
  ...['a', 'b', 'none', '', '0', '1', '-1', '12', '3.5', '1e3', 'x y', '\0\xff', '*', '[a-b]'],
  ...['9223372036854775807', '9223372036854775808', '-9223372036854775809', '0x10', 'nan', 'inf'],
  ...['NX', 'xx', 'GET', 'EX', 'PXAT', 'KEEPTTL', 'PERSIST', 'COUNT', 'MATCH', 'REPLACE', 'GT'],
  ...['IFEQ', 'IFDNE', LONG_TIME],
];
const COMMANDS = (
  'append config copy dbsize decr decrby del delex delifeq digest echo eval evalsha exists expire ' +
  'expireat expiretime flushall get getdel getex getrange getrev getset hget incr incrby ' +
  'incrbyfloat info keyrev keys mget mset msetnx multi persist pexpire pexpireat pexpiretime ping ' +
  'psetex pttl publish randomkey rename renamenx scan script select set setex setnx setrange ' +
  'spublish strlen substr time touch transaction ttl type unlink watch'
).split(' ');

/** Calls a command with many lists of arguments, and returns what it got. */
const CALLS = `
  local out = {}
  redis.call('MSET', 'a', '5', 'b', 'hello')
  redis.call('PEXPIREAT', 'b', 4102444800000)
  local function try(...)
    out[#out + 1] = redis.pcall(ARGV[1], ...)
  end
  try()
  for i = 2, #ARGV do try(ARGV[i]) end
  for i = 2, #ARGV do
    try('a', ARGV[i])
    try('b', ARGV[#ARGV - i + 2], ARGV[i])
    try('a', '1', ARGV[i], ARGV[#ARGV])
    try('a', '1', ARGV[i], ARGV[i % 7 + 2], 'x')
  end
  out[#out + 1] = redis.call('MGET', 'a', 'b', 'x', '1')
  return out`;

const VALUES =
  "nil, true, false, 0, -1, 2.5, 1e15, 2^53, 1e300, '', 'abc', '10', ' 0x1F ', 'a%d', {3, 1, 2}, " +
  "{x = 1, y = {2}}, cjson.null, print_, 'h\\0l\\255'";
const FUNCTIONS = (
  'tostring tonumber type unpack next rawequal rawget rawset assert ipairs pairs select error ' +
  'getmetatable setmetatable pcall math.floor math.ceil math.abs math.max math.min math.fmod ' +
  'math.sqrt math.modf math.exp math.log math.log10 math.pow math.random string.len string.sub ' +
  'string.upper string.lower string.byte string.char string.reverse string.format ' +
  'string.find string.match string.gsub table.concat table.getn table.maxn table.remove ' +
  'table.insert table.sort cjson.encode cjson.decode bit.band bit.bor bit.bxor bit.bnot bit.lshift ' +
  'bit.rshift bit.arshift bit.rol bit.ror bit.bswap bit.tobit bit.tohex redis.sha1hex ' +
  'redis.error_reply redis.status_reply redis.log redis.set_repl'
).split(' ');
const LIBRARY = (name: string) => `
  local print_ = function() return 1 end
  local count, values = 19, {${VALUES}}
  local out = {}
  local function show(...)
    for i = 1, select('#', ...) do
      local value = (select(i, ...))
      local text = type(value) == 'table' and (value.err or #value) or tostring(value)
      out[#out + 1] = type(value) .. ' ' .. text
    end
  end
  show(pcall(${name}))
  for i = 1, count do
    show(pcall(${name}, values[i]))
    for j = 1, count, 3 do show(pcall(${name}, values[i], values[j])) end
    show(pcall(${name}, values[i], 1, 2))
  end
  return out`;

const SOURCES = [
  ...["return ('ab'):rep(3)", "return ('ab'):rep(-1) .. ('x'):rep('2')", "return ('x'):rep(1e15)"],
  ...['return (', 'x = 1', 'return y', 'local a = 1 return a.b.c', 'return nil .. 1', 'return #5'],
  ...[
    'return {1, nil, 3}',
    'return {ok = "a\\nb"}',
    'return {err = "x"}',
    'return 3.99',
    'error()',
  ],
  ...["error({err = 'CODE x'})", "error('a', 2)", 'for i = 1, 10, 0 do end', 'return 1 < "1"'],
  ...['goto x', '"abc', '[[abc', 'return 08', 'return 0x', 'return 1..2', 'break', 'return return'],
  ...[
    'local t = {} t[nil] = 1',
    'return tostring({}) .. tostring(print)',
    'return math.random(1e6)',
  ],
  ...['return {math.random(10), math.random(10), math.random(10)}', 'while true do end', '#!lua'],
  ...['#!lua flags=no-writes\nreturn redis.call("SET", "a", "1")', '#!perl\n', '#!lua flags=x\n'],
  ...[
    'local t = {} for i = 1, 9 do t["k" .. i] = i end return cjson.encode(t)',
    'return _G._G == _G',
  ],
  "local s = '' for k, v in pairs({5, x = 1, y = 2, [10] = 3, [2.5] = 4}) do s = s .. k end return s",
  "local s = ('x'):rep(1e6) while true do s = s .. 'x' end",
  'local function f() return 1 + f() end return f()',
  "for i = 1, 1e6 do redis.call('SET', i, i) end",
  "for i = 1, 1e6 do redis.call('KEYS', '*') end",
];

/** Each part returns its replies. */
export const corpus: readonly (readonly [name: string, run: (kv: TestMachine) => unknown])[] = [
  ...COMMANDS.map(
    (name) =>
      [name.toUpperCase(), (kv: TestMachine) => evaluate(kv, CALLS, name, ...OPERANDS)] as const,
  ),
  ...FUNCTIONS.map((name) => [name, (kv: TestMachine) => evaluate(kv, LIBRARY(name))] as const),
  ['sources', (kv) => SOURCES.map((source) => evaluate(kv, source))],
];

function evaluate(kv: TestMachine, source: string, ...args: string[]): unknown {
  return plain(kv.runWords(['EVAL', source, '0', ...args]));
}
