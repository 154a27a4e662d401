import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { type Client, connect } from '../../../src/api/client.ts';
import { nodeTransport } from '../../../src/nodejs/network/client-transport.ts';
import type { DataCalls, QueryOf, ReplyOf, ValueQuery } from '../../../src/page/data/messages.ts';
import { TOKEN_HEADER } from '../../../src/page/delivery.ts';
import { dataLimits } from '../../../src/server/http/data/limits.ts';
import { plainOf } from '../../../src/server/http/data/node-reader.ts';
import { type HttpServer, listenHttp } from '../../../src/server/http/http-server.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { PATIENCE_MS } from '../../until.ts';
import { Operator } from '../operator.ts';

const TOKEN = 'token';
const FIRST = { from: '', pattern: '', name: '', isReversed: false, group: null, revision: null };
const KEYS = { cursor: '0', pattern: '*', type: '' };
const DELETE = { checks: [], commands: [['DEL', 'secret']] };

type Headers = Readonly<Record<string, string>>;
const basic = (login: string): Headers => ({
  [TOKEN_HEADER]: '',
  Authorization: `Basic ${btoa(login)}`,
});

describe('the server of the data page', () => {
  let operator: Operator;
  let client: Client;
  /** The page of the node itself, and one like that of a local cluster. */
  let nodeUrl: string;
  let localUrl: string;
  let local: HttpServer;

  before(async () => {
    operator = await Operator.create();
    const [address, http] = [operator.address(0), operator.address(1)];
    await operator.serve(
      `dkvs serve --name n1 --data n1 --cluster n1=${address} --http ${http} 2> log`,
    );
    client = connect([address], { deadlineMs: PATIENCE_MS });
    await run('SET', 'secret', '1');
    local = await listenHttp({ host: '127.0.0.1', port: 0 }, null, {
      transport: nodeTransport,
      nodes: [{ name: 'n1', address }],
      hostNames: [],
      whyNotReady: () => null,
      local: {
        token: TOKEN,
        conditionOf: () => null,
        act: async () => {},
        command: () => assert.fail('the data page has no prompt'),
      },
    });
    nodeUrl = `http://${http}`;
    localUrl = `http://127.0.0.1:${local.address.port}`;
  });
  after(async () => {
    client?.close();
    local?.close();
    await operator?.close();
  });

  const run = async (...command: readonly string[]) => plainOf(await client.command(command));
  const owner = (): Headers => ({ Origin: localUrl, [TOKEN_HEADER]: TOKEN });
  async function post(url: string, name: string, query: unknown, headers: Headers) {
    const body = JSON.stringify(query);
    const response = await fetchWhole(`${url}/data/${name}`, { method: 'POST', headers, body });
    return { status: response.status, text: response.text };
  }
  async function ask<Name extends keyof DataCalls>(
    name: Name,
    query: QueryOf<Name>,
  ): Promise<ReplyOf<Name>> {
    const { status, text } = await post(localUrl, name, query, owner());
    assert.equal(status, 200, text);
    return JSON.parse(text);
  }
  const value = async (key: string, query: Partial<ValueQuery> = {}) =>
    (await ask('value', { key, ...FIRST, ...query }))!;

  it('shows no data of a cluster without users, whatever login is sent', async () => {
    for (const url of [nodeUrl, localUrl]) {
      for (const headers of [
        { [TOKEN_HEADER]: 'guess' },
        basic('default:any'),
        basic('proxy:pw'),
      ]) {
        assert.equal((await post(url, 'keys', KEYS, headers)).status, 401);
        assert.equal((await post(url, 'value', { key: 'secret', ...FIRST }, headers)).status, 401);
      }
    }
  });

  it('lets a login read what its user may, and edit only with the token', async () => {
    await run('ACL', 'SETUSER', 'all', 'on', '>pw', '~*', '+@all');
    await run('ACL', 'SETUSER', 'writer', 'on', '>pw', '%W~*', '+@all');
    const read = (login: string) =>
      post(nodeUrl, 'value', { key: 'secret', ...FIRST }, basic(login));
    assert.equal((await read('all:pw')).status, 200);
    assert.equal((await read('all:wrong')).status, 401);
    assert.equal((await read('writer:pw')).status, 403);
    assert.deepEqual(
      JSON.parse((await post(nodeUrl, 'keys', KEYS, basic('writer:pw'))).text).keys,
      [],
    );
    for (const url of [nodeUrl, localUrl]) {
      assert.equal(
        (await post(url, 'edit', DELETE, { ...basic('all:pw'), Origin: url })).status,
        403,
      );
    }
  });

  it('reads the keys with a prefix from the ordered index', async () => {
    const keys = Array.from({ length: 1500 }, (_, i) => `paged:${i}`);
    await run('MSET', ...keys.flatMap((key) => [key, '1']));
    const first = await ask('keys', { ...KEYS, pattern: 'paged:*' });
    const second = await ask('keys', { ...KEYS, pattern: 'paged:*', cursor: first.cursor });
    assert.deepEqual([...first.keys, ...second.keys, second.cursor], [...keys.sort(), '0']);
    await run('DEL', ...keys);
  });

  it('refuses requests that another site has caused, and malformed ones', async () => {
    const { Authorization } = basic('all:pw');
    const foreign = [
      { Authorization: Authorization! },
      { ...basic('all:pw'), 'Sec-Fetch-Site': 'same-site' },
    ];
    for (const headers of foreign)
      assert.equal((await post(nodeUrl, 'keys', KEYS, headers)).status, 403);
    const headers = { ...owner(), Origin: 'http://example.org' };
    assert.equal((await post(localUrl, 'edit', DELETE, headers)).status, 403);
    for (const query of [
      null,
      {},
      { keys: [1] },
      { keys: ['€'] },
      { keys: Array(101).fill('a') },
    ]) {
      assert.equal((await post(localUrl, 'facts', query, owner())).status, 400);
    }
    assert.equal(await run('GET', 'secret'), '1');
  });

  it('pages through each type in both orders, and adds nothing to the log', async () => {
    const names = Array.from({ length: 700 }, (_, i) => `${1000 + i}-0`);
    // The list, the sorted set and the stream are so long that a page takes several steps.
    const long = 'x'.repeat(500);
    await run('SADD', 'set', ...names);
    await run('HSET', 'hash', ...names.flatMap((name) => [name, '1']));
    await run('RPUSH', 'list', ...names.map((name) => name + long));
    await run('ZADD', 'zset', ...names.flatMap((name) => ['1', name + long]));
    await Promise.all(names.map((name) => run('XADD', 'stream', name, 'f', long)));
    await run('XGROUP', 'CREATE', 'stream', 'group', '0');
    const lastIndex = async () => JSON.parse((await run('STATUS')) as string).lastIndex;
    const before = await lastIndex();
    for (const key of ['set', 'hash', 'list', 'zset', 'stream']) {
      for (const isReversed of [false, true]) {
        const found: string[] = [];
        for (let from: string | null = ''; from !== null;) {
          const { content } = await value(key, { from, isReversed, group: 'group' });
          assert.ok(content!.rows.length < 2 * dataLimits.pageRows);
          found.push(
            ...content!.rows.map(({ cells }) => cells[Number(key === 'list')]!.slice(0, 6)),
          );
          from = content!.next;
        }
        if (key === 'set' || key === 'hash') found.sort();
        else if (isReversed) found.reverse();
        assert.deepEqual(found, names, key);
      }
    }
    await ask('keys', KEYS);
    assert.deepEqual(await ask('facts', { keys: ['', 'none', 'x'.repeat(9000)] }), [
      null,
      null,
      null,
    ]);
    // A node adds a few entries of its own, such as checks of its state.
    assert.ok((await lastIndex()) - before < 10, 'about a thousand reads');
  });

  it('finds an element by its whole name at once', async () => {
    const many = Array.from({ length: 30_000 }, (_, i) => `m${i}.`);
    await run('SADD', 'many', ...many);
    for (const name of ['m1.', 'm2.', 'm3.', 'm4.', 'm5.']) {
      const { content } = await value('many', { pattern: `*${name}*`, name });
      assert.deepEqual(content!.rows, [{ cells: [name] }]);
    }
  });

  it('sends few long elements at a time, and an unchanged value only once', async () => {
    const long = 'x'.repeat(300_000);
    await run('RPUSH', 'long', long, long, long);
    const { content, revision } = await value('long');
    assert.deepEqual([content!.rows.length, content!.next], [1, '1']);
    assert.equal((await value('long', { revision })).content, null);
    await run('RPUSH', 'long', 'more');
    assert.equal((await value('long', { revision })).content!.length, 4);
  });

  it('edits one field of a hash whose other fields change all the time', async () => {
    await run('HSET', 'hot', 'name', '0');
    let isBusy = true;
    const busy = Array.from({ length: 20 }, async () => {
      while (isBusy) await run('HINCRBY', 'hot', 'hits', '1');
    });
    const rename = (expected: string, next: string) => {
      const checks = [
        { command: ['TYPE', 'hot'], expected: 'hash' },
        { command: ['HEXISTS', 'hot', 'name'], expected: '1' },
        { command: ['HGET', 'hot', 'none'], expected: null },
        { command: ['HGET', 'hot', 'name'], expected },
      ];
      return ask('edit', { checks, commands: [['HSET', 'hot', 'name', next]] });
    };
    try {
      for (let i = 0; i < 3; i++) {
        // Of two visitors who have seen the same value, only one can change it.
        const both = await Promise.all([rename(`${i}`, `${i + 1}`), rename(`${i}`, `${i + 1}`)]);
        assert.deepEqual(both.filter(Boolean), [{ check: 3, found: `${i + 1}` }]);
      }
    } finally {
      isBusy = false;
      await Promise.all(busy);
    }
  });
});
