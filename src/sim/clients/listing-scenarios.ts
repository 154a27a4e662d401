import { byteString } from '../../base/bytes/bytes.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { pick } from '../pick.ts';
import { SCRIPTS } from '../reference/scripts.ts';
import { joinTransaction } from '../reference/transactions.ts';
import type { ClientScenario } from './client-scenarios.ts';
import type { Operator } from './operator.ts';

// Client scenarios that list keys. The checker in checkers/clients/listings.ts knows what they must find.

const NAMES = ['hash', 'left', 'paid', 'payee', 'payer', 'right', 'set', 'stored', 'text'] as const;
type Keys = Readonly<Record<(typeof NAMES)[number], string>>;

/** Runs SCAN from the first page to the last, across changes of leader. */
export function* scanAll(operator: Operator): ClientScenario {
  const count = pick(operator.random, ['3', '20', '200']);
  yield* scan(operator, '', ['COUNT', count], () => null);
}

/** Lists keys of its own in short pages, and replaces some of them after each page. */
export function* scanWhileReplacing(operator: Operator): ClientScenario {
  const prefix = `${operator.uniqueName('listed')}.`;
  const options = ['COUNT', '3', 'MATCH', `${prefix}*`, 'SORTED'];
  // The scenario ends here in a cluster that has no sorted scans.
  yield* operator.local('SCAN', '0', ...options);
  const keys = Object.fromEntries(NAMES.map((name) => [name, prefix + name])) as Keys;
  const strings = [keys.left, keys.paid, keys.payee, keys.payer, keys.right, keys.text];
  yield* operator.call(
    transaction(
      ['MSET', ...strings.flatMap((key) => [key, '0'])],
      ['HSET', keys.hash, 'field', '0'],
      ['SADD', keys.set, 'member'],
      ['SADD', keys.stored, 'member'],
    ),
  );
  yield* scan(operator, prefix, options, () => drawReplacement(operator, keys));
  yield* operator.call(['DEL', ...Object.values(keys)]);
}

/** Draws a command that replaces keys. They exist before and after it, but mostly not in between. */
function drawReplacement(operator: Operator, keys: Keys): readonly string[] {
  const { hash, left, paid, payee, payer, right, set, stored, text } = keys;
  const value = operator.uniqueName('value');
  const spare = `${text}.spare`;
  const amount = pick(operator.random, ['1', '30']);
  return pick(operator.random, [
    transaction(['DEL', text], ['SET', text, value]),
    transaction(['HSET', hash, 'old', value], ['DEL', hash], ['HSET', hash, 'field', value]),
    transaction(['SREM', set, 'member'], ['SADD', set, 'member']),
    transaction(['RENAME', left, spare], ['RENAME', right, left], ['RENAME', spare, right]),
    transaction(['SET', spare, value], ['RENAME', spare, text]),
    transaction(['SUNIONSTORE', stored, spare], ['SUNIONSTORE', stored, set]),
    ['SUNIONSTORE', stored, set],
    // It deletes and sets its last key. The higher amount makes it fail afterwards.
    ['EVAL', SCRIPTS.pay.source, '3', payer, payee, paid, amount],
  ]);
}

const transaction = (...commands: readonly (readonly string[])[]): readonly string[] =>
  joinTransaction({ guards: [], commands });

/** @param drawWrite returns a command to send between two pages, or null */
function* scan(
  operator: Operator,
  prefix: string,
  options: readonly string[],
  drawWrite: () => readonly string[] | null,
): ClientScenario {
  const sinceMs = operator.nowMs;
  const keys: string[] = [];
  let hasReplaced = false;
  for (let cursor = '0'; ;) {
    const [next, page] = itemsOf(yield* operator.read('SCAN', cursor, ...options));
    cursor = textOf(next);
    for (const key of itemsOf(page)) keys.push(textOf(key));
    if (cursor === '0') break;
    const write = drawWrite();
    if (write !== null && (yield* operator.call(write)).kind === 'reply') hasReplaced = true;
  }
  operator.observer.scanned({ keys, prefix, sinceMs, hasReplaced });
}

function itemsOf(value: RespValue | undefined): readonly RespValue[] {
  if (value?.kind !== 'array') throw new Error(`expected an array, got ${value?.kind}`);
  return value.items;
}

function textOf(value: RespValue | undefined): string {
  if (value?.kind !== 'bulk') throw new Error(`expected a text, got ${value?.kind}`);
  return byteString(value.bytes);
}
