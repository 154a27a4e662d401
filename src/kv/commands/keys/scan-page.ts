import { byteString } from '../../../base/bytes/bytes.ts';
import { array, bulk, type Reply } from '../../../base/replies/reply.ts';

// What both orders of SCAN have in common.

/** The most keys that one SCAN visits, whatever its COUNT. */
export const SCAN_VISITED_MAX = 4096;
export const SCAN_PAGE_BYTES = 1024 * 1024;
/** The most steps that one SCAN may take to match its pattern with keys (Glob). */
export const STEPS_MAX = 1_000_000;

// How much of each operation costs one unit of work (kv/work.ts).
export const VISITS_PER_UNIT = 4;
export const VISITED_BYTES_PER_UNIT = 2048;

/**
 * The stored type of a SCAN without TYPE. It is "string" because older builds, which have only strings,
 * store that. A requested type is stored in capitals to tell it apart; older builds ignore the case.
 */
export const ANY_TYPE = 'string';

/** The name of the type that a SCAN asks for; null for any. */
export function wantedType(stored: Uint8Array): string | null {
  const wanted = byteString(stored);
  return wanted === ANY_TYPE ? null : wanted.toLowerCase();
}

export function page(cursor: number | string, found: readonly Reply[]): Reply {
  return array([bulk(String(cursor)), array(found)]);
}
