import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { commandOf } from '../../src/gateway/commands/command.ts';
import { CommandParser } from '../../src/gateway/commands/command-parser.ts';
import { commands } from '../../src/protocol/commands/command-table.ts';
import { type Request, requestLimits } from '../../src/protocol/resp/request-parser.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';

const MORE_WORDS = ['BLOCK', '0', 'STREAMS', 'k', '0', '1'];

test('a command is the same whether or not the parser lists its arguments', () => {
  const parser = new CommandParser(requestLimits(defaultLimits));
  const parse = (bytes: Uint8Array) => {
    parser.feed(bytes);
    const request = parser.next() as Request;
    return { command: parser.commandOf(request), listed: request.args.length };
  };
  const shortened = new Set<string>();
  for (const name of [...commands.map((spec) => spec.name), 'nosuch', 'object|nosuch']) {
    for (let count = 0; count <= MORE_WORDS.length; count++) {
      const words = [...name.split('|'), ...MORE_WORDS.slice(0, count)];
      const args = words.map((word) => bytesOf(word));
      const bytes = encodeRequest(words);
      const { command, listed } = parse(bytes);
      assert.deepEqual(command, commandOf(args, bytes), words.join(' '));
      assert.deepEqual(parse(bytesOf(`${words.join(' ')}\r\n`)).command, commandOf(args, null));
      if (listed < words.length) shortened.add(name);
    }
  }
  for (const name of ['get', 'set', 'evalsha']) assert.ok(shortened.has(name), name);
});
