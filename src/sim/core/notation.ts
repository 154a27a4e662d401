import { index } from '../../base/log/ids.ts';
import type { Persist } from '../../base/log/persist.ts';
import type { Message } from '../../raft/messages.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import type { CoreNode } from './core-node.ts';

// The notation of transcripts: the goldens, and the traces of the exhaustive search. raft/README.md
// explains it.

/** One directive of a golden: `name 1 2 key=value key=(1,2)`. */
export interface Directive {
  readonly name: string;
  readonly words: readonly string[];
  readonly settings: ReadonlyMap<string, string>;
}

export function parse(line: string): Directive {
  const [name = '', ...rest] = line.trim().split(/\s+/);
  const words: string[] = [];
  const settings = new Map<string, string>();
  for (const part of rest) {
    const [key = '', value] = part.split('=');
    if (value === undefined) words.push(key);
    else settings.set(key, value.replace(/^\((.*)\)$/, '$1'));
  }
  return { name, words, settings };
}

export const numbers = (list: string): number[] => (list === '' ? [] : list.split(',').map(Number));

/** One line that a reader of a golden understands. */
export function describe(message: Message): string {
  const head = `${message.from}->${message.to} ${message.kind} term=${message.term}`;
  switch (message.kind) {
    case 'PreVote':
      return `${head} last=${message.lastLogIndex}/${message.lastLogTerm}`;
    case 'RequestVote': {
      const transfer = message.leadershipTransfer ? ' transfer' : '';
      return `${head} last=${message.lastLogIndex}/${message.lastLogTerm}${transfer}`;
    }
    case 'PreVoteResponse':
    case 'RequestVoteResponse':
      return `${head} ${message.voteGranted ? 'granted' : 'refused'}`;
    case 'AppendEntries': {
      const prev = `prev=${message.prevLogIndex}/${message.prevLogTerm}`;
      const entries = message.entries.map((entry) => `${entry.index}/${entry.term}`).join(',');
      return `${head} ${prev} commit=${message.leaderCommit} entries=(${entries})`;
    }
    case 'AppendEntriesResponse':
      return message.success
        ? `${head} match=${message.matchIndex}`
        : `${head} refused=${message.matchIndex} hint=${message.hintIndex}/${message.hintTerm}`;
    case 'TimeoutNow':
      return head;
    case 'SuspectResponse': {
      const life = `${head} life=${message.incarnation}`;
      return message.success
        ? `${life} match=${message.matchIndex}`
        : `${life} refused=${message.matchIndex} hint=${message.hintIndex}/${message.hintTerm}`;
    }
    case 'InstallSnapshot': {
      const { snapshot, offset, bytes } = message;
      const what = bytes.length === 0 ? `asks at=${offset}` : `at=${offset} bytes=${bytes.length}`;
      return `${head} ${sayWhich(snapshot.index, snapshot.id)} ${what}`;
    }
    case 'InstallSnapshotResponse': {
      const which = sayWhich(message.snapshotIndex, message.snapshotId);
      return `${head} ${which} has=${message.offset} of=${message.sentOffset}`;
    }
    case 'ReceiveProgress':
      return `${head} prev=${message.prevLogIndex}`;
    case 'ReadRound':
    case 'ReadRoundResponse':
      return `${head} round=${message.round}`;
    case 'ReadIndex':
      return `${head} life=${message.incarnation} round=${message.round}`;
    case 'ReadIndexResponse':
      return `${head} life=${message.incarnation} round=${message.round} index=${message.index}`;
    case 'Reinstate':
      return `${head} life=${message.incarnation} whole=${message.wholeIndex}`;
  }
}

const sayWhich = (index: number, id: number): string => `snapshot=${index}#${id}`;

export function traceLine(event: TraceEvent): string {
  switch (event.kind) {
    case 'role':
      return `${event.node} becomes ${event.role} in term ${event.term}: ${event.reason}`;
    case 'term':
      return `${event.node} enters term ${event.term}`;
    case 'vote':
      return `${event.node} votes for ${event.candidate} in term ${event.term}`;
    case 'leader':
      return `${event.node} follows ${event.leader} in term ${event.term}`;
    case 'append':
      return `${event.node} appends ${event.from}..${event.to}`;
    case 'truncate':
      return `${event.node} cuts from ${event.from} on`;
    case 'commit':
      return `${event.node} commits up to ${event.commitIndex}`;
    case 'snapshot':
      return `${event.node} resets its log to ${event.index}/${event.snapshotTerm}`;
    case 'compact':
      return `${event.node} compacts up to ${event.index}`;
    case 'reinstated':
      return `${event.node} is reinstated in term ${event.term}`;
  }
}

function diskLine(persist: Persist): string {
  const parts = [`#${persist.sequence}`];
  if (persist.hardState !== null) {
    parts.push(`term=${persist.hardState.currentTerm} vote=${persist.hardState.votedFor}`);
    if (persist.hardState.suspect) parts.push('suspect');
  }
  if (persist.reset !== null) parts.push(`reset=${persist.reset.index}/${persist.reset.term}`);
  if (persist.truncateFrom !== 0) parts.push(`cut=${persist.truncateFrom}`);
  const entries = persist.entries.map((entry) => `${entry.index}/${entry.term}`).join(',');
  if (entries !== '') parts.push(`entries=(${entries})`);
  return parts.join(' ');
}

/** What a node has newly handed to its disk, and what must wait for that. */
export function waitingLines(node: CoreNode, after: number): string[] {
  const lines: string[] = [];
  for (const persist of node.persists) {
    if (persist.sequence > after) lines.push(`  disk ${node.id} ${diskLine(persist)}`);
  }
  for (const promise of node.promises) {
    if (promise.after > after) {
      lines.push(`  held until #${promise.after}: ${describe(promise.message)}`);
    }
  }
  for (const { follower, from, to } of node.reads) {
    lines.push(`  read ${node.id} for ${follower}: ${from}..${to}`);
  }
  for (const { follower, snapshot, offset } of node.snapshotReads) {
    const which = `snapshot=${snapshot.index}#${snapshot.id}`;
    lines.push(`  slice ${node.id} for ${follower}: ${which} at=${offset}`);
  }
  for (const { snapshot, offset, bytes } of node.chunks) {
    const which = `snapshot=${snapshot.index}#${snapshot.id}`;
    lines.push(`  take ${node.id}: ${which} at=${offset} bytes=${bytes.length}`);
  }
  if (node.install !== null) lines.push(`  install ${node.id}: ${node.install.index}`);
  return lines;
}

/** A node's role, term and log. The log is shown as the terms of its entries. */
export function nodeLine({ id, raft }: CoreNode): string {
  if (raft === null) return `${id} down`;
  const { commitIndex, currentTerm, isSuspect, log, role, stableIndex } = raft.status;
  const length = log.lastIndex - log.base.index;
  const terms = Array.from({ length }, (_, i) => log.termAt(index(log.base.index + i + 1)));
  const base = log.base.index === 0 ? '' : `base=${log.base.index}/${log.base.term} `;
  return (
    `${id} ${isSuspect ? 'suspect ' : ''}${role} term=${currentTerm} ${base}log=(${terms}) ` +
    `stable=${stableIndex} commit=${commitIndex}`
  );
}
