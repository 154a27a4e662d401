import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { type Client, connect } from '../../../src/api/client.ts';
import { runTypedLine } from '../../../src/cli/prompt/typed-line.ts';
import { bulk, FakeServer, keyspace } from '../fake-server.ts';

describe('a command line in the live page', () => {
  const explanation = '{"command":"SET","reply":"OK"}';
  let server: FakeServer;
  let client: Client;
  before(async () => {
    const answer = keyspace();
    server = await FakeServer.listen((args) => {
      return args[0] === 'EXPLAIN' ? bulk(explanation) : answer(args);
    });
    client = connect([server.address]);
  });
  after(async () => {
    client.close();
    await server.close();
  });

  const cases: readonly (readonly [string, string | RegExp])[] = [
    ['SET greeting "hello <b>"', 'OK'],
    ['GET greeting', '"hello <b>"'],
    ['GET missing', '(nil)'],
    ['EXPLAIN SET a b', explanation],
    ['', ''],
    ['help', /^strings +SET GET/],
    ['HELP get', /^GET key/],
    ['GET "open', 'unbalanced quotes'],
    ['STE a b', /^ERR unknown command 'STE'\n {2}did you mean `set`/],
    ['.connect elsewhere', /not a command of the cluster/],
    ['MULTI', /needs a connection of its own.*\n.*`dkvs` in a terminal.*`help transaction`/],
    ['watch k', /^WATCH needs a connection of its own.*\n.*`dkvs` in a terminal/],
    ['help transaction', /^TRANSACTION /],
  ];
  it('reports the outcome, and quotes a value alike in a command and a reply', async () => {
    const set = await runTypedLine(client, `SET 'a b' "c d"`);
    assert.deepEqual(
      [set.outcome, set.isWrite, set.words],
      ['ok', true, ['SET', '"a b"', '"c d"']],
    );
    const get = await runTypedLine(client, `GET ${set.words[1]}`);
    assert.deepEqual([get.isWrite, get.strings], [false, ['"c d"']]);
    assert.equal((await runTypedLine(client, 'EXPLAIN SET a b')).isWrite, true);
    assert.equal((await runTypedLine(client, 'STE a b')).outcome, 'error');
  });

  for (const [line, expected] of cases) {
    it(`answers ${JSON.stringify(line)}`, async () => {
      const { text } = await runTypedLine(client, line);
      if (typeof expected === 'string') assert.equal(text, expected);
      else assert.match(text, expected);
    });
  }
});
