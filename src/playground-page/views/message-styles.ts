import type { RecordedMessage } from '../../playground/recording.ts';

/** How a message looks in the diagram, and which key of the legend explains it. */
export type MessageStyle = 'pre-vote' | 'vote' | 'entries' | 'heartbeat' | 'snapshot' | 'other';

const STYLES: Partial<Record<RecordedMessage['kind'], MessageStyle>> = {
  PreVote: 'pre-vote',
  PreVoteResponse: 'pre-vote',
  RequestVote: 'vote',
  RequestVoteResponse: 'vote',
  AppendEntries: 'entries',
  AppendEntriesResponse: 'entries',
  InstallSnapshot: 'snapshot',
  InstallSnapshotResponse: 'snapshot',
};

export const styleOf = ({ isNotable, kind }: RecordedMessage): MessageStyle =>
  isNotable ? (STYLES[kind] ?? 'other') : 'heartbeat';

/** The CSS variable with the colour of a message. Pre-votes have that of votes. */
export const colorOf = (message: RecordedMessage): string =>
  `--${styleOf(message).replace('pre-', '')}`;

/** Whether the message ends in a cross. */
export const isLost = ({ end }: RecordedMessage): boolean => end === 'lost' || end === 'held up';
