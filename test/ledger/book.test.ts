import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Book } from '../../src/ledger/book.ts';
import { Line } from '../../src/ledger/line.ts';
import { STUCK_MS } from '../../src/ledger/rules.ts';

/** The clients whose names begin with "stuck" make no progress. */
function age(book: Book<string>): void {
  for (let check = 0; check < 2; check++)
    book.check(STUCK_MS, (client) => (client.startsWith('stuck') ? 0 : check));
}

test('a stuck client gives way, unless all stuck ones hold less than one that reads', () => {
  const book = new Book<string>();
  book.set('reader', 10);
  book.set('stuck first', 4);
  age(book);
  assert.equal(book.firstToGo('idleMs'), 'reader');
  book.set('stuck later', 6);
  age(book);
  assert.deepEqual(
    [book.firstToGo('idleMs'), book.firstToGo('bytes')],
    ['stuck first', 'stuck later'],
  );
  book.set('stuck later', 0);
  assert.deepEqual([book.bytes, book.stuckBytes], [14, 4]);
});

test("a client that the process doesn't wait for is never stuck", () => {
  const book = new Book<string>();
  book.set('served', 1);
  for (let check = 0; check < 3; check++) book.check(STUCK_MS, () => null);
  assert.equal(book.stuckBytes, 0);
});

test('sources take turns in a line, and one that must wait holds up no other', () => {
  const line = new Line<string>();
  for (const client of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1', 'a1']) line.join(client, client[0]);
  line.leave('a2');
  const take = () => line.take((client) => client !== 'c1');
  assert.deepEqual([take(), take(), take(), take(), take()], ['a1', 'b1', 'a3', 'b2', null]);
  assert.equal(line.size, 1);
});
