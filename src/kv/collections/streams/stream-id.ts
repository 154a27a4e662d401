import { byteString } from '../../../base/bytes/bytes.ts';

/** The ID of an entry, as "1700000000000-0": milliseconds times 2^64, plus a sequence number. */
export type StreamId = bigint;

const HALF_BITS = 64n;
export const HALF_MAX = 2n ** HALF_BITS - 1n;
export const ID_MAX: StreamId = 2n ** (2n * HALF_BITS) - 1n;

export const idOf = (ms: number | bigint, sequence: number | bigint): StreamId =>
  sequence === 0 ? BigInt(ms) << HALF_BITS : (BigInt(ms) << HALF_BITS) | BigInt(sequence);

export const msOf = (id: StreamId): bigint => id >> HALF_BITS;
export const sequenceOf = (id: StreamId): bigint => id & HALF_MAX;

export const formatId = (id: StreamId): string => `${msOf(id)}-${sequenceOf(id)}`;

const FORM = /^(\s*\+?\d{1,60})(?:-(\s*\+?\d{1,60}))?$/;

/**
 * Parses an ID.
 * @param missingSequence is used if the text has only a time
 * @returns null if the text isn't an ID
 */
export function parseId(text: Uint8Array, missingSequence = 0n): StreamId | null {
  const [, ms, sequence = missingSequence] = FORM.exec(byteString(text)) ?? [];
  if (ms === undefined) return null;
  const halves = [BigInt(ms), BigInt(sequence)] as const;
  return halves.some((half) => half > HALF_MAX) ? null : idOf(...halves);
}
