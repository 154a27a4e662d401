import { type ByteWriter, bytesOf } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { Reply } from '../../base/replies/reply.ts';
import {
  type CommandSession,
  decodeCommand,
  encodeCommand,
  scopeOf,
  userOf,
} from '../../kv/commands/command.ts';
import { followerWritesMax } from '../../kv/sessions/follower-sessions.ts';
import { asFollowerId, newSessionId, parseSessionId } from '../../kv/sessions/session-id.ts';
import { writeOnce } from '../../protocol/resp/once-writer.ts';
import { NEW_ID_MS } from '../../protocol/session.ts';
import type { Request } from '../requests/request.ts';
import type { ServiceContext } from '../service-context.ts';
import { OwnSession, PendingWrites } from './pending-writes.ts';

/** If other sessions have used up the cluster's session memory (ONCEFULL), writes are forwarded without a
 *  session for this long. */
const CROWDED_MS = 1000;

type OnLate = (write: Request) => void;

/**
 * The sequence number of one forwarded write in a session of this node. Every copy of the write is
 * sent as `ONCE id sequence …`, so the write can be retried after a failover and still takes effect
 * once.
 */
export class SessionSlot {
  readonly session: OwnSession;
  readonly sequence: number;
  /** The sequence number up to which the latest copy of this write has acknowledged replies, so that the
   *  cluster may forget them. */
  private acknowledged = 0;
  /** This node's own result, if the write still waits for another reply (own-results.ts). The session may
   *  not have stored it. */
  result: Reply | null = null;
  /** Takes over the write if it needs a late answer. */
  readonly onLate: OnLate;
  private readonly pending: PendingWrites;

  /**
   * Takes the next sequence number.
   * @param pending loses the write when the slot ends
   */
  constructor(session: OwnSession, pending: PendingWrites, onLate: OnLate) {
    this.onLate = onLate;
    this.session = session;
    this.sequence = session.begin();
    this.pending = pending;
  }

  /** Whether a retry would acknowledge more replies than the latest copy, and so free room in the
   *  session. */
  get acknowledgesMore(): boolean {
    return this.session.acknowledged > this.acknowledged;
  }

  /** Whether the latest copy acknowledged all earlier writes, so that the cluster stores no replies for
   *  this session. */
  get isAlone(): boolean {
    return this.acknowledged === this.sequence - 1;
  }

  /** The write has its outcome, so the cluster may forget the reply. */
  end(): void {
    this.session.end(this.sequence);
    this.pending.delete(this.session, this.sequence);
  }

  /**
   * Writes a command wrapped in ONCE, for the leader.
   * @param command a RESP array: `[INDB database] [AS user] name …`
   */
  write(out: ByteWriter, command: Uint8Array): void {
    const { sequence, session } = this;
    this.acknowledged = session.acknowledged;
    writeOnce(out, command, session.prefix, sequence, this.acknowledged);
  }

  /**
   * Adds the session to a record, for the log of this node if it has become the leader.
   * @param record unsealed, without a session
   */
  addToRecord(record: Uint8Array, level: FeatureLevel): Uint8Array {
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return record;
    const user = userOf(record, ENTRY_HEADER_BYTES);
    const scope = scopeOf(record, ENTRY_HEADER_BYTES);
    return encodeCommand(command, undefined, level, this.inRecord, user, scope);
  }

  get inRecord(): CommandSession {
    const { sequence, session } = this;
    return { id: session.idBytes, sequence, acknowledged: session.acknowledged };
  }
}

/** The sessions of this node. Each user has one, because a session belongs to its user. */
export class ForwardingSessions {
  private readonly context: ServiceContext;
  /**
   * The current session of each user, by name. The name is empty for `default` with its initial
   * permissions.
   */
  private readonly sessions = new Map<string, OwnSession>();
  private readonly pending = new PendingWrites();
  /** Whether the current sessions have followers' ids (kv/sessions/follower-sessions.ts). */
  private crowdedUntilMs = 0;
  /** A user to whom the leader has just refused a session, such as a deleted one. The user's next write
   *  goes without, and so gets its own error. */
  private refusedUser: string | null = null;
  private readonly onLate: OnLate;

  constructor(context: ServiceContext, onLate: OnLate) {
    this.onLate = onLate;
    this.context = context;
  }

  /**
   * Gives a write a slot in the session of its user, if there can be one.
   * @returns false if the write has to wait for a session, or until earlier writes are answered
   */
  place(request: Request, leader: { askForSession(user: string): void }): boolean {
    const nowMs = this.context.options.clock.now();
    if (nowMs < this.crowdedUntilMs) return true;
    const user = userOf(request.record, ENTRY_HEADER_BYTES)?.name ?? '';
    const session = this.sessionOfUser(user, nowMs);
    if (session === null) {
      const isRefused = user === this.refusedUser;
      this.refusedUser = null;
      if (!isRefused) leader.askForSession(user);
      return isRefused;
    }
    session.usedAtMs = nowMs;
    if (session.unacknowledged >= followerWritesMax(this.context.options.limits.sessions))
      return false;
    const slot = new SessionSlot(session, this.pending, this.onLate);
    request.joinSession(slot);
    this.pending.add(session, slot.sequence, request);
    return true;
  }

  /** @returns null if the user has no session, and this node is too far behind to make a valid id */
  private sessionOfUser(user: string, nowMs: number): OwnSession | null {
    const { machine, options, view } = this.context;
    const session = this.sessions.get(user);
    if (session?.isUsable(nowMs) === true) return session;
    const { stateAgeMs } = view;
    if (stateAgeMs === null || stateAgeMs > NEW_ID_MS) return null;
    const random = [options.random.u32(), options.random.u32()] as const;
    return this.open(user, newSessionId(machine.clockMs, machine.lastApplied, random), nowMs);
  }

  /** Takes the leader's reply to a `SessionQuery`. */
  received(user: string, reply: Reply): void {
    const nowMs = this.context.options.clock.now();
    const id = reply.kind === 'bulk' ? parseSessionId(bytesOf(reply.bytes)) : null;
    if (id === null) this.refusedUser = user;
    else if (this.sessions.get(user)?.isUsable(nowMs) !== true) this.open(user, id, nowMs);
  }

  private open(user: string, id: Uint8Array, nowMs: number): OwnSession {
    const session = new OwnSession(asFollowerId(id), nowMs);
    this.sessions.set(user, session);
    return session;
  }

  /** The unanswered write of which this log record is a copy; null if there is none. */
  requestOf(record: Uint8Array): Request | null {
    return this.pending.find(record);
  }

  /** Drops the slot's session, which the cluster doesn't know. */
  forget({ session }: SessionSlot): void {
    for (const [user, known] of this.sessions) if (known === session) this.sessions.delete(user);
  }

  /**
   * Called when the cluster has no room for a session's reply (ONCEFULL). If this session's own replies
   * are the reason, later acknowledgements make room. If other sessions are, writes are sent without a
   * session for a while.
   */
  foundNoSpace({ isAlone }: SessionSlot): void {
    if (isAlone) this.crowdedUntilMs = this.context.options.clock.now() + CROWDED_MS;
  }
}
