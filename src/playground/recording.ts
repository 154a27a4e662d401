import { type Entry, EntryType } from '../base/entry.ts';
import { indexPlus } from '../base/ids.ts';
import type { Outcome } from '../client/outcome.ts';
import type { Message } from '../raft/messages.ts';
import type { Role, TraceEvent } from '../raft/trace.ts';
import type { Failure } from '../replica/failure.ts';
import {
  Observer,
  type SimNode,
  type SimOperation,
  type SimWorldView,
  type StopKind,
} from '../sim/observer.ts';
import { answerText } from './answer-text.ts';
import { entryText } from './entry-text.ts';
import type { Delivery, MessageFilter } from './wire.ts';

/** A message between two nodes. */
export interface RecordedMessage {
  readonly id: number;
  /** The ids of the sender and the receiver. */
  readonly from: number;
  readonly to: number;
  readonly kind: Message['kind'];
  readonly text: string;
  /** False for a heartbeat or its answer. */
  readonly isNews: boolean;
  readonly sentAtMs: number;
  /** Null while the message is in flight. */
  endedAtMs: number | null;
  end: 'arrived' | 'lost' | 'held up' | null;
}

/** A command of a client. */
export interface RecordedCall {
  readonly id: number;
  readonly client: string;
  readonly line: string;
  readonly askedAtMs: number;
  answeredAtMs: number | null;
  answer: string | null;
  outcome: Outcome['kind'] | null;
}

/** From this moment on, a node is in this state. */
export interface RecordedState {
  readonly atMs: number;
  readonly node: number;
  readonly state: Role | 'down';
}

/** A period in which a node's disk was writing. */
export interface RecordedSync {
  readonly node: number;
  readonly fromMs: number;
  toMs: number | null;
}

/** An index and a term name one entry, whichever log has it (§5.3). */
export const placeInLogs = (index: number, term: number): string => `${index} ${term}`;

/** At least this many messages, calls, states and syncs are kept. */
const KEPT_MAX = 600;

/**
 * Records the messages, client calls, roles and disk syncs of a simulation, for the page's timeline. It
 * is also the filter for messages in flight, so the visitor can drop or delay one.
 */
export class Recording extends Observer implements MessageFilter {
  messages: RecordedMessage[] = [];
  calls: RecordedCall[] = [];
  states: RecordedState[] = [];
  syncs: RecordedSync[] = [];
  /** What each entry does, by `placeInLogs`. A node keeps only the newest ones in memory. */
  readonly texts = new Map<string, string>();
  /** What the visitor has decided for messages in flight, by their ids. */
  readonly deliveries = new Map<number, Delivery>();
  /** By host: how far it is from all others, in ms. */
  readonly distances = new Map<string, number>();
  /** The messages that the visitor has delayed, and that are not delivered yet. */
  private readonly late: RecordedMessage[] = [];
  private readonly inFlight = new Map<string, RecordedMessage[]>();
  /** By sender and receiver: the last entry that the sender has acknowledged. */
  private readonly acknowledged = new Map<string, number>();
  private readonly recordsWorkload: boolean;
  private readonly operations = new Map<SimOperation, RecordedCall>();
  private readonly busyDisks = new Map<number, RecordedSync>();
  private world: SimWorldView | null = null;
  private lastId = 0;

  /** @param recordsWorkload whether the simulation has clients of its own, as a run of `dkvs sim` does */
  constructor(recordsWorkload: boolean) {
    super();
    this.recordsWorkload = recordsWorkload;
  }

  override began(world: SimWorldView): void {
    this.world = world;
  }

  override started(node: SimNode): void {
    this.state(node, 'follower');
  }

  override stopped(node: SimNode, _how: StopKind, _failure: Failure | null): void {
    this.state(node, 'down');
    this.diskIs(node, false);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'role') this.state(node, event.role);
    if (event.kind !== 'append') return;
    const { log } = node.raftState!;
    for (let index = event.from; index <= event.to; index = indexPlus(index, 1)) {
      const entry = log.entryAt(index);
      this.texts.set(placeInLogs(index, entry.term), entryText(entry));
    }
  }

  /** A disk counts as busy while part of the log, the term or the vote is only in memory. */
  override stepped(node: SimNode): void {
    const state = node.raftState;
    if (state === null) return;
    const { durability, hardState, log } = state;
    const isWriting =
      durability.stableIndex < log.lastIndex ||
      durability.durable.currentTerm < hardState.currentTerm ||
      !durability.isVoteDurable(hardState);
    if (isWriting !== this.busyDisks.has(node.id)) this.diskIs(node, isWriting);
  }

  /** Records the clients of a run of `dkvs sim`. The clients of a scene use `call` instead. */
  override invoked(operation: SimOperation): void {
    if (!this.recordsWorkload) return;
    const { args, client } = operation;
    this.operations.set(operation, this.call(`c${client}`, args.join(' ')));
  }

  override returned(operation: SimOperation, outcome: Outcome): void {
    const call = this.operations.get(operation);
    if (call === undefined) return;
    this.operations.delete(operation);
    this.answer(call, outcome, answerText(outcome, false));
  }

  answer(call: RecordedCall, { kind }: Outcome, text: string): void {
    call.answeredAtMs = this.nowMs;
    call.outcome = kind;
    call.answer = text;
  }

  call(client: string, line: string): RecordedCall {
    const call: RecordedCall = {
      id: ++this.lastId,
      client,
      line,
      askedAtMs: this.nowMs,
      answeredAtMs: null,
      answer: null,
      outcome: null,
    };
    this.calls = kept(this.calls, call);
    return call;
  }

  // The methods of MessageFilter.

  messageSent(message: Message): void {
    const { from, kind, to } = message;
    const recorded: RecordedMessage = {
      id: ++this.lastId,
      from,
      to,
      kind,
      text: sayMessage(message),
      isNews: this.isNews(message),
      sentAtMs: this.nowMs,
      endedAtMs: null,
      end: null,
    };
    this.messages = kept(this.messages, recorded);
    const way = `${from} ${to}`;
    const queue = this.inFlight.get(way);
    if (queue === undefined) this.inFlight.set(way, [recorded]);
    else queue.push(recorded);
  }

  arriving(from: number, to: number): Delivery {
    const message = this.inFlight.get(`${from} ${to}`)?.shift();
    if (message === undefined) return 'delivered';
    const delivery = this.deliveries.get(message.id) ?? 'delivered';
    this.deliveries.delete(message.id);
    if (delivery === 'delivered') this.end(message, 'arrived');
    else if (delivery === 'dropped') this.end(message, 'lost');
    else this.late.push(message);
    return delivery;
  }

  arrived(from: number, to: number): void {
    const at = this.late.findIndex((message) => message.from === from && message.to === to);
    if (at >= 0) this.end(this.late.splice(at, 1)[0]!, 'arrived');
  }

  broken(fromHost: string, toHost: string): void {
    const idOf = (host: string) => this.world?.nodes.find((node) => node.host === host)?.id;
    const way = `${idOf(fromHost)} ${idOf(toHost)}`;
    for (const message of this.inFlight.get(way) ?? []) this.end(message, 'lost');
    this.inFlight.delete(way);
  }

  extraMs(fromHost: string, toHost: string): number {
    if (this.distances.size === 0) return 0;
    return (this.distances.get(fromHost) ?? 0) + (this.distances.get(toHost) ?? 0);
  }

  /** Whether a message is more than a heartbeat or its answer. */
  private isNews(message: Message): boolean {
    if (message.kind === 'AppendEntries') return message.entries.length > 0;
    if (message.kind !== 'AppendEntriesResponse' || !message.success) return true;
    const way = `${message.from} ${message.to}`;
    const known = this.acknowledged.get(way) ?? 0;
    this.acknowledged.set(way, message.matchIndex);
    return message.matchIndex > known;
  }

  private get nowMs(): number {
    return this.world?.nowMs ?? 0;
  }

  private end(message: RecordedMessage, end: 'arrived' | 'lost'): void {
    message.endedAtMs = this.nowMs;
    message.end = end;
  }

  private state({ id: node }: SimNode, state: RecordedState['state']): void {
    this.states = kept(this.states, { atMs: this.nowMs, node, state });
  }

  private diskIs({ id: node }: SimNode, isBusy: boolean): void {
    const current = this.busyDisks.get(node);
    if (current !== undefined) current.toMs = this.nowMs;
    this.busyDisks.delete(node);
    if (!isBusy) return;
    const sync: RecordedSync = { node, fromMs: this.nowMs, toMs: null };
    this.busyDisks.set(node, sync);
    this.syncs = kept(this.syncs, sync);
  }
}

/** Appends an item, and drops the oldest ones when there are too many. */
function kept<One>(all: One[], added: One): One[] {
  all.push(added);
  return all.length > 2 * KEPT_MAX ? all.slice(-KEPT_MAX) : all;
}

const first = (entries: readonly Entry[]): string => {
  const [entry] = entries;
  if (entry === undefined) return 'I lead';
  const isCommand = entry.type === EntryType.Command;
  return isCommand ? entryText(entry) : `New entry: ${entryText(entry)}`;
};

/** What a message says, in a few words. */
function sayMessage(message: Message): string {
  switch (message.kind) {
    case 'PreVote':
      return 'Would you vote for me?';
    case 'PreVoteResponse':
      return message.voteGranted ? 'I would' : 'I would not';
    case 'RequestVote':
      return `Vote for me in term ${message.term}`;
    case 'RequestVoteResponse':
      return message.voteGranted ? 'You have my vote' : 'No vote for you';
    case 'AppendEntries': {
      const { entries } = message;
      const more = entries.length > 1 ? ` and ${entries.length - 1} more` : '';
      return `${first(entries)}${more}`;
    }
    case 'AppendEntriesResponse':
      return message.success ? `I have ${message.matchIndex}` : 'My log differs';
    case 'ReadRound':
      return 'Do I still lead?';
    case 'ReadRoundResponse':
      return 'You lead';
    case 'TimeoutNow':
      return 'Take over';
    case 'InstallSnapshot':
      return 'Part of a snapshot';
    case 'InstallSnapshotResponse':
      return 'I have this part';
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
