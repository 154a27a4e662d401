import { byteString } from '../../base/bytes.ts';
import { defaultLimits } from '../../base/limits.ts';
import type { Client } from '../../client/client.ts';
import type { ExportedKey } from '../backup/json-lines.ts';

/** What the nodes of a cluster accept (base/limits.ts). */
export interface SizeLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
}

export const usualLimits: SizeLimits = defaultLimits;
/** Used if the user may not read the limits. The cluster then refuses what is too long. */
const UNKNOWN: SizeLimits = {
  keyBytesMax: Number.POSITIVE_INFINITY,
  valueBytesMax: 16 * 1024 * 1024,
};

/** The limits of a node, which are the same on all nodes of most clusters. */
export async function limitsOf(client: Client): Promise<SizeLimits> {
  const names = ['key-bytes-max', 'value-bytes-max'];
  const reply = await client.command(['CONFIG', 'GET', ...names]).catch(() => null);
  const texts = reply?.kind === 'array' ? reply.items : [];
  const found = texts.map((text) => (text.kind === 'bulk' ? byteString(text.bytes) : ''));
  const [keyBytesMax, valueBytesMax] = names.map((name) => Number(found[found.indexOf(name) + 1]));
  return keyBytesMax! > 0 && valueBytesMax! > 0
    ? { keyBytesMax: keyBytesMax!, valueBytesMax: valueBytesMax! }
    : UNKNOWN;
}

export const longKey = (bytes: number, { keyBytesMax }: SizeLimits): string =>
  `the key has ${bytes} bytes; the limit is ${keyBytesMax} (--key-bytes-max)`;

export const longValue = (bytes: number, { valueBytesMax }: SizeLimits): string =>
  `a value has ${bytes} bytes; the limit is ${valueBytesMax} (--value-bytes-max)`;

/** Why the cluster would refuse this; null: it fits. */
export function whyTooLong({ key, content }: ExportedKey, limits: SizeLimits): string | null {
  if (key.length === 0) return 'the key is empty';
  if (key.length > limits.keyBytesMax) return longKey(key.length, limits);
  const elements = content.type === 'string' ? [[content.value]] : content.elements;
  for (const element of elements)
    for (const { length } of element)
      if (length > limits.valueBytesMax) return longValue(length, limits);
  return null;
}
