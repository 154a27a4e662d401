import { lowerCase } from '../../kv/commands/keywords.ts';

export { isWord } from '../../kv/commands/keywords.ts';

/** A hash of a word, the same for upper and lower case: a small non-negative integer. */
export function wordHash(bytes: Uint8Array): number {
  let hash = bytes.length;
  for (let i = 0; i < bytes.length; i++) hash = (hash * 31 + lowerCase(bytes[i]!)) & 0xffffff;
  return hash;
}
