import { byteString } from '../../base/bytes/bytes.ts';
import { HASHED_KEY_BYTES_MAX } from '../../lua/limits.ts';

const COUNT_MAX = 64;

/**
 * Returns the same string for a source that EVAL sends again. Compiled scripts are found by their
 * sources, and V8 takes much longer to hash a new string than to compare it with an old one.
 */
export class RecentSources {
  private readonly byLength = new Map<number, string>();

  of(bytes: Uint8Array): string {
    const source = byteString(bytes);
    if (source.length > HASHED_KEY_BYTES_MAX) return source;
    const recent = this.byLength.get(source.length);
    if (recent === source) return recent;
    if (this.byLength.size === COUNT_MAX) this.byLength.clear();
    this.byLength.set(source.length, source);
    return source;
  }
}
