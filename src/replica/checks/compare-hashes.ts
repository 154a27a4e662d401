import { majorityOf } from '../../base/log/majority.ts';

/** How the states of the nodes compare after one entry. */
export interface Verdict {
  /** The state hash on which a majority of the voters agrees; null if no majority agrees. */
  readonly majority: number | null;
  /**
   * The nodes with another hash than the majority. Without a majority, all nodes are listed, because
   * any may be wrong.
   */
  readonly differing: readonly string[];
}

/**
 * Compares the nodes' state hashes.
 * @param hashes by the name of the node
 * @param voters the names of all voters; during a change of the members, those before and after it
 */
export function compareHashes(
  hashes: ReadonlyMap<string, number>,
  voters: readonly (readonly string[])[],
): Verdict {
  const distinct = [...new Set(hashes.values())];
  const hasMajority = (hash: number) =>
    voters.every((names) => {
      const agreeing = names.filter((name) => hashes.get(name) === hash);
      return agreeing.length >= majorityOf(names.length);
    });
  const majority = distinct.find(hasMajority) ?? null;
  const names = [...hashes.keys()].sort();
  const differing =
    distinct.length < 2 ? [] : names.filter((name) => hashes.get(name) !== majority);
  return { majority, differing };
}
