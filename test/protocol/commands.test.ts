import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import { type Command, encodeCommand } from '../../src/kv/commands/command.ts';
import { keySlot } from '../../src/kv/hash-slot.ts';
import {
  commandSlot,
  commands,
  resolveCommand,
} from '../../src/protocol/commands/command-table.ts';
import type { ErrorReply } from '../../src/protocol/errors.ts';
import { fc } from '../properties.ts';
import { bytes } from './chunks.ts';

const limits: Limits = { ...defaultLimits, keyBytesMax: 10, valueBytesMax: 20, entryBytesMax: 600 };

function parse(line: string, under: Limits = limits): Command | ErrorReply {
  return parseArgs(
    line.split(' ').map((word) => bytes(word === '""' ? '' : word)),
    under,
  );
}

function parseArgs(args: Uint8Array[], under: Limits = limits): Command | ErrorReply {
  const spec = resolveCommand(args);
  if (!('where' in spec)) return spec;
  assert.ok(spec.where === 'replicated', spec.name);
  return spec.parse(args, under);
}

function refused(line: string): string {
  const answer = parse(line);
  assert.equal(answer.kind, 'error', line);
  return (answer as ErrorReply).text;
}

/** The name of the command that a line stands for, or the text of the error. */
function resolved(...words: string[]): string {
  const spec = resolveCommand(words.map(bytes));
  return 'where' in spec ? spec.name : spec.text;
}

const set = (options: object) => ({
  kind: 'set',
  key: bytes('k'),
  value: bytes('v'),
  condition: 'none',
  comparand: bytes(''),
  get: false,
  ...options,
});

test('each command is parsed into its log form', () => {
  const key = bytes('k');
  assert.deepEqual(parse('SET k v'), set({}));
  assert.deepEqual(parse('GET k'), { kind: 'get', key });
  assert.deepEqual(parse('DEL k k'), { kind: 'del', keys: [key, key] });
  assert.deepEqual(parse('EXISTS k k'), { kind: 'exists', keys: [key, key] });
  assert.deepEqual(parse('INCR k'), { kind: 'incrby', key, delta: 1 });
  assert.deepEqual(parse('DECR k'), { kind: 'incrby', key, delta: -1 });
  assert.deepEqual(parse('INCRBY k -7'), { kind: 'incrby', key, delta: -7 });
  assert.deepEqual(parse('DECRBY k -7'), { kind: 'incrby', key, delta: 7 });
  const delta = -9223372036854775807n;
  assert.deepEqual(parse('DECRBY k 9223372036854775807'), { kind: 'incrby', key, delta });
  assert.deepEqual(parse('SET k ""'), set({ value: bytes('') }));
});

test('SET accepts its options in any order and case', () => {
  assert.deepEqual(parse('SET k v NX'), set({ condition: 'nx' }));
  assert.deepEqual(parse('SET k v xx'), set({ condition: 'xx' }));
  assert.deepEqual(parse('SET k v nX nx GET get'), set({ condition: 'nx', get: true }));
  assert.deepEqual(parse('SET k v get'), set({ get: true }));
  const ifeq = { condition: 'ifeq', comparand: bytes('x') };
  assert.deepEqual(parse('SET k v IFEQ x'), set(ifeq));
  assert.deepEqual(parse('SET k v GET IfEq x'), set({ ...ifeq, get: true }));
  assert.deepEqual(
    parse('SET k v ifne nx GET'),
    set({ condition: 'ifne', comparand: bytes('nx'), get: true }),
  );
  assert.deepEqual(parse('SET k v IFEQ ""'), set({ condition: 'ifeq' }));
});

test('SET rejects contradictory options, as Redis does', () => {
  const lines = [
    'NX XX',
    'XX NX',
    'NX IFEQ x',
    'IFEQ x NX',
    'IFNE x XX',
    'IFEQ x IFNE y',
    'IFEQ x IFEQ x',
    'IFDEQ x NX',
    'IFEQ',
    'GET IFNE',
    'IFDEQ',
    'EX',
    'GET PXAT',
    'EX 1 PX 1',
    'KEEPTTL EX 1',
    'PXAT 1 KEEPTTL',
    'NXX',
    'N',
    '""',
    'IFGT x',
    'x',
  ];
  for (const options of lines)
    assert.equal(refused(`SET k v ${options}`), 'ERR syntax error', options);
});

test('a SET with a time or KEEPTTL is stored as SETEX', () => {
  const setex = (expiry: string, ms: number) => ({ ...set({}), kind: 'setex', expiry, ms });
  assert.deepEqual(parse('SET k v EX 10'), setex('after', 10_000));
  assert.deepEqual(parse('SETEX k 10 v'), setex('after', 10_000));
  assert.deepEqual(parse('SET k v px 10 NX'), { ...setex('after', 10), condition: 'nx' });
  assert.deepEqual(parse('SET k v EX 1 EX 2'), setex('after', 2000), 'as in Redis');
  assert.deepEqual(parse('SET k v GET EXAT 10'), { ...setex('at', 10_000), get: true });
  assert.deepEqual(parse('SET k v PXAT 10'), setex('at', 10));
  assert.deepEqual(parse('SET k v KEEPTTL keepttl'), setex('keep', 0));
});

test('Redis commands that DKVS lacks get an error that says so', () => {
  assert.match(
    refused('FCALL f 0'),
    /^ERR unknown command 'FCALL': DKVS has no functions; use scr/,
  );
  assert.match(refused('function load x'), /^ERR FUNCTION LOAD is not supported .* no functions/);
  assert.match(refused('dump k'), /^ERR unknown command 'dump': .* use `dkvs export`/);
  assert.match(refused('RESTORE k 0 x'), /^ERR unknown command 'RESTORE': .* `dkvs import`/);
  assert.match(refused('SWAPDB 0 1'), /^ERR unknown command 'SWAPDB': DKVS can't swap/);
  assert.match(refused('CLIENT CACHING yes'), /^ERR CLIENT CACHING is not supported by DKVS$/);
});

test('a digest has 16 characters in any case', () => {
  const digest = bytes('0123456789abcdef');
  const ifdeq = { condition: 'ifdeq', comparand: digest };
  assert.deepEqual(parse('SET k v IFDEQ 0123456789ABCdef'), set(ifdeq));
  const ifdne = { condition: 'ifdne', comparand: digest, get: true };
  assert.deepEqual(parse('SET k v ifdne 0123456789abcdef GET'), set(ifdne));
  const delex = { kind: 'delex', comparison: 'ifdeq', key: bytes('k'), comparand: digest };
  assert.deepEqual(parse('DELEX k IFDEQ 0123456789ABCDEF'), delex);
  for (const line of ['SET k v IFDEQ 0123', 'DELEX k IFDNE 0123456789abcdef0']) {
    assert.equal(refused(line), 'ERR must be exactly 16 hexadecimal characters');
  }
});

test('DELEX and DELIFEQ are parsed with their conditions', () => {
  const [key, comparand] = [bytes('k'), bytes('v')];
  assert.deepEqual(parse('DELEX k'), { kind: 'del', keys: [key] });
  const ifne = { kind: 'delex', comparison: 'ifne', key, comparand };
  assert.deepEqual(parse('DELEX k ifne v'), ifne);
  assert.deepEqual(parse('DELIFEQ k v'), { ...ifne, comparison: 'ifeq' });
  const arity = "ERR wrong number of arguments for 'delex' command";
  for (const line of ['DELEX k IFEQ', 'DELEX k IFEQ v w']) assert.equal(refused(line), arity);
  const condition = 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE';
  assert.equal(refused('DELEX k NX v'), condition);
});

test('commands that extend a value contain its maximum length', () => {
  const grown = ['APPEND k v', 'SETRANGE k 1 v', 'INCRBYFLOAT k 1.5'];
  for (const line of grown) {
    assert.equal((parse(line) as { valueBytesMax?: number }).valueBytesMax, 20, line);
  }
});

test('FLUSHALL and FLUSHDB are rejected unless the node allows them', () => {
  const text =
    'NOPERM FLUSHALL and FLUSHDB are not allowed on this node: start it with --allow-flushall';
  for (const line of ['FLUSHALL', 'FLUSHDB async', 'FLUSHALL x']) assert.equal(refused(line), text);
  const allowed = { ...limits, allowFlushall: true };
  assert.deepEqual(parse('flushdb SYNC', allowed), { kind: 'flushdb' });
  for (const line of ['FLUSHALL', 'FLUSHALL async']) {
    assert.deepEqual(parse(line, allowed), { kind: 'flushall' });
  }
  for (const line of ['FLUSHALL x', 'FLUSHALL SYNC ASYNC']) {
    assert.deepEqual(parse(line, allowed), { kind: 'error', text: 'ERR syntax error' });
  }
});

test('SCAN accepts any 64-bit cursor', () => {
  const cursorOf = (text: string) => (parse(`SCAN ${text}`) as { cursor?: number }).cursor;
  assert.equal(cursorOf('0'), 0);
  assert.equal(cursorOf('007'), 7);
  assert.equal(cursorOf('18446744073709551615'), Number.MAX_SAFE_INTEGER);
  for (const bad of [
    '18446744073709551616',
    '-1',
    '1x',
    'x',
    '0x1',
    '1.0',
    '99999999999999999999',
  ]) {
    assert.equal(refused(`SCAN ${bad}`), 'ERR invalid cursor', bad);
  }
});

test('integers must be in canonical decimal form', () => {
  const text = 'ERR value is not an integer or out of range';
  for (const bad of ['x', '""', '+1', '01', '-0', '1.0', '1e3', '9223372036854775808']) {
    assert.equal(refused(`INCRBY k ${bad}`), text, bad);
    assert.equal(refused(`DECRBY k ${bad}`), text, bad);
  }
  assert.equal(refused('DECRBY k -9223372036854775808'), 'ERR decrement would overflow');
  assert.equal(parse('INCRBY k -9223372036854775808').kind, 'incrby');
});

test('keys and values have limits, and the error names them', () => {
  const emptyKey = 'ERR empty key: a key is 1 to 10 bytes long';
  const longKey = 'ERR key is 11 bytes; the limit is 10 (--key-bytes-max)';
  const eleven = 'k'.repeat(11);
  for (const line of [
    'SET K v',
    'GET K',
    'INCR K',
    'DECR K',
    'INCRBY K 1',
    'DECRBY K 1',
    'DEL a K',
    'EXISTS a K',
    'MGET a K',
    'MSET a v K v',
    'SETNX K v',
    'APPEND K v',
    'GETRANGE K 0 1',
    'RENAME K a',
    'RENAMENX a K',
    'COPY a K REPLACE',
    'TTL K',
  ]) {
    assert.equal(refused(line.replace('K', '""')), emptyKey, line);
    assert.equal(refused(line.replace('K', eleven)), longKey, line);
    assert.notEqual(parse(line.replace('K', 'k'.repeat(10))).kind, 'error', line);
  }
  const long = 'v'.repeat(21);
  assert.equal(
    refused(`SET k ${long}`),
    'ERR value is 21 bytes; the limit is 20 (--value-bytes-max)',
  );
  assert.equal(
    refused(`SET k v IFEQ ${long}`),
    'ERR value to compare with is 21 bytes; the limit is 20 (--value-bytes-max)',
  );
  for (const line of ['GETSET k V', 'SETNX k V', 'APPEND k V', 'SETRANGE k 0 V', 'MSET k v l V']) {
    assert.match(refused(line.replace('V', long)), /^ERR value is 21 bytes; /, line);
  }
  assert.match(refused('KEYS a*234567890'), /^ERR pattern is 11 bytes; the limit is 10$/);
  const keys = Array.from({ length: 5 }, (_, i) => `k${i}`).join(' ');
  const few = { ...limits, commandKeysMax: 4 };
  const tooMany = {
    kind: 'error',
    text: 'ERR too many keys: 5; the limit is 4',
    isRefusal: true,
    limit: 'commandKeysMax',
  };
  for (const line of [`DEL ${keys}`, `MGET ${keys}`, `MSET ${keys.replaceAll(' ', ' v ')} v`]) {
    assert.deepEqual(parse(line, few), tooMany);
    assert.notEqual(parse(line).kind, 'error');
  }
  const most = 'v'.repeat(20);
  assert.equal(parse(`SET k ${most} IFEQ ${most}`).kind, 'set');
});

test('every accepted command fits into a log entry', async () => {
  const keys = fc.array(fc.string({ unit: fc.constantFrom('k'), minLength: 1, maxLength: 10 }), {
    minLength: 1,
    maxLength: 80,
    size: 'max',
  });
  await fc.assert(
    fc.property(keys, (keys) => {
      const command = parseArgs(['DEL', ...keys].map(bytes));
      if (command.kind === 'error') {
        assert.match(command.text, /^ERR command is \d+ bytes; the limit is 600$/);
        assert.ok(keys.join('').length + 4 * keys.length > 300);
      } else assert.ok(encodeCommand(command).length <= limits.entryBytesMax);
    }),
  );
});

test('command names are found in any case, and unknown ones get the errors of Redis', () => {
  for (const name of ['set', 'SET', 'sEt']) assert.equal(resolved(name, 'k', 'v'), 'set');
  assert.equal(resolved('CLIENT', 'capa', 'redirect'), 'client|capa');
  assert.equal(resolved('client', 'SetInfo', 'LIB-NAME', 'x'), 'client|setinfo');
  assert.equal(resolved('COMMAND'), 'command');
  assert.equal(resolved('COMMAND', 'DOCS', 'get'), 'command|docs');
  assert.equal(resolved('CLIENT'), "ERR wrong number of arguments for 'client' command");
  assert.equal(resolved('CLIENT', 'FOO'), "ERR unknown subcommand 'FOO'. Try CLIENT HELP.");
  assert.equal(resolved('command', 'x\ny'), "ERR unknown subcommand 'x y'. Try COMMAND HELP.");
  assert.equal(
    resolved('client|capa', 'x'),
    "ERR unknown command 'client|capa', with args beginning with: 'x' ",
  );
  assert.equal(
    resolved('__proto__'),
    "ERR unknown command '__proto__', with args beginning with: ",
  );
  assert.equal(resolved(''), "ERR unknown command '', with args beginning with: ");
  assert.equal(resolved('get\0', 'k'), "ERR unknown command 'get', with args beginning with: 'k' ");
  assert.equal(resolved('G\x45\x54', 'k'), 'get');
  assert.match(resolved('\x47\x05\x54', 'k'), /^ERR unknown command/, 'only letters have a case');
});

test('the number of arguments is checked as in Redis', () => {
  const wrong = (name: string) => `ERR wrong number of arguments for '${name}' command`;
  assert.equal(resolved('get'), wrong('get'));
  assert.equal(resolved('GET', 'a', 'b'), wrong('get'));
  assert.equal(resolved('SET', 'a'), wrong('set'));
  assert.equal(resolved('del'), wrong('del'));
  assert.equal(resolved('INCRBY', 'a'), wrong('incrby'));
  assert.equal(resolved('PING'), 'ping');
  assert.equal(resolved('PING', 'a'), 'ping');
  assert.equal(resolved('PING', 'a', 'b'), 'ping', 'this is an error when it runs');
  assert.equal(resolved('ECHO'), wrong('echo'));
  assert.equal(resolved('STATUS', 'x'), wrong('status'));
  assert.equal(resolved('CLIENT', 'SETINFO', 'LIB-NAME'), wrong('client|setinfo'));
  assert.equal(resolved('CLIENT', 'CAPA'), wrong('client|capa'));
  assert.equal(resolved('QUIT', 'now'), 'quit');
});

test('a command has the slot of its first key, or 0 without keys', () => {
  const slotOf = (...words: string[]) => {
    const args = words.map(bytes);
    const spec = resolveCommand(args);
    assert.ok('where' in spec);
    return commandSlot(spec, args);
  };
  assert.equal(slotOf('GET', 'foo'), keySlot(bytes('foo')));
  assert.equal(slotOf('DEL', 'bar', 'foo'), keySlot(bytes('bar')));
  assert.equal(slotOf('PING', 'foo'), 0);
});

test('each command is listed once, in lower case, with syntax and summary', () => {
  const names = commands.map((spec) => spec.name);
  assert.equal(new Set(names).size, names.length);
  for (const spec of commands) {
    assert.match(spec.name, /^[a-z_]+(\|[a-z-]+)?$/);
    const words = spec.name.toUpperCase().split('|').join(' ');
    assert.ok(spec.syntax === words || spec.syntax.startsWith(`${words} `), spec.syntax);
    assert.match(spec.summary, /^[A-Z].*\.$/);
    assert.notEqual(spec.arity, 0);
    if (spec.where === 'connection') assert.equal(spec.keys.first, spec.name === 'watch' ? 1 : 0);
    if (spec.where === 'replicated') {
      const { group, keys, syntax, name } = spec;
      const first = /^[A-Z_ ]+ (<.*?> )?(?:key1?|destkey|source|destination)\b/.exec(syntax);
      const place = name.includes('|') || first?.[1] !== undefined ? 2 : 1;
      assert.equal(keys.first, first === null ? 0 : place, name);
      assert.equal(keys.countAt !== undefined, syntax.includes('numkeys'), name);
      const permissions = ['write', 'readonly', 'admin'] as const;
      // What a script may do is decided for each of its commands.
      const isPlain = !['scripting', 'pubsub'].includes(group);
      if (isPlain)
        assert.equal(permissions.filter((flag) => spec.flags.includes(flag)).length, 1, name);
    }
    assert.match(spec.complexity, /^O\(.*[).\w]$|^Depends on the script/);
    const args = [...spec.name.split('|'), ...Array(Math.abs(spec.arity)).fill('x')]
      .slice(0, Math.abs(spec.arity))
      .map(bytes);
    const found = resolveCommand(args);
    assert.equal(found, spec, byteString(args[0]!));
  }
});
