import type { ValueType } from '../collections/value-type.ts';

/**
 * The setting `notify-keyspace-events`: which changes of keys are published as messages, on the channels
 * `__keyspace@N__:KEY` (K) and `__keyevent@N__:EVENT` (E). It is stored as one bit for each of these
 * letters, in this order.
 */
const LETTERS = 'KEg$lshzxetdnmoc';
/** The letters that "A" stands for. */
const ALL = 'g$lshzxetd';
/** The letters for overwritten keys and for keys that change their type. Older builds don't know them. */
const NEWER = 'oc';

/** The letter of a group of key events: generic events, the events of one value type, or those of keys
 *  that expire, are created, are overwritten, or change their type. */
export type EventGroup = 'g' | TypeGroup | 'x' | 'n' | 'o' | 'c';
type TypeGroup = '$' | 'h' | 's' | 'z' | 'l' | 't';

/** The group of events for each `ValueType`. */
const TYPE_GROUPS: readonly TypeGroup[] = ['$', 'h', 's', 's', 'z', 'l', 't'];

/** The group of the events of one type. */
export const groupOf = (type: ValueType): TypeGroup => TYPE_GROUPS[type]!;

const bitOf = (letter: string): number => 1 << LETTERS.indexOf(letter);
const bitsOf = (letters: string): number => [...letters].reduce((bits, l) => bits | bitOf(l), 0);

export const KEYSPACE = bitOf('K');
export const KEYEVENT = bitOf('E');
const ALL_BITS = bitsOf(ALL);
export const EVENT_BITS = Object.fromEntries(
  [...LETTERS].map((letter) => [letter, bitOf(letter)]),
) as Readonly<Record<EventGroup, number>>;
export const EVENTS_MAX = 2 ** LETTERS.length - 1;
/** The bits that builds below feature level 7 know. */
export const EARLIER_EVENTS = EVENTS_MAX & ~bitsOf(NEWER);

/** Parses the value of `notify-keyspace-events` into bits. @returns null if it has an unknown letter */
export function parseKeyEvents(text: string): number | null {
  let bits = 0;
  for (const letter of text) {
    if (letter === 'A') bits |= ALL_BITS;
    else if (LETTERS.includes(letter)) bits |= bitOf(letter);
    else return null;
  }
  return bits;
}

/** Formats the setting as Redis's CONFIG GET does. */
export function formatKeyEvents(bits: number): string {
  const has = (letters: string) => [...letters].filter((l) => (bits & bitOf(l)) !== 0).join('');
  const groups = (bits & ALL_BITS) === ALL_BITS ? 'A' : has(`${ALL}n`);
  return groups + has(`KEm${NEWER}`);
}

/** The names of the key events that a command causes by writing or deleting a key. Null: the command
 *  publishes that event itself. */
export interface EventNames {
  readonly set: string | null;
  readonly del: string | null;
}

export const PLAIN_EVENTS: EventNames = { set: 'set', del: 'del' };
export const FIELD_EXPIRY_EVENTS: EventNames = { set: 'hexpired', del: 'del' };
export const OWN_EVENTS: EventNames = { set: null, del: null };
