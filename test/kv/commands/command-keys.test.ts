import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { keyPlaces } from '../../../src/kv/commands/command-info.ts';
import { mainKeysOf } from '../../../src/kv/commands/command-keys.ts';
import { replicatedCommands } from '../../../src/kv/commands/definitions.ts';
import { argumentsOf } from '../commands.ts';

test('the main keys of every command are keys, and never another argument', () => {
  const wrong = replicatedCommands.flatMap(({ examples, keys, parse }) =>
    examples.filter((example) => {
      const args = argumentsOf(example);
      const command = parse(args, { ...defaultLimits, allowFlushall: true });
      if (command.kind === 'error') return !example.includes('--stdin');
      const all = keyPlaces(keys, args).map((at) => byteString(args[at]!));
      const main = mainKeysOf(command as object).map((key) => byteString(key));
      return main.some((key) => !all.includes(key)) || (main.length === 0 && all.length > 0);
    }),
  );
  assert.deepEqual(wrong, []);
});
