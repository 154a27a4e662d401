import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import {
  type Command,
  decodeCommand,
  encodeCommand,
  sessionOf,
  stampTime,
  timeOf,
  userOf,
} from '../../../src/kv/commands/command.ts';
import { definitionOf, operations } from '../../../src/kv/commands/definitions.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { anyCommand, bytes, setCommand } from '../commands.ts';

const payload = (command: Command) => encodeCommand(command).subarray(ENTRY_HEADER_BYTES);

test('every command is decoded as it was encoded', { skip: slow }, async () => {
  await fc.assert(
    fc.property(anyCommand, (command) => {
      const record = encodeCommand(command);
      assert.deepEqual(decodeCommand(record, ENTRY_HEADER_BYTES), command);
      assert.deepEqual(decodeCommand(payload(command)), command);
    }),
    { numRuns: 1000 },
  );
});

test('encoding leaves room for the entry header', () => {
  const record = encodeCommand(setCommand('k', 'v'));
  assert.deepEqual(record.subarray(0, ENTRY_HEADER_BYTES), new Uint8Array(ENTRY_HEADER_BYTES));
});

test('any bytes are rejected, or are encoded to the same bytes again', async () => {
  const version = fc.constantFrom(1, 1, 1, 0, 3, 5, 255);
  const operation = fc.integer({ min: 0, max: 60 });
  const field = fc.constantFrom(0, 0, 0, 1, 1, 2, 3, 4, 5, 255);
  const raw = fc
    .tuple(version, operation, fc.array(field, { maxLength: 24 }))
    .map(([v, o, rest]) => Uint8Array.of(v, o, ...rest));
  await fc.assert(
    fc.property(raw, (raw) => {
      const command = decodeCommand(raw);
      if (typeof command === 'string') return;
      // The version of an envelope is the feature level that it needs.
      const record = encodeCommand(command, undefined, raw[0], sessionOf(raw, 0), userOf(raw, 0));
      stampTime(record, timeOf(raw, 0));
      assert.deepEqual(record.subarray(ENTRY_HEADER_BYTES), raw);
    }),
    { numRuns: 5000 },
  );
});

/** Whether the last field extends to the end of the record. */
const isOpen = (command: Command): boolean => {
  if (command.kind === 'set') return command.condition.startsWith('if');
  return Object.values(definitionOf(command).encoding.fields!).at(-1) === 'rest';
};

test('a truncated command is malformed, or its last field is shorter', async () => {
  await fc.assert(
    fc.property(anyCommand, (command) => {
      const whole = payload(command);
      for (let length = 2; length < whole.length; length++) {
        const cut = decodeCommand(whole.slice(0, length));
        if (typeof cut === 'string') assert.equal(cut, 'malformed');
        else {
          assert.ok(isOpen(command));
          assert.deepEqual(payload(cut), whole.slice(0, length));
        }
      }
    }),
  );
});

test('a command with extra bytes is malformed, or its last field is longer', async () => {
  await fc.assert(
    fc.property(anyCommand, fc.uint8Array({ minLength: 1, maxLength: 9 }), (command, more) => {
      const longer = Uint8Array.of(...payload(command), ...more);
      const decoded = decodeCommand(longer);
      if (isOpen(command)) assert.deepEqual(payload(decoded as Command), longer);
      else assert.equal(decoded, 'malformed');
    }),
  );
});

test("an unknown operation isn't mistaken for a malformed command", () => {
  assert.equal(decodeCommand(EMPTY_BYTES), 'malformed');
  assert.equal(decodeCommand(Uint8Array.of(1)), 'malformed');
  assert.equal(decodeCommand(Uint8Array.of(3)), 'unknown', 'a newer format may be of any shape');
  assert.equal(decodeCommand(Uint8Array.of(0, 0)), 'unknown');
  assert.equal(decodeCommand(Uint8Array.of(1, 0)), 'unknown');
  const codes = new Set(operations.map(({ opcode }) => opcode));
  for (let code = 0; code <= 255; code++) {
    if (!codes.has(code)) assert.equal(decodeCommand(Uint8Array.of(1, code)), 'unknown');
  }
  const badCondition = payload(setCommand('k', 'v'));
  badCondition[2] = 7;
  assert.equal(decodeCommand(badCondition), 'malformed');
  const badFlags = payload(setCommand('k', 'v'));
  badFlags[3] = 2;
  assert.equal(decodeCommand(badFlags), 'malformed');
  const badComparison = payload({
    kind: 'delex',
    comparison: 'ifeq',
    key: bytes('k'),
    comparand: bytes('v'),
  });
  badComparison[2] = 4;
  assert.equal(decodeCommand(badComparison), 'malformed');
  const pattern = bytes('*');
  const badCursor = payload({ kind: 'scan', cursor: 1, count: 1, pattern, type: pattern });
  badCursor[9] = 0xff;
  assert.equal(decodeCommand(badCursor), 'malformed', 'a cursor beyond 2^53');
  const trailing = Uint8Array.of(...payload(setCommand('k', 'v')), 0);
  assert.equal(decodeCommand(trailing), 'malformed');
  const manyKeys = payload({ kind: 'del', keys: [bytes('a')] });
  manyKeys.set([0xff, 0xff, 0xff, 0xff], 2);
  assert.equal(decodeCommand(manyKeys), 'malformed');
});

test('decoded keys and values are slices of the record', () => {
  const record = encodeCommand(setCommand('key', 'value'));
  const command = decodeCommand(record, ENTRY_HEADER_BYTES);
  assert.ok(typeof command !== 'string' && command.kind === 'set');
  assert.equal(command.key.buffer, record.buffer);
  assert.equal(command.value.buffer, record.buffer);
});
