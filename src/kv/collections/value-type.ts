import { bytesOf } from '../../base/bytes/bytes.ts';

/** The types of values. The numbers are stored in snapshots, and are part of the hash of the state. */
export const ValueType = {
  String: 0,
  Hash: 1,
  Set: 2,
  /** A set whose members are sorted by number (member-set.ts). */
  IntegerSet: 3,
  SortedSet: 4,
  List: 5,
  Stream: 6,
} as const;
export type ValueType = (typeof ValueType)[keyof typeof ValueType];

/** Redis's names of the types, by number. */
const NAMES = ['string', 'hash', 'set', 'set', 'zset', 'list', 'stream'] as const;
export type TypeName = (typeof NAMES)[number];

export const typeName = (type: ValueType): TypeName => NAMES[type]!;

const WORDS = NAMES.map(bytesOf);

/** `typeName` as bytes, which must not be changed. */
export const typeWord = (type: ValueType): Uint8Array => WORDS[type]!;

export const isValueType = (value: number): value is ValueType => value < NAMES.length;
