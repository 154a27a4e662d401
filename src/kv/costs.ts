/** How work is counted (work.ts). Scripts and limits depend on it, so it is a part of the `Rules`. */
export interface Costs {
  /** How many bytes are copied, compared or hashed for one unit. It is a power of two. */
  readonly bytesPerUnit: number;
  /** The fewest elements that a command changes in one pass over their blocks, instead of searching for
   *  each. */
  readonly bulkElementsMin: number;
  /** Whether commands also pay for work that they don't do (`Work.surcharge`). */
  readonly hasSurcharges: boolean;
  /** Whether BITOP, BITFIELD and ACL count their arithmetic as they go (`Work.measureArithmetic`). */
  readonly measuresArithmetic: boolean;
}

export const COSTS: Costs = {
  bytesPerUnit: 2048,
  bulkElementsMin: 64,
  hasSurcharges: false,
  measuresArithmetic: true,
};
