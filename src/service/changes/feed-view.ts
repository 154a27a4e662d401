import { byteString } from '../../base/bytes/bytes.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { READ } from '../../kv/access/user.ts';
import type { KeyFilter } from '../../kv/changes/history.ts';

/**
 * What one version of a user may see of the keys with a prefix. Every search leaves hidden keys out
 * before they count towards a page, and before it compares them with a prefix that may be a guess.
 * Otherwise the end of a page or the time of a reply would confirm the guess.
 */
export class FeedView {
  readonly permissions: Permissions;
  /** Whether the user may read no key with the prefix, so that there is nothing to search. */
  readonly isEmpty: boolean;
  /** Whether a rule that is not a prefix decides, so that every longer prefix is searched too. */
  readonly isMixed: boolean;
  /** Null if the user may read all keys with the prefix. */
  readonly filter: KeyFilter | null;

  constructor(permissions: Permissions, prefix: Uint8Array) {
    const text = byteString(prefix);
    const seesAll = permissions.mayReadAllWith(text);
    this.permissions = permissions;
    this.isEmpty =
      !seesAll && !permissions.readPatterns.some(({ glob }) => glob.mayMatchWith(text));
    this.isMixed = !seesAll && permissions.readableRanges(text) === null;
    this.filter = seesAll
      ? null
      : (bytes, from, to) => permissions.mayAccess(bytes.subarray(from, to), READ);
  }
}
