import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { hex } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { decodeCommand } from '../../../src/kv/commands/command.ts';
import {
  type Command,
  definitionOf,
  operations,
  replicatedCommand,
  replicatedCommands,
} from '../../../src/kv/commands/definitions.ts';
import { encodeOperation } from '../../../src/kv/commands/transaction.ts';
import { formAt } from '../../../src/kv/earlier/forms.ts';
import { LAST_RELEASE } from '../../releases.ts';
import { argumentsOf, bytes } from '../commands.ts';
import { limitsAt } from './limits.ts';

const RELEASED_LEVEL = LAST_RELEASE.level;
/** The SHA-1 of the file up to the line that names the released level. */
const RELEASED_SHA = '871e4470120037d701fa9a4f864ebaac5abe2df6';

const PATH = 'test/kv/earlier/released-commands.txt';
const URL_OF_FILE = new URL(`../../../../${PATH}`, import.meta.url);
const file = readFileSync(URL_OF_FILE, 'latin1');
const releaseLine = `# Released up to here: feature level ${RELEASED_LEVEL}.\n`;
const releasedLength = file.indexOf(releaseLine) + releaseLine.length;

const ENVELOPE_VERSION = 1;
/** Some entries carry limits. The file has those of this level. */
const LEVEL_OF_LIMITS = 7;

function rowsOf(text: string) {
  const lines = text.split('\n').filter((line) => /^\w/.test(line));
  return lines.map((line) => {
    const [operation, opcode, level, fields, ...words] = line.split(' ');
    const stored = Uint8Array.of(ENVELOPE_VERSION, Number(opcode), ...Buffer.from(fields!, 'hex'));
    return { line, operation, level: Number(level), stored, request: words.join(' ') };
  });
}
const rows = rowsOf(file);

/** The fields of commands that no client can send. */
const INTERNAL_FIELDS: Readonly<Record<string, object>> = {
  timesettled: { isSettled: true },
  ifreply: {
    isNull: false,
    read: bytes('HGET'),
    key: bytes('k'),
    element: bytes('f'),
    expected: bytes('v'),
  },
  select: { database: 9 },
  timestep: { stepMs: 9 },
  subscribercounts: {
    replacesAll: true,
    counts: [{ key: bytes('cnews'), value: Uint8Array.of(9, 0, 0, 0) }],
  },
  statecheck: { checked: 9, hashes: [{ key: bytes('n1'), value: bytes('0000000a') }] },
};

function parsed(request: string, level: number): { command: Command; requestLevel: number } {
  const kind = /^\((.*)\)$/.exec(request)?.[1];
  if (kind !== undefined) {
    return { command: { kind, ...INTERNAL_FIELDS[kind] } as Command, requestLevel: 0 };
  }
  const args = argumentsOf(request);
  const spec = replicatedCommand(args);
  assert.ok(spec !== undefined, `unknown command: ${request}`);
  // Some commands store the limits of their node, so these must be the same for every build.
  const limits = { ...limitsAt(defaultLimits, LEVEL_OF_LIMITS), allowFlushall: true };
  const command = spec.parse(args, limits);
  assert.ok(command.kind !== 'error', request);
  return { command: formAt(level, command), requestLevel: spec.featureLevel };
}

/** The line of the file for a request, as this build stores it at a feature level. */
function lineFor(request: string, level = FEATURE_LEVEL): string {
  const { command, requestLevel } = parsed(request, level);
  const { opcode, featureLevel } = definitionOf(command);
  const fields = hex(encodeOperation(command).subarray(1)) || '-';
  return [command.kind, opcode, Math.max(featureLevel, requestLevel), fields, request].join(' ');
}

/** Fails unless each operation has an opcode of its own, and then names a free one. */
function checkOpcodes(): void {
  const taken = new Set(operations.map(({ opcode }) => opcode));
  const valid = Array.from({ length: 255 }, (_, at) => at + 1);
  const free = valid.find((opcode) => !taken.has(opcode));
  const advice = `in the new definition, write "opcode: ${free}", which is free`;
  const names = new Map<number, string>();
  for (const { name, opcode } of operations) {
    assert.ok(valid.includes(opcode), `${name} needs an opcode from 1 to 255: ${advice}`);
    assert.ok(!names.has(opcode), `${name} and ${names.get(opcode)} share an opcode: ${advice}`);
    names.set(opcode, name);
  }
}

/** Fails unless a request that no release knows needs a level that no release has. */
function checkNewLevel(request: string, level: number): void {
  const advice =
    `in its definition, write "featureLevel: ${RELEASED_LEVEL + 1}"` +
    (FEATURE_LEVEL > RELEASED_LEVEL ? '' : ', and begin that level as ARCHITECTURE.md says');
  assert.ok(level > RELEASED_LEVEL, `older nodes would stop at "${request}": ${advice}`);
  assert.ok(level <= FEATURE_LEVEL, `no cluster can reach the level of "${request}": ${advice}`);
}

describe('an operation', () => {
  it('has an opcode of its own', checkOpcodes);
});

describe('released-commands.txt', () => {
  it('has the opcode, the feature level and the bytes that this build writes', () => {
    for (const { level, line, request } of rows) {
      const written = lineFor(request, level);
      const advice = file.slice(releasedLength).includes(line)
        ? `It isn't released yet, so put the new line into ${PATH}.`
        : 'It is released, so undo the change of its definition.';
      assert.equal(written, line, `"${line}" has become "${written}". ${advice}`);
    }
  });

  it('has bytes that this build reads as the same commands', () => {
    for (const { level, stored, request } of rows) {
      const [read, { command }] = [decodeCommand(stored), parsed(request, level)];
      assert.ok(typeof read !== 'string', request);
      // A parser may return fields that aren't stored.
      assert.deepEqual({ ...command, ...read }, command, request);
    }
  });

  it('has every command and every operation', () => {
    const names = new Set(rows.map(({ request }) => replicatedCommand(argumentsOf(request))?.name));
    const kinds = new Set(rows.map(({ operation }) => operation));
    const missing = [
      ...replicatedCommands.filter(({ name }) => !names.has(name)),
      ...operations.filter(({ name }) => !kinds.has(name)),
    ].map(({ name, examples }) => lineFor(examples[0] ?? `(${name})`));
    if (missing.length === 0) return;
    const lines = `${[...new Set(missing)].join('\n')}\n`;
    checkOpcodes();
    for (const { level, request } of rowsOf(lines)) checkNewLevel(request, level);
    const advice = `UPDATE_GOLDENS=1 npm test -- released-commands appends these lines to ${PATH}`;
    assert.ok(process.env['UPDATE_GOLDENS'] === '1', `${advice}:\n${lines}`);
    appendFileSync(URL_OF_FILE, lines, 'latin1');
  });

  it('is unchanged up to the last release', () => {
    assert.ok(file.includes(releaseLine), `append this line: ${releaseLine}`);
    assert.equal(sha1Hex(bytes(file.slice(0, releasedLength))), RELEASED_SHA);
  });

  it("gives a new feature level to commands that released builds don't know", () => {
    for (const { level, request } of rowsOf(file.slice(releasedLength)))
      checkNewLevel(request, level);
  });
});
