import { isSafeU64, readU32, readU64, writeU64 } from '../bytes/bytes.ts';
import { bytesOfClass } from './allowance.ts';

/*
 * What the leader writes into the payload of a Command entry when it appends it: its time, and from level
 * 8 a ceiling on the data (kv/ceiling.ts). The rest of the payload belongs to the state machine
 * (kv/commands/command.ts). Payloads of version 1 have neither.
 *
 * Both share the u64 of the time, so the record keeps its length. From the lowest bit on:
 *
 *     without a ceiling   time, 53 bits · zeros
 *     with a ceiling      time, 48 bits · mantissa, 10 bits · exponent, 5 bits · 1
 *
 * From level 11, a flag of the payload says that the ceiling is the limit of the members' memory instead.
 *
 * From level 16, an entry with a ceiling may also have an allowance (allowance.ts). The class of its `bytes`
 * is in the upper half of the flags. The time then has 44 bits, and the class of `bytesWhenFull` the next 4.
 */
export const VERSION_WITH_TIME = 2;
/** The payload version that has a user besides the time. */
export const VERSION_WITH_USER = 5;
/** The payload version that names a database. */
export const VERSION_WITH_SCOPE = 9;
export const FLAGS_AT = 1;
export const FLAG_MEMORY_LIMIT = 8;
/** The flags that hold the class of an allowance. */
export const ALLOWANCE_BITS = 0xf0;
const TIME_AT = 2;
const TIME_END_AT = TIME_AT + 5;
const CEILING_AT = TIME_AT + 6;
const HAS_CEILING = 0x80;
const MANTISSA_BITS = 10;
const EXPONENT_MAX = 31;
const MANTISSAS = 1 << MANTISSA_BITS;
const CEILING_UNIT_BYTES = 16;

/** For an exponent up to EXPONENT_MAX. `**` is a call of `pow`, which is too slow for each command. */
const powerOfTwo = (exponent: number): number => (1 << exponent) >>> 0;

/**
 * Reads the leader's time from a command's payload.
 * @param at where the payload starts
 * @returns ms since 1970; 0 in version 1; not a safe integer if the payload is malformed
 */
export function timeOf(bytes: Uint8Array, at: number): number {
  if (!hasTime(bytes[at])) return 0;
  if (!hasCeiling(bytes, at)) return readU64(bytes, at + TIME_AT);
  const last = bytes[at + TIME_END_AT]! & (hasAllowance(bytes, at) ? ~ALLOWANCE_BITS : 0xff);
  const high = bytes[at + TIME_AT + 4]! | (last << 8);
  return readU32(bytes, at + TIME_AT) + high * 2 ** 32;
}

/** Whether `timeOf` returns a safe integer, for a payload with a time. */
export const hasSafeTime = (bytes: Uint8Array, at: number): boolean =>
  hasCeiling(bytes, at) || isSafeU64(bytes, at + TIME_AT);

/**
 * Writes the leader's time into a command's payload, and removes any ceiling and allowance. A payload of
 * version 1 stays unchanged.
 * @param at where the payload starts
 */
export function writeTime(bytes: Uint8Array, at: number, timeMs: number): void {
  if (!hasTime(bytes[at])) return;
  writeU64(bytes, at + TIME_AT, timeMs);
  bytes[at + FLAGS_AT]! &= ~(FLAG_MEMORY_LIMIT | ALLOWANCE_BITS);
}

/**
 * Reads from a command's payload how large the data may become.
 * @param at where the payload starts
 * @returns the size in bytes; Infinity if the payload has no ceiling
 */
export function ceilingOf(bytes: Uint8Array, at: number): number {
  if (!hasTime(bytes[at]) || !hasCeiling(bytes, at)) return Number.POSITIVE_INFINITY;
  const packed = bytes[at + CEILING_AT]! | ((bytes[at + CEILING_AT + 1]! - HAS_CEILING) << 8);
  return (packed % MANTISSAS) * powerOfTwo(packed >> MANTISSA_BITS) * CEILING_UNIT_BYTES;
}

/**
 * Writes into a command's payload how large the data may become. Call it after `writeTime`. The ceiling
 * is rounded down, by at most 0.2 % or 15 bytes. It is left out if it is above 35 TB, or if the time is
 * after the year 10,000.
 */
export function writeCeiling(bytes: Uint8Array, at: number, ceilingBytes: number): void {
  const place = at + CEILING_AT;
  if (!hasTime(bytes[at]) || bytes[place] !== 0 || bytes[place + 1] !== 0) return;
  const units = ceilingBytes / CEILING_UNIT_BYTES;
  if (units >= MANTISSAS * powerOfTwo(EXPONENT_MAX)) return;
  const exponent = 32 - Math.clz32(units / MANTISSAS);
  const packed = Math.floor(units / powerOfTwo(exponent)) | (exponent << MANTISSA_BITS);
  bytes[place] = packed & 0xff;
  bytes[place + 1] = (packed >> 8) | HAS_CEILING;
}

/** The value that `ceilingOf` returns for a ceiling that `writeCeiling` has written. */
export function roundedCeiling(ceilingBytes: number): number {
  const payload = new Uint8Array(CEILING_AT + 2).fill(VERSION_WITH_TIME, 0, 1);
  writeCeiling(payload, 0, ceilingBytes);
  return Math.min(ceilingBytes, ceilingOf(payload, 0));
}

/** Like `writeCeiling`, for a limit that acts like `maxmemory`. It needs feature level 11. */
export function writeMemoryLimit(bytes: Uint8Array, at: number, limitBytes: number): void {
  writeCeiling(bytes, at, limitBytes);
  if (hasTime(bytes[at]) && hasCeiling(bytes, at)) bytes[at + FLAGS_AT]! |= FLAG_MEMORY_LIMIT;
}

/** The limit that `writeMemoryLimit` has written into a payload; Infinity if it has none. */
export function memoryLimitOf(bytes: Uint8Array, at: number): number {
  const isLimit = hasTime(bytes[at]) && (bytes[at + FLAGS_AT]! & FLAG_MEMORY_LIMIT) !== 0;
  return isLimit ? ceilingOf(bytes, at) : Number.POSITIVE_INFINITY;
}

/**
 * Writes an allowance into a payload that has a ceiling. It needs feature level 16. It is left out if the
 * time is after the year 2,526.
 * @param packed from `packAllowance`
 */
export function writeAllowance(bytes: Uint8Array, at: number, packed: number): void {
  if (!hasTime(bytes[at]) || !hasCeiling(bytes, at)) return;
  if ((bytes[at + TIME_END_AT]! & ALLOWANCE_BITS) !== 0) return;
  bytes[at + FLAGS_AT]! |= packed & ALLOWANCE_BITS;
  bytes[at + TIME_END_AT]! |= packed << 4;
}

/**
 * The memory that the command of a payload may take; Infinity if the payload has no allowance.
 * @param dataBytes the size of the data before the command
 */
export function allowanceOf(bytes: Uint8Array, at: number, dataBytes: number): number {
  if (!hasTime(bytes[at]) || !hasAllowance(bytes, at)) return Number.POSITIVE_INFINITY;
  const spareBytes = Math.max(0, ceilingOf(bytes, at) - dataBytes);
  const bytesWhenFull = bytesOfClass(bytes[at + TIME_END_AT]! >> 4);
  return Math.min(bytesOfClass(bytes[at + FLAGS_AT]! >> 4), bytesWhenFull + spareBytes);
}

const hasAllowance = (bytes: Uint8Array, at: number): boolean =>
  (bytes[at + FLAGS_AT]! & ALLOWANCE_BITS) !== 0;

const hasTime = (version: number | undefined): boolean =>
  version === VERSION_WITH_TIME || version === VERSION_WITH_USER || version === VERSION_WITH_SCOPE;

const hasCeiling = (bytes: Uint8Array, at: number): boolean =>
  bytes[at + CEILING_AT + 1]! >= HAS_CEILING;
