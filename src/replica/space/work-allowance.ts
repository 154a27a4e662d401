import { ALLOWANCE_BYTES_MIN, type Allowance } from '../../base/log/allowance.ts';
import { accountsOf } from '../../ledger/accounts.ts';

/** Work may borrow this share of the headroom. The rest covers errors of its estimate, and clients. */
const HEADROOM_SHARE = 3 / 4;

/** The memory that one command may take on a node with this limit and headroom (kv/allowance/). */
export const workBytesOf = (limitBytes: number, headroomBytes: number): number =>
  Math.max(ALLOWANCE_BYTES_MIN, accountsOf(limitBytes).work, HEADROOM_SHARE * headroomBytes);

/**
 * The allowance for an entry that the leader appends now.
 * @param headroomBytes the lowest headroom among the voters
 * @param spareBytes by how much the entries before it may still make the data grow
 */
export function allowanceFor(
  limitBytes: number,
  headroomBytes: number,
  spareBytes: number,
): Allowance {
  // A leader without a limit doesn't know what the others have reserved for work.
  const knownBytes = Number.isFinite(limitBytes) ? limitBytes : 0;
  return {
    bytes: workBytesOf(knownBytes, headroomBytes),
    bytesWhenFull: workBytesOf(knownBytes, headroomBytes - Math.max(0, spareBytes)),
  };
}
