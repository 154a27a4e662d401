import { majorityOf } from '../base/log/majority.ts';
import { type ErrorReply, error } from '../base/replies/reply.ts';
import type { RespValue } from './resp/reply-reader.ts';

/** Why a node knows of no leader. */
export interface NoLeader {
  readonly node: string;
  readonly term: number;
  readonly voters: number;
  /** How many voters the node reaches, itself included. Null if they are a majority, or not yet known. */
  readonly reached: number | null;
  readonly isDiskFull: boolean;
  /** The file whose loss has made the node leave its cluster; absent if it has all of them. */
  readonly missingFile?: string;
  /** The voters that are known to have a corrupt log. */
  readonly corrupt: readonly string[];
}

/**
 * The CLUSTERDOWN error: a sentence for people, with `why` as details for clients that ask for them.
 * @param end the end of the sentence, which says what became of the command, or what to do
 */
export const noLeaderError = (why: NoLeader, end: string): ErrorReply =>
  error(`CLUSTERDOWN ${noLeaderText(why)}${end}`, why);

/** The details of a CLUSTERDOWN error; null if it has none. */
export function noLeaderIn(reply: RespValue): NoLeader | null {
  const details = reply.kind === 'error' ? reply.details : undefined;
  return details !== undefined && 'voters' in details ? (details as NoLeader) : null;
}

/** The start of the error's sentence. Older clients parse the numbers in it. */
export function noLeaderText(why: NoLeader): string {
  const { node, reached, term, voters } = why;
  const reach = reached === null ? '' : ` and ${reachesText(reached, voters)}`;
  return [`${node} knows of no leader in term ${term}${reach}`, ...problemsOf(why)].join('; ');
}

/** What keeps the cluster from electing a leader, apart from members that are out of reach. */
export function problemsOf(why: NoLeader): readonly string[] {
  const { corrupt, isDiskFull, missingFile, node, voters } = why;
  if (missingFile !== undefined)
    return [`${missingFile} is no longer in the data directory of ${node}`];
  const problems = isDiskFull ? [`the disk of ${node} is full`] : [];
  if (corrupt.length === 0) return problems;
  const consequence = corrupt.length === 1 ? 'so it does not vote' : 'so they do not vote';
  const found = `corruption was found in the log of ${corrupt.join(', ')}, ${consequence}`;
  // Only a leader can repair a corrupt log, and electing one takes a majority with intact logs.
  const wayOut =
    voters - corrupt.length >= majorityOf(voters)
      ? ''
      : ', and too few others are left for a majority: "dkvs wal accept" is the way out, and may lose data';
  return [...problems, found + wayOut];
}

/** A text about one node, such as `reaches 1 of 3 members, 2 needed`. */
export const reachesText = (reached: number, voters: number): string =>
  `reaches ${reached} of ${voters} members, ${majorityOf(voters)} needed`;

/** A text such as `1 of 3 nodes reachable, 2 needed`. The last part is left out if a majority is
 *  reachable. */
export function reachableText(reached: number, voters: number): string {
  const needed = majorityOf(voters);
  const seen = `${reached} of ${voters} nodes reachable`;
  return reached < needed ? `${seen}, ${needed} needed` : seen;
}
