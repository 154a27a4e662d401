import { indexPlus } from '../base/log/ids.ts';
import type { Outcome } from '../client/outcome.ts';
import type { ReceivedMessage } from '../protocol/peer/member-report.ts';
import type { Message } from '../raft/messages.ts';
import type { Role, TraceEvent } from '../raft/trace.ts';
import type { Failure } from '../replica/failure.ts';
import {
  Observer,
  type SimNode,
  type SimOperation,
  type SimRecovery,
  type SimWorldView,
  type StopKind,
} from '../sim/observer.ts';
import { answerText } from './answer-text.ts';
import type { Disks } from './disks.ts';
import { entryText } from './entry-text.ts';
import { fieldsOf, type MessageFields, sayMessage } from './message-text.ts';
import type { Delivery, MessageFilter } from './wire.ts';

/** A message between two nodes. */
export interface RecordedMessage {
  readonly id: number;
  /** The ids of the sender and the receiver. */
  readonly from: number;
  readonly to: number;
  readonly kind: Message['kind'];
  readonly text: string;
  readonly fields: MessageFields;
  /** Whether the message is more than a heartbeat or the answer to one. */
  readonly isNotable: boolean;
  readonly sentAtMs: number;
  /** When the message arrived or was lost; null while it is in flight. */
  endedAtMs: number | null;
  end: 'arrived' | 'lost' | 'held up' | null;
  /** What the visitor or the scene has decided for the message. */
  delivery: Delivery;
}

/** A command of a client. */
export interface RecordedCall {
  readonly id: number;
  readonly client: string;
  readonly line: string;
  readonly askedAtMs: number;
  /** When the leader got the command, if the reply to EXPLAIN tells that; null otherwise. */
  arrivedAtMs: number | null;
  answeredAtMs: number | null;
  answer: string | null;
  outcome: Outcome['kind'] | null;
  /** An explanation of an answer that would otherwise surprise the visitor. */
  note: string | null;
}

/** A change of a node's state, with the time at which it happened. */
export interface RecordedState {
  readonly atMs: number;
  readonly node: number;
  readonly state: Role | 'down';
}

/** A period in which something was true of a node, such as that it was frozen. */
export interface RecordedPeriod {
  readonly node: number;
  readonly fromMs: number;
  toMs: number | null;
}

/** An index and a term name one entry, whichever log has it (§5.3). */
export const placeInLogs = (index: number, term: number): string => `${index} ${term}`;

/** The diagram draws at most this many messages, calls, states or periods, to keep frames quick. */
const DRAWN_MAX = 2500;

/**
 * Records the messages, client calls, roles and disk syncs of a simulation, for the page's timeline. It
 * is also the filter for messages in flight, so the visitor can drop or delay one.
 */
export class Recording extends Observer implements MessageFilter {
  messages: RecordedMessage[] = [];
  calls: RecordedCall[] = [];
  states: RecordedState[] = [];
  /** When the disk of each node was writing, and when the node was frozen. */
  readonly syncs = new Periods(() => this.nowMs);
  readonly pauses = new Periods(() => this.nowMs);
  /** A short description of each log entry, by index and term. It is kept here, because a node keeps only
   *  its newest entries in memory. */
  readonly texts = new Map<string, string>();
  /** What a scene has decided for the next message, by its kind, sender and receiver. */
  readonly planned = new Map<string, Delivery>();
  /** For each node, how many bytes of a torn write it removed from its log when it last started. */
  readonly tornBytes = new Map<number, number>();
  /** For each term, the nodes that have become its leader. With all rules on, that is at most one. */
  readonly winners = new Map<number, readonly string[]>();
  /** For each host, the extra delay of its messages to and from all others, in ms. */
  readonly distances = new Map<string, number>();
  /** For each node, the disk space in its last reply that a leader has received. */
  readonly reportedDiskBytes = new Map<number, number>();
  /** The messages that the visitor has delayed, and that are not delivered yet. */
  private late: RecordedMessage[] = [];
  private readonly inFlight = new Map<string, RecordedMessage[]>();
  /** For each sender and receiver, the last entry that the sender has acknowledged. */
  private readonly acknowledged = new Map<string, number>();
  private readonly recordsWorkload: boolean;
  private readonly operations = new Map<SimOperation, RecordedCall>();
  private readonly disks: Disks;
  private world: SimWorldView | null = null;
  private lastId = 0;

  /** @param recordsWorkload whether the simulation has clients of its own, as a run of `dkvs sim` does */
  constructor(recordsWorkload: boolean, disks: Disks) {
    super();
    this.disks = disks;
    this.recordsWorkload = recordsWorkload;
  }

  override began(world: SimWorldView): void {
    this.world = world;
  }

  override started(node: SimNode, { recovered }: SimRecovery): void {
    this.tornBytes.set(node.id, recovered.tornBytes);
    this.state(node, 'follower');
  }

  override stopped(node: SimNode, _how: StopKind, _failure: Failure | null): void {
    this.state(node, 'down');
    this.syncs.set(node.id, false);
    this.pauses.set(node.id, false);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'role') this.state(node, event.role);
    if (event.kind === 'role' && event.role === 'leader') {
      this.winners.set(event.term, [...(this.winners.get(event.term) ?? []), node.name]);
    }
    if (event.kind !== 'append') return;
    const { log } = node.raftState!;
    for (let index = event.from; index <= event.to; index = indexPlus(index, 1)) {
      const entry = log.entryAt(index);
      this.texts.set(placeInLogs(index, entry.term), entryText(entry));
    }
  }

  override heard(_node: SimNode, message: ReceivedMessage): void {
    if (message.kind !== 'AppendEntriesResponse') return;
    this.reportedDiskBytes.set(message.from, message.report.diskBytes);
  }

  /** A disk counts as busy while part of the log, the term or the vote is only in memory. */
  override stepped(node: SimNode): void {
    const state = node.raftState;
    if (state === null) return;
    const { durability, hardState, log } = state;
    const isWriting =
      this.disks.lastSynced(node, state) < log.lastIndex ||
      durability.durable.currentTerm < hardState.currentTerm ||
      !durability.isVoteDurable(hardState);
    this.syncs.set(node.id, isWriting);
  }

  /** A node that doesn't wait for its sync takes no step when the sync ends. */
  override durable(node: SimNode): void {
    if (node.raftState?.durability.stableIndex === node.raftState?.log.lastIndex)
      this.stepped(node);
  }

  /** How much of the last `wantedMs` the diagram can draw completely. In a busy run, that is less. */
  drawableMs(wantedMs: number): number {
    const firstDrawnMs = [
      this.messages.at(-DRAWN_MAX)?.sentAtMs,
      this.calls.at(-DRAWN_MAX)?.askedAtMs,
      this.states.at(-DRAWN_MAX)?.atMs,
      this.syncs.all.at(-DRAWN_MAX)?.fromMs,
      this.pauses.all.at(-DRAWN_MAX)?.fromMs,
    ].filter((ms) => ms !== undefined);
    return Math.min(wantedMs, ...firstDrawnMs.map((ms) => Math.max(1, this.nowMs - ms)));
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

  answer(call: RecordedCall, { kind }: Pick<Outcome, 'kind'>, text: string): void {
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
      arrivedAtMs: null,
      answeredAtMs: null,
      answer: null,
      outcome: null,
      note: null,
    };
    this.calls = kept(this.calls, call);
    return call;
  }

  // The methods of MessageFilter.

  messageSent(message: Message): void {
    const { from, kind, to } = message;
    const way = `${from} ${to}`;
    const recorded: RecordedMessage = {
      id: ++this.lastId,
      from,
      to,
      kind,
      text: sayMessage(message),
      fields: fieldsOf(message, this.world?.nodes[from - 1]?.name ?? ''),
      isNotable: this.isNotable(message),
      sentAtMs: this.nowMs,
      endedAtMs: null,
      end: null,
      delivery: this.planned.get(`${kind} ${way}`) ?? 'delivered',
    };
    this.planned.delete(`${kind} ${way}`);
    this.messages = kept(this.messages, recorded);
    const queue = this.inFlight.get(way);
    if (queue === undefined) this.inFlight.set(way, [recorded]);
    else queue.push(recorded);
  }

  arriving(from: number, to: number): Delivery {
    const message = this.inFlight.get(`${from} ${to}`)?.shift();
    if (message === undefined) return 'delivered';
    const { delivery } = message;
    if (delivery === 'delivered') this.end(message, 'arrived');
    else if (delivery === 'dropped') this.end(message, 'lost');
    else this.late.push(message);
    return delivery;
  }

  arrived(from: number, to: number): void {
    const at = this.late.findIndex((message) => message.from === from && message.to === to);
    if (at >= 0) this.end(this.late.splice(at, 1)[0]!, 'arrived');
  }

  /** Decides what happens to a message. @returns false if it has arrived, or is being delayed already */
  decide(id: number, delivery: Delivery): boolean {
    const message = [...this.inFlight.values()].flat().find((one) => one.id === id);
    if (message !== undefined) message.delivery = delivery;
    return message !== undefined;
  }

  broken(fromHost: string, toHost: string): void {
    const idOf = (host: string) => this.world?.nodes.find((node) => node.host === host)?.id;
    const way = `${idOf(fromHost)} ${idOf(toHost)}`;
    for (const message of this.inFlight.get(way) ?? []) this.end(message, 'lost');
    this.inFlight.delete(way);
    const isOnWay = ({ from, to }: RecordedMessage) => `${from} ${to}` === way;
    for (const message of this.late.filter(isOnWay)) this.end(message, 'lost');
    this.late = this.late.filter((message) => !isOnWay(message));
  }

  extraMs(fromHost: string, toHost: string): number {
    if (this.distances.size === 0) return 0;
    return (this.distances.get(fromHost) ?? 0) + (this.distances.get(toHost) ?? 0);
  }

  /** Whether a message is more than a heartbeat or its answer. */
  private isNotable(message: Message): boolean {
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
    const all = this.states;
    const latest = kept(all, { atMs: this.nowMs, node, state });
    // A node's line needs its last state, however old that is.
    if (latest !== all) this.states = statesSince(all, latest[0]!.atMs);
  }
}

/** The periods in which something was true of each node. */
class Periods {
  all: RecordedPeriod[] = [];
  private readonly open = new Map<number, RecordedPeriod>();
  private readonly now: () => number;

  constructor(now: () => number) {
    this.now = now;
  }

  set(node: number, isTrue: boolean): void {
    const current = this.open.get(node);
    if (isTrue === (current !== undefined)) return;
    if (current !== undefined) {
      current.toMs = this.now();
      this.open.delete(node);
      return;
    }
    const period: RecordedPeriod = { node, fromMs: this.now(), toMs: null };
    this.open.set(node, period);
    this.all = kept(this.all, period);
  }
}

/** Appends an item, and drops the oldest ones when there are too many. */
function kept<One>(all: One[], added: One): One[] {
  all.push(added);
  return all.length > 2 * DRAWN_MAX ? all.slice(-DRAWN_MAX) : all;
}

/** The states since `fromMs`, and for each node the last one before that. */
export function statesSince(states: readonly RecordedState[], fromMs: number): RecordedState[] {
  const before = new Map<number, RecordedState>();
  for (const state of states) if (state.atMs < fromMs) before.set(state.node, state);
  return [...before.values(), ...states.filter(({ atMs }) => atMs >= fromMs)];
}
