import { bulk, OK } from '../../src/base/replies/reply.ts';
import { ScriptRunner } from '../../src/lua/redis/redis-script.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';

/* A program for memory.test.ts, which needs `--expose-gc` and a heap that nothing else uses. It
 * prints what each script keeps: the bytes that are counted, and the real ones. */

export interface Probe {
  readonly name: string;
  readonly counted: number;
  readonly real: number;
}

/** Keeps the value of an expression many times. `long` is another string in each round. */
const keep = (rounds: number, expression: string): string => `
  local t = {}
  for i = 1, ${rounds} do
    local long = ${expression.includes('long') ? "('ab'):rep(2000) .. i" : 'nil'}
    t[i] = ${expression}
  end
  redis.call('probe')`;
const many = (expression: string): string => keep(8000, expression);
const some = (expression: string): string => keep(800, expression);

/** Recursion in which only an unfinished statement has a large value. */
const nest = (statement: string): string => `
  local function big() return {('x'):rep(20000), {}, function() end} end
  local depth, shared, f = 0
  local meta = {__index = function() return f() end, __newindex = function() f() end}
  meta.__add, meta.__concat = meta.__index, meta.__index
  local object = setmetatable({}, meta)
  local function pass() end
  local function drop() shared = nil return f() end
  function f()
    depth = depth + 1
    if depth == 60 then redis.call('probe') elseif depth < 60 then ${statement} end
    return false
  end
  f()`;

const SCRIPTS: readonly string[] = [
  ...['{}', '{id = i}', '{i + 0.5, i}', '{1, 2, 3, 4, 5}', '{x = 1, i, i, i, i, i}'].map(many),
  ...['function() end', 'function() return i, t end', "'key:' .. i", 'tostring(i / 7)'].map(many),
  ...['tostring({})', "('x'):rep(40)", "('%5d is a number'):format(i)"].map(many),
  ...['(function(...) return arg end)(i, i)', "redis.status_reply('done')"].map(many),
  ...["redis.call('ok')", "('ab'):gmatch('.')", 'string.char(1, 2, 3)'].map(many),
  keep(50_000, "i % 100 == 0 and 'x' or i + 0.5"),
  some('{a = 1, b = 2, c = 3, d = 4, e = 5, f = 6, g = 7, h = 8, i = i + 0.5}'),
  "local t = {} for i = 1, 17000 do t[-i] = i + 0.5 end redis.call('probe')",
  "local t = {} for i = 1, 8000 do local k = {} t[k] = 1 end redis.call('probe')",
  keep(200, 'cjson.new()'),
  some('cjson.new().encode'),
  some('redis.sha1hex(i)'),
  some("(function() local s = '' for j = 1, 40 do s = s .. 'x' end return s end)()"),
  some("('x' .. i):rep(999)"),
  // Parts of longer strings.
  ...['long:sub(1, 20)', "long:match('^' .. ('.'):rep(20))", "long:gmatch('a')"].map(some),
  ...["long:sub(1, 20) .. ''", 'table.concat({long:sub(1, 20)})', "('%.20s'):format(long)"].map(
    some,
  ),
  ...["(long:gsub('^a', 'b'))", "redis.call('part')", 'redis.error_reply(long)'].map(some),
  ...["struct.unpack('c20', long)", "struct.pack('c20', long)", 'cmsgpack.pack({long, 1})'].map(
    some,
  ),
  some("cmsgpack.unpack(cmsgpack.pack(('x'):rep(20), long))"),
  some('select(2, pcall(function() error(long) end)):sub(1)'),
  some('(function() local _, e = pcall(function() error(long) end) e:byte() return e end)()'),
  ...["cjson.decode('[\"' .. ('x'):rep(20) .. '\",\"' .. long .. '\"]')[1]"].map((e) =>
    keep(300, e),
  ),
  ...['cjson.encode({long})', 'long:upper()', 'long:reverse()'].map((e) => keep(300, e)),
  some(
    'cjson.decode(\'{"a":[1.5,2,3,4,5],"b":"\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n\\\\n"}\')',
  ),
  some('cmsgpack.unpack(cmsgpack.pack({a = {1.5, 2, 3, 4, 5}, b = {}}))'),
  some('setmetatable({}, {long})'),
  some('(function() local u = {[long] = 1} u[long] = nil return u end)()'),
  "for i = 1, 8000 do KEYS[i] = {} end redis.call('probe')",
  ...[
    'pass(big(), f())',
    'local _ = {big(), x = f()}',
    'local _ = big()[f()]',
    'local _ = big() == f()',
    'local _ = big() + object',
    "local _ = {('x'):rep(20000) .. depth, object.x}",
    'shared = big() pass(shared, drop())',
    'shared = {big()} pass(shared[1], drop())',
    'local a = big() object.x, object.y, a = 1, a, nil',
    'for _ in function() return nil, f() end, big() do end',
    'for _ in function() return 1, big() end do f() break end',
    'pcall(function() f() end, big())',
    'table.foreach({1, big()}, function() return f() end)',
    "string.gsub('ab', '.', function(c) return c == 'a' and ('x'):rep(20000) or f() end)",
    `pass(${'-depth / 7, '.repeat(1000)} f())`,
    "(function(...) f() return ... end)(('x'):rep(5000):byte(1, -1))",
  ].map(nest),
];

/** Sources whose compiled form is large. */
const SOURCES: readonly string[] = [
  `return '${'x'.repeat(60_000)}'`,
  `local a ${'a=a '.repeat(5000)}`,
  `local a ${'a()'.repeat(5000)}`,
  `local a ${'a:a()'.repeat(5000)}`,
  `local a ${'a.a,a.a=a+a,#a '.repeat(2000)}`,
  `local a return {${'function()end,'.repeat(2000)}}`,
  `return {${'a=a,'.repeat(5000)}}`,
  `return {${'{},'.repeat(5000)}}`,
  'if a then end '.repeat(2000),
  'for a in a do end '.repeat(1500),
  'for a=1,1 do end '.repeat(1500),
];

function heapBytes(): number {
  globalThis.gc!();
  return process.memoryUsage().heapUsed;
}

installNodeNative();
const probes: Probe[] = [];
for (const name of SCRIPTS) {
  const runner = new ScriptRunner(([command], { memory }) => {
    const word = Buffer.from(command!).toString();
    if (word === 'part') return bulk(Buffer.alloc(4000, 'x').toString('latin1').slice(0, 20));
    if (word === 'probe') {
      memory.count();
      probes.push({ name, counted: memory.bytes, real: heapBytes() - before });
    }
    return OK;
  });
  const script = runner.compile(name);
  if (script.kind === 'invalid') throw new Error(script.reason);
  const before = heapBytes();
  const { reply } = runner.run(script, { sha: '', keys: [], argv: [], seed: 0 });
  if (reply.kind === 'error') throw new Error(`${name}: ${reply.text}`);
}

function probeCode(source: string): Probe {
  const runner = new ScriptRunner(() => OK);
  const before = heapBytes();
  const script = runner.compile(source);
  const real = heapBytes() - before;
  if (script.kind === 'invalid') throw new Error(script.reason);
  return { name: source.slice(0, 60), counted: script.heapBytes, real };
}
console.log(JSON.stringify([...probes, ...SOURCES.map(probeCode)]));
