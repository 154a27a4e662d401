/** A rule of Raft that the visitor can switch off. The page then loads a build that lacks it. */
export interface Rule {
  /** The rule, as a sentence. */
  readonly text: string;
  /** The patch in `test/mutants` that removes the rule from the build. */
  readonly patch: string;
}

export const RULES = {
  'votes-are-stored': {
    text: 'A node syncs its vote to its disk before it sends it.',
    patch: 'vote-before-sync',
  },
  'sync-before-answer': {
    text: 'A node syncs an entry to its disk before it acknowledges it.',
    patch: 'ack-before-fsync',
  },
  'count-own-term': {
    text: 'A leader counts copies only for entries of its own term. Earlier ones commit with them.',
    patch: 'commit-earlier-term',
  },
  'majority-before-read': {
    text: 'A leader asks a majority whether it still leads before it answers a read.',
    patch: 'index-read-unconfirmed',
  },
  'pre-vote': {
    text: 'A node asks whether it could win before it begins an election.',
    patch: 'no-pre-vote',
  },
} as const satisfies Record<string, Rule>;

export type RuleName = keyof typeof RULES;
export const isRuleName = (name: string): name is RuleName => Object.hasOwn(RULES, name);
