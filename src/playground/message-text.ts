import { type Entry, EntryType } from '../base/log/entry.ts';
import type { Message } from '../raft/messages.ts';
import { entryText } from './entry-text.ts';

/** The fields of a message. Those that the Raft paper has (Figures 2 and 13) carry its names. */
export type MessageFields = Readonly<Record<string, string | number | boolean>>;

/** Up to this many entries of a message are listed. */
const LISTED_MAX = 4;

/** Lists the fields of a message for display. @param sender the name of the node that sends it */
export function fieldsOf(message: Message, sender: string): MessageFields {
  const { term } = message;
  switch (message.kind) {
    case 'PreVote':
    case 'RequestVote': {
      const { lastLogIndex, lastLogTerm } = message;
      return { term, candidateId: sender, lastLogIndex, lastLogTerm };
    }
    case 'PreVoteResponse':
    case 'RequestVoteResponse':
      return { term, voteGranted: message.voteGranted };
    case 'AppendEntries': {
      const { leaderCommit, prevLogIndex, prevLogTerm } = message;
      const entries = listOf(message.entries);
      return {
        term,
        leaderId: sender,
        prevLogIndex,
        prevLogTerm,
        'entries[]': entries,
        leaderCommit,
      };
    }
    case 'AppendEntriesResponse':
    case 'SuspectResponse': {
      const { hintIndex, hintTerm, matchIndex, success } = message;
      if (success) return { term, success, matchIndex };
      return { term, success, rejectedIndex: matchIndex, hintIndex, hintTerm };
    }
    case 'InstallSnapshot': {
      const { bytes, offset, snapshot } = message;
      return {
        term,
        leaderId: sender,
        lastIncludedIndex: snapshot.index,
        lastIncludedTerm: snapshot.term,
        offset,
        data: `${bytes.length} bytes`,
        done: offset + bytes.length === snapshot.bytes,
      };
    }
    case 'InstallSnapshotResponse':
      return { term, offset: message.offset };
    case 'ReadRound':
    case 'ReadRoundResponse':
    case 'ReadIndex':
      return { term, round: message.round };
    case 'ReadIndexResponse':
      return { term, round: message.round, readIndex: message.index };
    case 'ReceiveProgress':
    case 'TimeoutNow':
    case 'Reinstate':
      return { term };
  }
}

function listOf(entries: readonly Entry[]): string {
  const listed = entries
    .slice(0, LISTED_MAX)
    .map((entry) => `${entry.index}: ${entryText(entry)} (term ${entry.term})`);
  if (entries.length > LISTED_MAX) listed.push(`and ${entries.length - LISTED_MAX} more`);
  return listed.join('\n') || 'none';
}

/** What a message says, in a few words. */
export function sayMessage(message: Message): string {
  switch (message.kind) {
    case 'PreVote':
      return 'Would you vote for me?';
    case 'PreVoteResponse':
      return message.voteGranted ? 'I would' : 'I would not';
    case 'RequestVote':
      return `Vote for me in term ${message.term}`;
    case 'RequestVoteResponse':
      return message.voteGranted ? 'You have my vote' : 'No vote for you';
    case 'AppendEntries':
      return sayEntries(message.entries);
    case 'AppendEntriesResponse':
      return message.success ? `I have entry ${message.matchIndex}` : 'Refused';
    case 'ReceiveProgress':
      return 'Still receiving';
    case 'ReadRound':
      return 'Do I still lead?';
    case 'ReadRoundResponse':
      return 'You lead';
    case 'TimeoutNow':
      return 'Take over';
    case 'InstallSnapshot':
      return message.bytes.length > 0 ? 'Chunk of a snapshot' : 'How much do you have?';
    case 'InstallSnapshotResponse':
      return `I have ${message.offset} bytes`;
    case 'SuspectResponse':
      return 'My log is damaged';
    case 'Reinstate':
      return 'Your log is repaired';
    case 'ReadIndex':
      return 'What is committed?';
    case 'ReadIndexResponse':
      return `Committed up to ${message.index}`;
  }
}

function sayEntries(entries: readonly Entry[]): string {
  const [first] = entries;
  if (first === undefined) return 'Heartbeat';
  if (entries.length > 1) return `Entries ${first.index} to ${entries.at(-1)!.index}`;
  const isCommand = first.type === EntryType.Command;
  return isCommand ? `Entry ${first.index}: ${entryText(first)}` : `Entry ${first.index}`;
}
