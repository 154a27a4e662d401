import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accountsOf } from '../../src/ledger/accounts.ts';
import { page } from './documents.ts';

/** Compares tables of the manual with the code and tests that they describe. */

const MIB = 2 ** 20;

/** The cells of the table whose header begins with this text, without the header. */
function rowsOf(path: string, header: string): readonly (readonly string[])[] {
  const table = page(path)
    .text.split('\n\n')
    .find((part) => part.startsWith(header))!;
  const rows = table.trim().split('\n').slice(2);
  return rows.map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

test('Sizing has the data budgets that nodes compute', () => {
  const bytesOf = (size: string) =>
    Number.parseFloat(size.replace(',', '')) * (size.endsWith('GiB') ? 1024 * MIB : MIB);
  const rows = rowsOf('docs/operating/sizing.md', '| memory limit |');
  assert.ok(rows.length > 0);
  for (const [limit, budget] of rows)
    assert.equal(bytesOf(budget!), accountsOf(bytesOf(limit!)).data, limit);
});

const CLIENTS = 'docs/from-redis/clients.md';
const tested = rowsOf(CLIENTS, '| client | [gateway]');

test('the table of tested clients agrees with the table that the failover matrix runs', () => {
  // In the order of the columns.
  const modes = ['gateway', 'standalone', 'redirect', 'sentinel'];
  const matrix = rowsOf('docs/from-redis/other-modes.md', '| `--follower` | clients |');
  const clientsIn = (rows: typeof matrix) => rows.flatMap(([, clients]) => clients!.split(', '));
  for (const client of new Set(clientsIn(matrix).filter((name) => name !== '`dkvs`'))) {
    const runs = modes.map((mode) =>
      clientsIn(matrix.filter(([first]) => first!.includes(mode))).includes(client),
    );
    const [, ...cells] = tested.find(([names]) => names!.includes(client))!;
    assert.deepEqual(
      cells.map((cell) => cell === 'yes'),
      runs,
      client,
    );
  }
});

test('the table of tested clients has the versions of the lockfiles', () => {
  const packages = [
    ['ioredis', 'ioredis', ''],
    ['node-redis', 'redis', ''],
    ['BullMQ', 'bullmq', 'test/packages/'],
    ['Valkey GLIDE', '@valkey/valkey-glide', 'test/packages/'],
  ];
  for (const [client, name, folder] of packages) {
    const { version } = JSON.parse(page(`${folder}package-lock.json`).text).packages[
      `node_modules/${name}`
    ];
    const shown = `${client} ${version.replace(/\.\d+$/, '')}`;
    assert.ok(
      tested.some(([names]) => names!.split(', ').includes(shown)),
      shown,
    );
  }
});
