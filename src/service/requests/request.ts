import { assert } from '../../base/assert.ts';
import { Arena } from '../../base/bytes/arena.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO, type Index, index, TERM_ZERO, type Term } from '../../base/log/ids.ts';
import { error, type Reply } from '../../base/replies/reply.ts';
import { isCancelled } from '../../kv/sessions/sessions.ts';
import type { Address } from '../../platform/network.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { type CommandSpec, commandSlot } from '../../protocol/commands/command-table.ts';
import {
  clusterDown,
  type ErrorReply,
  NOT_APPLIED_CODES,
  NOTHING_APPLIED,
  reasonIn,
  tryAgain,
  unknownOutcome,
} from '../../protocol/errors.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import type { PipelinedCommand } from '../../protocol/resp/command-connection.ts';
import {
  encodedBytes,
  encodeRequestIn,
  type RequestWords,
} from '../../protocol/resp/request-writer.ts';
import type { SessionSlot } from '../forwarding/session-slot.ts';
import type { MeasuredClient } from '../load/measured-client.ts';
import type { CommandTrace } from '../timing/command-trace.ts';
import type { SentCommand } from '../timing/sent-commands.ts';
import type { RefusalWindow } from './refusal-window.ts';
import { type CopyEvent, isInDoubt, type RequestState, stateAfter } from './request-state.ts';

/**
 * The form in which the client wants to be redirected to the leader (docs/from-redis/other-modes.md).
 * `member` is a REDIRECT for DKVS's own clients, with both addresses of the leader (redirects.ts).
 */
export type RedirectForm = 'redirect' | 'moved' | 'member';

/**
 * How a command reaches the leader if this node doesn't lead. `routeOf` (route.ts) decides it once
 * for each request. On the leader, every route ends in its own log.
 *
 * - `redirect`: the client is told the leader's address.
 * - `proxy`: this node forwards the command (`forwardsAll`), and never redirects.
 * - `keyless`: this node forwards the command, although it redirects the client's commands with keys.
 *   Redis runs commands without a key at every node, so cluster clients send them to any node, or to all.
 */
export type Route = 'redirect' | 'proxy' | 'keyless';

/** A route, with the command for the leader if the route forwards it. Words are lent until `keep`. */
export type Routing =
  | { readonly route: 'redirect'; readonly forwarded: null }
  | { readonly route: 'proxy' | 'keyless'; readonly forwarded: RequestWords | Uint8Array };

export const REDIRECTED: Routing = { route: 'redirect', forwarded: null };

/** Holds the commands that may be forwarded. They are dropped with their replies, sooner than the records
 *  of the log, so they don't share those blocks. */
const forwardedCommands = new Arena();

/** The value of `lastIndex` if another node appended the client's last command. It exceeds every
 *  index. */
export const ELSEWHERE: Index = index(Number.MAX_SAFE_INTEGER);

/** These error codes describe only the latest copy of a retried command, not the earlier copies. */
const OF_LATEST_COPY: ReadonlySet<string> = new Set([
  ...NOT_APPLIED_CODES,
  ...['NOSESSION', 'ONCEFULL', 'ACKNOWLEDGED', 'REPLYTOOLONG', 'NOPERM', 'NOAUTH', 'OOM'],
]);

/** Turns an error in `OF_LATEST_COPY` into UNKNOWN, because an earlier copy may have been applied. */
const withDoubt = (reply: Reply): Reply =>
  reply.kind === 'error' && (reply.isRefusal || OF_LATEST_COPY.has(clusterErrorCode(reply)))
    ? unknownOutcome(reasonIn(reply.text))
    : reply;

/** The reply to a retried write whose earlier copy a leader with full disks has cancelled (proposals.ts),
 *  if the reply to that copy was lost. */
const cancelledInSlot = tryAgain('the disks were almost full when this arrived');

/** The reply to a write that an inquiry has cancelled (forwarding/late-writes.ts). */
const neverCommitted = error(`NOTAPPLIED no leader has committed this in time${NOTHING_APPLIED}`);

/** The reply to a request that was withdrawn before any copy could take effect. */
export const withdrawn: ErrorReply = tryAgain('an earlier command of this connection was refused');

/** The reply to a command that can't be retried without changing the order of its client's commands. */
export const overtaken = tryAgain(
  'this had to be sent again, but later commands of this connection came first',
);

/** Whether the session says that the command was not applied, and never will be. */
export const isCancellation = (reply: Reply): boolean =>
  clusterErrorCode(reply) !== '' && isCancelled(reply);

/** A client as SLOWLOG names it. */
export interface Origin {
  readonly remote: Address;
  readonly name: string;
}

/** The connection that a request came from, as far as that decides whether it may start
 *  (unserved/outages.ts). */
export interface Sender {
  readonly id: number;
  /** The whole connection, for the measurements of the load. */
  readonly client?: MeasuredClient;
  /** Whether the client may give up a command, and go on at another node as if it had failed. DKVS's own
   *  clients have sessions instead, and a person who types commands resends nothing unawares. */
  readonly mayMove: boolean;
  /** The latest time at which the client may have sent something. */
  readonly sentAtMs: number;
  /** Whether the client has closed the connection, or its own side of it. */
  readonly hasEnded: boolean;
  /** Whether the client is a member that this node has fenced (forwarding/fences.ts). */
  readonly isFenced: boolean;
}

/** The client of a request. */
export interface Requester {
  /** Both are absent if the node itself makes the request. */
  readonly origin?: Origin | undefined;
  readonly sender?: Sender | undefined;
  /** The index of the last command that this node has appended for the client; 0: none; ELSEWHERE:
   *  the last one was forwarded. */
  lastIndex: Index;
  /** The index of the last write that this node has appended for the client. */
  lastWriteIndex?: Index;
  /** The number of the client's unanswered requests: those that go through the log, and reads without an
   *  entry. */
  readonly counts: { entries: number; reads: number };
  /** The client's latest command on a forwarding route, if that is an unanswered plain read. */
  lastRead?: Request | null;
  /** The client can't be told UNKNOWN, so its writes wait longer for their outcome. */
  readonly needsOutcome?: boolean | undefined;
  /** Only a client that has sent CLIENT CAPA ordered has one. */
  readonly refusalWindow?: RefusalWindow | null;
  /** The reply to a request of a client that follows MOVED: a redirect if that may help, or else the
   *  error. */
  fallbackOf(request: Request, refusal: ErrorReply): ErrorReply;
  /** Called just before a read runs. @returns true if it will run later instead
   *  (connections/memory/reply-room.ts) */
  postpones?(request: Request): boolean;
  /** Called when a request has its reply, which is written once all earlier ones are. */
  answered(request: Request): void;
  /**
   * An invariant that concerns only this client is broken, which is a bug in DKVS. The node logs it
   * and closes the connection, and goes on serving the others.
   */
  violated(invariant: string): void;
}

/** What sets a request apart from an ordinary write. */
export interface RequestTraits {
  /** How a read is to be answered. Only `log` makes an entry. */
  readonly level: ReadLevel;
  /** The client reads at level `stale`, even if this read has to go through the log. */
  readonly isStale: boolean;
  /** The command is a read that any node can answer from its state, with no command around it. */
  readonly isPlainRead: boolean;
  /** The hash slot for a MOVED reply, if the command's own arguments don't show it; otherwise 0. */
  readonly hashSlot: number;
  /** What the conversion of its reply keeps on the JavaScript heap (requests/heap-use.ts). */
  readonly heapBytes: number;
}

export const ORDINARY: RequestTraits = {
  level: 'log',
  isStale: false,
  isPlainRead: false,
  hashSlot: 0,
  heapBytes: 0,
};

/**
 * One replicated command of a client, from its arrival until it is answered. It also holds the
 * place of its reply, because the replies of a connection leave in the order of its commands.
 *
 * Only its own methods change it. request-state.ts says when it may have been applied.
 */
export interface Request extends Readonly<MutableRequest> {}

class MutableRequest implements PipelinedCommand {
  /** A full collection that finds no instance frees the hidden class. V8 then discards the optimized code
   *  of the whole path of a request. */
  static readonly specimen: object = new this(
    {} as Requester,
    EMPTY_BYTES,
    false,
    'moved',
    0,
    REDIRECTED,
  );

  readonly connection: Requester;
  /** The command changes nothing, so it may be sent again. */
  readonly isRead: boolean;
  readonly traits: RequestTraits;
  readonly redirectForm: RedirectForm;
  arrivedMs: number;
  /** The earliest time at which the command may have reached this node; null if the client has no
   *  `RefusalWindow`. It is before `arrivedMs` if the command has waited in the connection's input. */
  readonly receivedMs: number | null;
  readonly route: Route;
  /** The command in RESP, as it is forwarded to the leader. Null until `keep`, and if it can't be. */
  forwardedBytes: Uint8Array | null;
  private lentWords: RequestWords | null;
  /** The memory that the request uses. */
  readonly bytes: number;

  private state: RequestState = 'waiting';
  /** The encoded command, with room for an entry's header (base/log/entry.ts). Appending it fills in the
   *  header, and the bytes must not change afterwards. */
  record: Uint8Array;
  /** The level of its traits, until it turns out to need an entry. */
  level: ReadLevel;
  /** The hash slot of the first key, once `keep` was called; 0 without a key. */
  hashSlot: number;
  /** The entry that this node appended for the request; 0: none. */
  index: Index = INDEX_ZERO;
  term: Term = TERM_ZERO;
  /** The client is gone, or may be, so the command must not be appended any more. */
  isWithdrawn = false;

  /** Whether the forwarder may send the command in a session of this node. */
  mayUseSession = true;
  /** The session and sequence number of a forwarded write, from when it is first sent; otherwise null. */
  sessionSlot: SessionSlot | null = null;
  /** The client's previous command, if that was a forwarded plain read without a reply. */
  readBefore: Request | null = null;
  /** This field belongs to the connection to the leader (`PipelinedCommand`). */
  isSent = false;

  /** The command under which INFO counts this request; null if no client has sent it. */
  countedAs: CommandSpec | null = null;
  private sentCommand: SentCommand | null = null;
  /** The trace that times the command; null if it isn't traced. */
  trace: CommandTrace | null = null;
  private convert: ((reply: Reply) => Reply) | null = null;
  /** The reply; null until the request is answered, and again once a result has been written. */
  reply: Reply | null = null;

  constructor(
    connection: Requester,
    record: Uint8Array,
    isRead: boolean,
    redirectForm: RedirectForm,
    arrivedMs: number,
    { route, forwarded }: Routing,
    traits: RequestTraits = ORDINARY,
  ) {
    this.connection = connection;
    this.record = record;
    this.isRead = isRead;
    this.traits = traits;
    this.level = traits.level;
    this.hashSlot = traits.hashSlot;
    this.redirectForm = redirectForm;
    this.arrivedMs = arrivedMs;
    this.receivedMs = connection.refusalWindow?.inputSinceMs ?? null;
    this.route = route;
    const isEncoded = forwarded === null || forwarded instanceof Uint8Array;
    this.forwardedBytes = isEncoded ? forwarded : null;
    this.lentWords = isEncoded ? null : forwarded;
    const sentBytes = isEncoded ? (forwarded?.length ?? 0) : encodedBytes(forwarded);
    this.bytes = record.length + sentBytes + traits.heapBytes;
  }

  get isAnswered(): boolean {
    return this.state === 'answered';
  }

  get isAppendedRead(): boolean {
    return this.traits.isPlainRead && this.state === 'appended';
  }

  /** Whether a copy of the unanswered command was sent, and its outcome is unknown. */
  get isDoubtful(): boolean {
    return isInDoubt(this.state);
  }

  /** Records what has happened to a copy for the leader. */
  copyWas(event: Exclude<CopyEvent, 'appended'>): void {
    this.state = stateAfter(this.state, event);
  }

  appended(index: Index, term: Term): void {
    this.state = stateAfter(this.state, 'appended');
    this.index = index;
    this.term = term;
    this.connection.lastIndex = index;
    if (!this.isRead) this.connection.lastWriteIndex = index;
  }

  replaceRecord(record: Uint8Array): void {
    assert(this.index === INDEX_ZERO, () => 'the record of an appended request was replaced');
    this.record = record;
  }

  joinSession(slot: SessionSlot): void {
    assert(this.state === 'waiting', () => `a request that is ${this.state} joined a session`);
    this.sessionSlot = slot;
  }

  /** Later copies go without a session of this node. */
  leaveSession(): void {
    assert(!this.isDoubtful, () => 'a write that may have been applied left its session');
    this.sessionSlot?.end();
    this.sessionSlot = null;
    this.mayUseSession = false;
  }

  requireEntry(): void {
    this.level = 'log';
  }

  withdraw(): void {
    this.isWithdrawn = true;
  }

  withdrawIfUnsent(): void {
    this.isWithdrawn ||= this.state === 'waiting';
  }

  /** Takes from the lent arguments what a redirect or a forward needs. A request that is appended or
   *  answered already needs neither, which saves a leader a copy of each command. */
  keep(spec: CommandSpec, args: readonly Uint8Array[]): void {
    const { lentWords } = this;
    this.lentWords = null;
    const isWaiting = this.state === 'waiting';
    if (isWaiting && lentWords !== null)
      this.forwardedBytes = encodeRequestIn(forwardedCommands, lentWords);
    // If a later leader drops the entry, MOVED names its slot.
    if (isWaiting || this.redirectForm === 'moved') this.hashSlot ||= commandSlot(spec, args);
  }

  countAs(spec: CommandSpec, sent: SentCommand | null): void {
    this.countedAs = spec;
    this.sentCommand = sent;
  }

  /** See `SentCommands`, and `sentAs`. */
  get sent(): SentCommand | null {
    if (this.countedAs !== null) return this.sentCommand;
    return this.connection.sender?.client?.activity.sent.current ?? null;
  }

  /** The command as its client has named it. The record may differ, with LPUSH for RPUSH.
   *  A request without `countedAs` belongs to the command that blocks its connection. */
  sentAs(): CommandSpec | null {
    return this.countedAs ?? this.connection.sender?.client?.activity.lastCommand ?? null;
  }

  traceWith(trace: CommandTrace | null): void {
    this.trace = trace;
  }

  /** Lets the request count as arrived at this time, if that is later. */
  restartDeadlines(atMs: number): void {
    this.arrivedMs = Math.max(this.arrivedMs, atMs);
  }

  /** Converts the reply before the conversions that were added earlier get it. */
  addConversion(first: (reply: Reply) => Reply): void {
    const { convert } = this;
    this.convert = convert === null ? first : (reply) => convert(first(reply));
  }

  /** Must be called for each request that may be forwarded, in the order of its client. */
  followReads(): void {
    const { connection } = this;
    this.readBefore = connection.lastRead ?? null;
    connection.lastRead = this.traits.isPlainRead ? this : null;
  }

  /** The plain reads directly before this command that have no reply yet, latest first. */
  unansweredReads(): readonly Request[] {
    const reads: Request[] = [];
    for (let read = this.readBefore; read?.isAnswered === false; read = read.readBefore)
      reads.push(read);
    return reads;
  }

  /** The reads that wait for the outcome of this write in doubt, to run just before it (`OwnResults`).
   *  They aren't refused at once, because go-redis would then send its whole pipeline again. */
  waitingReads(): readonly Request[] {
    return this.isDoubtful
      ? this.unansweredReads().filter(({ index }) => index === INDEX_ZERO)
      : [];
  }

  /** Ends the request with the reply to its latest copy, or passes it on to `LateWrites`. Either way, the
   *  caller is done with it. */
  answer(given: Reply): void {
    if (this.isAnswered) {
      this.connection.violated('a request was answered twice');
      return;
    }
    const found = this.outcomeOf(given);
    const cannotTell = found.kind === 'error' && this.cannotTell(found);
    if (cannotTell && this.mayInquire) {
      this.state = 'late';
      this.sessionSlot!.onLate(this);
      return;
    }
    const outcome = cannotTell && this.isRead ? clusterDown(reasonIn(found.text)) : found;
    if (this.readBefore !== null) for (const read of this.waitingReads()) read.answer(overtaken);
    this.state = 'answered';
    this.sessionSlot?.end();
    this.readBefore = null;
    if (this.connection.lastRead === this) this.connection.lastRead = null;
    const mayMove = outcome.kind === 'error' && this.redirectForm === 'moved';
    const told = mayMove ? this.connection.fallbackOf(this, outcome) : outcome;
    const reply = this.convert === null ? told : this.convert(told);
    if (this.trace === null || !this.trace.answered(this, reply)) this.finish(reply);
  }

  private cannotTell(outcome: ErrorReply): boolean {
    return clusterErrorCode(outcome) === 'UNKNOWN' && this.connection.needsOutcome === true;
  }

  /** Whether the session knows the outcome, and wasn't asked yet. A write that is merely `appended` has
   *  entered the log without its slot. */
  private get mayInquire(): boolean {
    return this.sessionSlot !== null && this.state !== 'appended' && this.state !== 'late';
  }

  /** The reply for the client, given the reply to the latest copy and what earlier copies may have
   *  done. */
  private outcomeOf(reply: Reply): Reply {
    if (this.state === 'late' && isCancellation(reply)) return neverCommitted;
    const known = this.sessionSlot?.result ?? null;
    if (known !== null && clusterErrorCode(reply) !== '') return known;
    // A cancellation in this node's session becomes TRYAGAIN. The client knows nothing of that session,
    // so it may simply send the command again.
    if (this.sessionSlot !== null && isCancellation(reply)) return cancelledInSlot;
    return this.isDoubtful ? withDoubt(reply) : reply;
  }

  /** Gives the reply to the client. */
  finish(reply: Reply): void {
    this.reply = reply;
    this.connection.answered(this);
  }

  /** Frees a result, because a forwarded request stays in memory until the leader has answered it too. */
  written(): void {
    if (this.reply?.kind !== 'error') this.reply = null;
  }
}

export const Request: new (...args: ConstructorParameters<typeof MutableRequest>) => Request =
  MutableRequest;
