import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { show, World } from '../../replica/world.ts';
import { page } from '../../structure/documents.ts';

function started() {
  const world = new World(1, 1);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  /** Types the lines into a new connection. @returns the replies */
  return (...lines: readonly string[]): string[] => {
    const client = world.client(leader);
    client.raw(bytesOf(lines.map((line) => `${line}\r\n`).join('')));
    assert.ok(world.until(() => client.replies.length === lines.length || client.closed));
    return client.replies.map(show);
  };
}

test('a typed HELP is answered in order, except in a transaction', () => {
  const type = started();
  const replies = type('SET k v', 'HELP', 'help get', 'Help sorted sets', 'HELP "\\xff"');
  [/^\+OK/, /REDIRECT.*hashes/s, /GET key/, /ZADD/, /no command or topic/].forEach((text, i) => {
    assert.match(replies[i]!, text);
  });
  assert.match(type('MULTI', 'HELP', 'EXEC').join(), /unknown command.*EXECABORT/);
  assert.match(type('*1\r\n$4\r\nHELP').join(), /^-ERR unknown command/);
});

test('the error for unquoted JSON or an apostrophe shows a line that works', () => {
  const type = started();
  for (const [value, stored] of [
    ['{"a":1}', '{"a":1}'],
    ['"{"a":1}"', '{"a":1}'],
    ['[1, "a"]', '{"a":1}'],
    ["don't", "it's"],
  ] as const) {
    const [error, ...later] = type(`SET j ${value}`, 'PING');
    assert.deepEqual(later, []);
    const [, line] = /^-ERR Protocol error: unbalanced quotes in request; .* as in (.*)/.exec(
      error!,
    )!;
    assert.ok(type(line!, 'GET key')[1]!.includes(stored));
  }
  assert.ok(page('docs/reference/text-protocol.md').text.includes(type('SET j {"a":1}')[0]!));
});
