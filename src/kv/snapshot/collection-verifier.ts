import { readU32, readU64 } from '../../base/bytes/bytes.ts';
import { Element, packedElements } from '../collections/element.ts';
import { ListDigest } from '../collections/list-digest.ts';
import { HASH_BYTES, readHash, SCORE_BYTES } from '../collections/sort-keys.ts';
import { bytesIn, SUMMARY_BYTES } from '../collections/stored.ts';
import { isValueType, ValueType } from '../collections/value-type.ts';
import { murmur3 } from '../murmur3.ts';

/** Checks the chunks of a large collection as a load does (collections/collection-builder.ts), but keeps
 *  none. */
export class CollectionVerifier {
  private readonly type: ValueType;
  private readonly entry = new Element();
  /** The totals that the collection's summary promises, which its elements must match. */
  private readonly expected: { readonly count: number; readonly digest: number };
  private bytesLeft: number;
  private count = 0;
  private digest = 0;

  /**
   * Creates a verifier from a collection's summary.
   * @returns null if no large collection has this type
   */
  static of(type: number, summary: Uint8Array): CollectionVerifier | null {
    const isValid = isValueType(type) && type !== ValueType.String && type !== ValueType.IntegerSet;
    return isValid ? new CollectionVerifier(type, summary) : null;
  }

  private constructor(type: ValueType, summary: Uint8Array) {
    this.type = type;
    this.expected = { count: readU64(summary, 0), digest: readU32(summary, SUMMARY_BYTES - 4) | 0 };
    this.bytesLeft = bytesIn(summary, 0);
  }

  /** Whether all chunks have come. */
  get isWhole(): boolean {
    return this.bytesLeft === 0;
  }

  /** @returns false if the chunk is malformed, or the elements contradict the summary */
  add(packed: Uint8Array): boolean {
    const { count: rank, entry, expected } = this;
    for (let at = 0; at < packed.length; at = entry.to, this.count++) {
      entry.read(packed, at);
      if (!(entry.to <= packed.length && this.hasSortKey())) return false;
      if (this.type !== ValueType.List) this.digest = (this.digest + entry.hash) | 0;
    }
    if (this.type === ValueType.List) {
      const digest = new ListDigest(this.digest);
      digest.append(packedElements(packed, 0), rank);
      this.digest = digest.value;
    }
    this.bytesLeft -= packed.length;
    if (this.bytesLeft !== 0) return this.bytesLeft > 0;
    return this.count === expected.count && this.digest === expected.digest;
  }

  /** Whether the current element's key begins with the prefix that its type is sorted by: a score, or the
   *  hash of its name. */
  private hasSortKey(): boolean {
    const { type } = this;
    const { bytes, keyFrom, valueFrom } = this.entry;
    if (type === ValueType.SortedSet) return valueFrom - keyFrom >= SCORE_BYTES;
    if (type !== ValueType.Hash && type !== ValueType.Set) return true;
    const nameFrom = keyFrom + HASH_BYTES;
    if (nameFrom > valueFrom) return false;
    return readHash(bytes, keyFrom) === murmur3(bytes, nameFrom, valueFrom, 0) >>> 0;
  }
}
