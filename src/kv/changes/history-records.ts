import { readU32, readU64 } from '../../base/bytes/bytes.ts';

/*
 * A record of the history:
 *
 *     revision u64 · code and database u8 · key length u32 · value length u32 · key · value
 */
export const KIND_AT = 8;
export const DATABASE_SHIFT = 4;
export const KEY_LENGTH_AT = 9;
export const VALUE_LENGTH_AT = 13;
export const HEAD_BYTES = 17;

/** The code of a SET whose record borrows the value (loans.ts). It needs feature level 16. */
export const LENT = 7;

export const recordBytes = (bytes: Uint8Array, at: number): number =>
  HEAD_BYTES + readU32(bytes, at + KEY_LENGTH_AT) + readU32(bytes, at + VALUE_LENGTH_AT);

export const valueAt = (bytes: Uint8Array, at: number): number =>
  at + HEAD_BYTES + readU32(bytes, at + KEY_LENGTH_AT);

/** @param from where the value of a record that borrows would begin (lent-changes.ts) */
export const loanIdAt = (bytes: Uint8Array, from: number): number => readU64(bytes, from);

export const codeAt = (bytes: Uint8Array, at: number): number =>
  bytes[at + KIND_AT]! % (1 << DATABASE_SHIFT);
