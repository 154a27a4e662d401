import { REREAD_BYTES, type Reread, type RereadFindings } from '../memory/reread.ts';
import { blocksOf } from './block.ts';
import { Element } from './element.ts';
import { ListDigest } from './list-digest.ts';
import type { LargeCollection } from './stored.ts';

/**
 * Finds memory corruption: hashes all elements again, and compares the result with the hash from when
 * they were written. The blocks must not change until the generator has ended (`TreeContext.protect`).
 * @param isList whether the order of the elements is part of the hash
 */
export function* rereadLarge(
  isList: boolean,
  { digest, root }: LargeCollection,
  findings: RereadFindings,
): Reread {
  const ranked = isList ? new ListDigest() : null;
  const element = new Element();
  let sum = 0;
  let rank = 0;
  let bytes = 0;
  for (const packed of blocksOf(root)) {
    for (let at = 0; at < packed.length; at = element.to) {
      element.read(packed, at);
      // A length is corrupt, so the next element can't be found.
      if (!(element.to <= packed.length)) {
        findings.compare(digest + 1, digest);
        return;
      }
      if (ranked === null) sum = (sum + element.hash) | 0;
      else ranked.append([element], rank++);
    }
    bytes += packed.length;
    if (bytes < REREAD_BYTES) continue;
    yield bytes;
    bytes = 0;
  }
  findings.compare(ranked?.value ?? sum, digest);
  yield bytes;
}
