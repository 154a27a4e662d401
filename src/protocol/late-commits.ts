/** The leader's links, a snapshot in transit, or anything else that delays members. */
export const LATE_CAUSES = ['links', 'snapshot', 'members'] as const;

/** A leader's report that its commits are seconds late, in STATUS. */
export interface LateCommits {
  /** How long entries wait for their commit. */
  readonly ms: number;
  /** The likely cause: the leader's `links`, a `snapshot` in transit, or anything else that delays
   *  `members`. */
  readonly cause: (typeof LATE_CAUSES)[number];
  /** The names of the members that the commits wait for. */
  readonly members: readonly string[];
}

/** The sentence for the leader's log and for `dkvs status`. */
export function lateCommitsText(leader: string, { cause, members, ms }: LateCommits): string {
  const names = members.join(', ');
  const causes = {
    links: `the network from ${leader} to ${names} is too slow for the writes`,
    snapshot: `they wait for a snapshot to reach ${names}`,
    members: `they wait for ${names}, probably for slow commands, a slow disk, a busy CPU or lost packets`,
  };
  return `Commits are ${Math.round(ms / 1000)} s late: ${causes[cause]}`;
}
