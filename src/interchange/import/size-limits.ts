import { byteString } from '../../base/bytes/bytes.ts';
import type { Limits } from '../../base/limits.ts';
import type { Client } from '../../client/client.ts';
import type { ExportedKey } from '../json-lines.ts';

/** The limits of a cluster that concern an import, and their names in CONFIG GET. */
const NAMES = {
  keyBytesMax: 'key-bytes-max',
  valueBytesMax: 'value-bytes-max',
  entryBytesMax: 'entry-bytes-max',
} as const;

export type SizeLimits = Pick<Limits, keyof typeof NAMES>;

/**
 * The limits to assume if the user may not read the real ones, or if the target is Redis. The target then
 * refuses what is too long. Values are capped at Redis's default maximum, to bound the import's memory.
 */
export const UNKNOWN_LIMITS: SizeLimits = {
  keyBytesMax: Number.POSITIVE_INFINITY,
  valueBytesMax: 512 * 1024 * 1024,
  entryBytesMax: Number.POSITIVE_INFINITY,
};

/** Asks one node for its size limits, which usually apply to the whole cluster; null if it doesn't
 *  tell. */
export async function limitsOf(client: Client): Promise<SizeLimits | null> {
  const reply = await client.command(['CONFIG', 'GET', ...Object.values(NAMES)]).catch(() => null);
  const texts = reply?.kind === 'array' ? reply.items : [];
  const found = texts.map((text) => (text.kind === 'bulk' ? byteString(text.bytes) : ''));
  const numberOf = (name: string) => Number(found[found.indexOf(name) + 1]);
  const limits = {
    keyBytesMax: numberOf(NAMES.keyBytesMax),
    valueBytesMax: numberOf(NAMES.valueBytesMax),
    entryBytesMax: numberOf(NAMES.entryBytesMax),
  };
  return Object.values(limits).every((bytes) => bytes > 0) ? limits : null;
}

export const longKey = (bytes: number, { keyBytesMax }: SizeLimits): string =>
  `the key has ${bytes} bytes; the limit is ${keyBytesMax} (--key-bytes-max)`;

export const longValue = (bytes: number, { valueBytesMax }: SizeLimits): string =>
  `a value has ${bytes} bytes; the limit is ${valueBytesMax} (--value-bytes-max)`;

/** Why a key is too large for the cluster's limits; null if it fits. */
export function whyTooLong({ key, content }: ExportedKey, limits: SizeLimits): string | null {
  if (key.length === 0) return 'the key is empty';
  if (key.length > limits.keyBytesMax) return longKey(key.length, limits);
  const elements = content.type === 'string' ? [[content.value]] : content.elements;
  for (const element of elements)
    for (const { length } of element)
      if (length > limits.valueBytesMax) return longValue(length, limits);
  return null;
}
