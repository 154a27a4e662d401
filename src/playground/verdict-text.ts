import type { Verdict } from './invariant-monitor.ts';

/** A violation, explained for visitors who don't know the invariants. */
export interface PlainVerdict extends Verdict {
  readonly title: string;
  readonly meaning: string;
}

interface Meaning {
  readonly title: string;
  readonly meaning: string;
}

/** The explanation of each invariant, by its number in SPEC.md. */
const MEANINGS: Readonly<Record<string, Meaning>> = {
  S1: {
    title: 'One term has had two leaders',
    meaning:
      'Their logs can have different entries with the same index and term, which no node can tell apart.',
  },
  S2: {
    title: 'A node has voted twice in one term',
    meaning: 'So two candidates can both have a majority, and both lead.',
  },
  S3: {
    title: 'A node has gone back to an earlier term',
    meaning: 'It has forgotten what it promised, and can vote a second time.',
  },
  S4: {
    title: 'A leader has removed entries from its own log',
    meaning: 'A leader may only add entries: others rely on those it has.',
  },
  S5: {
    title: 'Two logs differ before an entry that they share',
    meaning: 'The same entry must mean the same past everywhere.',
  },
  S6: {
    title: 'A committed entry is lost',
    meaning:
      'The new leader lacks it, and overwrites it on all other nodes, although clients could rely on it.',
  },
  S7: {
    title: 'Two nodes have committed different entries at the same place',
    meaning: 'Their data differs from now on, and a client gets a different answer from each.',
  },
  S11: {
    title: 'An entry of an earlier term was committed by counting copies',
    meaning: 'A node whose log ends with a later term can still win an election, and overwrite it.',
  },
  S12: {
    title: 'An entry counts as committed without a majority of disks',
    meaning: 'If the power fails now, the entry can be lost although a client was told "OK".',
  },
  S13: {
    title: 'A committed entry is no longer on a majority of disks',
    meaning: 'A majority that never heard of it can now elect a leader, which would overwrite it.',
  },
  S14: {
    title: 'A majority of the nodes has lost a committed entry',
    meaning: 'These nodes can elect a leader among themselves, and the entry is gone.',
  },
  S15: {
    title: 'A leader has counted a copy that was not on the follower’s disk',
    meaning: 'A power cut would have destroyed that copy.',
  },
  D1: {
    title: 'A node has promised something that is not on its disk',
    meaning: 'If it loses power now, it forgets the promise, but others rely on it.',
  },
  D2: {
    title: 'After a restart, a node has forgotten what it had promised',
    meaning: 'Others have counted its vote or its copy. They can’t rely on that any more.',
  },
  R1: {
    title: 'A client has read an old value',
    meaning:
      'A client already knew the newer one. Anything this client does next is based on stale data.',
  },
  R2: {
    title: 'A leader has answered a read without knowing whether it still leads',
    meaning: 'Another leader may have changed the value meanwhile.',
  },
  R3: {
    title: 'A read was answered from a state that was too old',
    meaning: 'Something that had been applied before the client asked is missing in the answer.',
  },
  R5: {
    title: 'A client was told something untrue',
    meaning: 'Its command was applied although it was told the opposite, or the other way round.',
  },
  L3: {
    title: 'A leader that worked was deposed',
    meaning: 'A majority followed it. The election interrupts all clients for no reason.',
  },
  LIN: {
    title: 'The answers to clients contradict each other',
    meaning: 'No order of the commands could have given these answers.',
  },
};

const OTHER: Meaning = {
  title: 'An invariant is broken',
  meaning: 'SPEC.md explains it under this number.',
};

const CRASH: Meaning = {
  title: 'The code has stopped',
  meaning: 'An assertion noticed the mistake before it could do harm.',
};

export function plainVerdict(verdict: Verdict): PlainVerdict {
  const isInvariant = /^([A-Z]\d+|LIN)$/.test(verdict.invariant);
  const { meaning, title } = MEANINGS[verdict.invariant] ?? (isInvariant ? OTHER : CRASH);
  return { ...verdict, title, meaning };
}

/**
 * The violation that the page puts in its title. That is usually the latest, because the earlier ones are
 * its causes. But after a committed entry is lost, later violations only show that loss again.
 */
export const worstOf = (verdicts: readonly PlainVerdict[]): PlainVerdict =>
  verdicts.find(({ invariant }) => invariant === 'S6') ?? verdicts.at(-1)!;
