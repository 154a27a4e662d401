import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { keysOf } from '../../src/client/requests/keys.ts';
import {
  type CommandKind,
  connectionBoundRefusal,
  firstKey,
  kindOf,
} from '../../src/client/requests/known-commands.ts';
import { keyPlaces } from '../../src/kv/commands/command-info.ts';
import {
  type CommandSpec,
  commands,
  resolveCommand,
} from '../../src/protocol/commands/command-table.ts';
import { ROOT } from '../structure/sources.ts';

const { commandsByWord } = await import(join(ROOT, 'scripts/docs/command-docs.mjs'));
const specs: ReadonlyMap<string, CommandSpec> = commandsByWord(commands);

function kindIn({ isRead, where }: CommandSpec): CommandKind {
  if (where === 'replicated') return isRead ? 'read' : 'write';
  return isRead ? 'anywhere' : 'other';
}

const advice = (name: string, file: string): string =>
  `${name}: run \`npm run docs\`. If that isn't enough, add the command to src/client/requests/${file}`;

describe('what the client knows of commands', () => {
  it('is what the nodes know', () => {
    assert.ok(specs.size > 80);
    for (const [name, spec] of specs)
      assert.equal(kindOf(name), kindIn(spec), `${name}: run \`npm run docs\``);
    assert.equal(kindOf('nonsense'), 'other');
  });

  it('includes the first key of each command on keys', () => {
    for (const [name, { keys, where }] of specs) {
      if (where !== 'replicated' || name === 'transaction') continue;
      const args = [
        name,
        ...(keys.after === undefined || keys.first > 0
          ? ['a', '1', 'b', 'c']
          : ['STREAMS', 'a', '1']),
      ];
      const [first] = keyPlaces(keys, args.map(bytesOf));
      const expected = first === undefined ? null : args[first];
      assert.equal(firstKey(name, args), expected, advice(name, 'known-commands.ts'));
    }
    assert.equal(firstKey('eval', ['EVAL', 'return 1', '0', 'a']), null);
    const set = ['3', 'SET', 'b', '1'];
    assert.equal(firstKey('transaction', ['TRANSACTION', ...set]), 'b');
    assert.equal(firstKey('transaction', ['TRANSACTION', 'IFREV', 'a', '7', ...set]), 'a');
  });

  it("includes all keys of each command that doesn't block", () => {
    const operands: Record<string, readonly string[]> = {
      xreadgroup: ['GROUP', 'STREAMS', 'c'],
      georadius: ['0', '0', '1', 'km'],
      georadiusbymember: ['member', '1', 'km'],
    };
    for (const [name, spec] of specs) {
      const { keys, where } = spec;
      const blocks = where === 'replicated' && spec.waiting !== null && keys.after === undefined;
      if (where !== 'replicated' || blocks || name === 'transaction') continue;
      const before = operands[name] ?? [];
      const args = [name, 'a', 'b', 'c', 'd', 'e', 'f'];
      if (keys.countAt !== undefined) args[keys.countAt] = '2';
      if (keys.after !== undefined) {
        const after = keys.after.keys === 1 ? ['b'] : ['b', 'c', '0', '0'];
        args.splice(keys.first + 1, 6, ...before, keys.after.word, ...after);
      }
      const expected = keyPlaces(keys, args.map(bytesOf)).map((at) => args[at]);
      assert.deepEqual(keysOf(name, args), expected, advice(name, 'keys.ts'));
    }
    const transaction = 'TRANSACTION IFREV a 7 3 SET b 1 3 DEL b c ATOMIC'.split(' ');
    assert.deepEqual(keysOf('transaction', transaction), ['a', 'b', 'c']);
    const guarded = 'TRANSACTION IFREPLY HGET a 2 3 IFNULL HGET b 1 2 DEL c'.split(' ');
    assert.deepEqual(keysOf('transaction', guarded), ['a', 'b', 'c']);
    assert.equal(firstKey('transaction', guarded), 'a');
  });

  it('includes the commands that need a connection of their own', () => {
    const names = [...specs.keys()].filter((name) =>
      /^(?:multi|exec|discard)$|watch$|subscribe$/.test(name),
    );
    assert.ok(names.length > 10);
    for (const name of names) {
      for (const count of [0, 1, 2]) {
        const args = [name, 'a', 'b'].slice(0, count + 1);
        const found = resolveCommand(args.map(bytesOf));
        const refusal = connectionBoundRefusal(name, count);
        if ('text' in found) assert.equal(refusal, found.text);
        else assert.match(refusal!, / needs a connection of its own: use /);
      }
    }
    assert.equal(connectionBoundRefusal('get', 1), null);
  });
});
