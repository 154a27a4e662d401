import { ALLOWANCE_BYTES_MIN, type Allowance } from '../../base/log/allowance.ts';

/** Work may borrow this share of the headroom. The rest covers errors of its estimate, and clients. */
const HEADROOM_SHARE = 3 / 4;

/** The memory that one command may take with this account for work and this headroom (kv/allowance/). */
export const workBytesOf = (assuredBytes: number, headroomBytes: number): number =>
  Math.max(ALLOWANCE_BYTES_MIN, assuredBytes, HEADROOM_SHARE * headroomBytes);

/**
 * The allowance for an entry that the leader appends now.
 * @param assuredBytes the smallest account for work among the voters
 * @param headroomBytes the lowest headroom among the voters
 * @param spareBytes by how much the entries before it may still make the data grow
 */
export function allowanceFor(
  assuredBytes: number,
  headroomBytes: number,
  spareBytes: number,
): Allowance {
  return {
    bytes: workBytesOf(assuredBytes, headroomBytes),
    bytesWhenFull: workBytesOf(assuredBytes, headroomBytes - Math.max(0, spareBytes)),
  };
}
