import {
  ByteReader,
  ByteWriter,
  byteString,
  bytesEqual,
  EMPTY_BYTES,
} from '../../base/bytes/bytes.ts';
import { defaultLimits, type SessionLimits } from '../../base/limits.ts';
import { FIRST_FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import type { Index } from '../../base/log/ids.ts';
import { isList, ReplyCursor, writeReply } from '../../base/replies/packed-reply.ts';
import { type ErrorReply, error, OK, type Reply } from '../../base/replies/reply.ts';
import { roughReplyBytes } from '../commands/reply-size.ts';
import { rulesAt } from '../earlier/levels.ts';
import { REREAD_BYTES, type Reread, type RereadFindings } from '../memory/reread.ts';
import { mix, murmur3 } from '../murmur3.ts';
import { NEWEST_RULES, type Rules } from '../rules.ts';
import { followerReplyBudget, REPLY_BYTES, withReserve } from './follower-sessions.ts';
import {
  ABANDONED_MS,
  earlierOrderedRoom,
  keptBytes,
  longestReply,
  longRoom,
  orderedRoom,
  PAUSE_MS,
} from './ordered-sessions.ts';
import { isFollowerId, isFresh, isOrderedId, SESSION_ID_BYTES } from './session-id.ts';
import { type KeptReply, packedBytes, replyIn, writeKept } from './stored-reply.ts';

/** Identifies one command of a client, so that it is applied only once. */
export interface CommandSession {
  /** 16 bytes (session-id.ts). */
  readonly id: Uint8Array;
  /** The number of the command within its session. */
  readonly sequence: number;
  /** The client has received the replies to all commands up to this sequence number. */
  readonly acknowledged: number;
}

/** The fixed cost of checking one session in `reread`, expressed as a number of bytes hashed. */
const SESSION_BYTES = 64;
/** A longer reply is kept outside the heap. */
const LONG_BYTES = 5 * 1024 * 1024;
/** The most expired sessions that one command removes. */
const REMOVALS_MAX = 16;

/** The errors of sessions. Their first words never change, and each means that this request has changed
 *  nothing. */
export const noSession = error(
  'NOSESSION the session is unknown or has expired: nothing was applied. Get another with ONCE OPEN',
);
const acknowledgedBefore = error(
  'ACKNOWLEDGED the client has acknowledged the reply to this command: nothing was applied again',
);
const outOfOrder = error(
  'TRYAGAIN the previous command of the session is missing; nothing was applied',
);
const full = (what: string): ErrorReply => error(`ONCEFULL ${what}: nothing was applied`);
const tooManySessions = full('there are too many sessions');
export const tooManyReplies = full('too many replies are not acknowledged');
/** The command was applied, but its reply is not kept. */
const tooLongReply = error(
  'REPLYTOOLONG the command was applied once, and its reply was too long to keep',
);

/** The reply for a command of a session that was not applied, and now never will be. */
export const cancelled = error('CANCELLED the command was not applied, and never will be');

export const isCancelled = (reply: Reply): boolean =>
  reply.kind === 'error' && reply.text === cancelled.text;

const ENCODED_OK = encodedOk();

function encodedOk(): { readonly bytes: number; readonly hash: number } {
  const writer = new ByteWriter();
  writeReply(writer, OK);
  return { bytes: writer.length, hash: murmur3(writer.bytes, 0, writer.length, 0) };
}

interface StoredReply {
  readonly reply: KeptReply;
  readonly bytes: number;
  /** What this reply adds to `Sessions.digest`. */
  readonly share: number;
}

interface Session {
  readonly id: Uint8Array;
  readonly idHash: number;
  /** The user who sent the session's first command (`Account.created`). Other users can't see the
   *  session. */
  readonly owner: number;
  lastUsedMs: number;
  /** The client has the replies up to this sequence: none of them is applied again. */
  acknowledged: number;
  /** The stored replies by sequence number. All numbers are above `acknowledged`. */
  readonly replies: Map<number, StoredReply>;
  bytes: number;
  /** What the session adds to `Sessions.digest`, not counting its replies. */
  share: number;
}

/** The sessions of clients, which make a command take effect once, however often it arrives: the reply is
 *  kept until the client has acknowledged it, and a retry gets the same reply. */
export class Sessions {
  /** A hash of all sessions and their replies; 0 if there are none. */
  digest = 0;
  private currentLimits: SessionLimits;
  /** The sessions by id as a byte string, ordered by the second of their last use. */
  private readonly byId: Map<string, Session> = new Map();
  /** The stored replies of all sessions, and of the ordered ones. Neither includes `longBytes`. */
  bytes = 0;
  orderedBytes = 0;
  /** The replies of ordered sessions that are above `longestReply`. */
  longBytes = 0;
  /** The session of the last command, cached because a busy client often sends several commands in a
   *  row. */
  private recent: Session | null = null;
  private scratch = new ByteWriter();

  constructor(limits = defaultLimits.sessions) {
    this.currentLimits = limits;
  }

  get limits(): SessionLimits {
    return this.currentLimits;
  }

  /** The limits decide which replies are long, so all are counted again. */
  set limits(limits: SessionLimits) {
    for (const session of this.byId.values()) this.countAll(session, -1);
    this.currentLimits = limits;
    for (const session of this.byId.values()) this.countAll(session, 1);
  }

  get size(): number {
    return this.byId.size;
  }

  /**
   * Checks whether a command of a session may be applied. Call it before applying the command.
   * @param owner the user who sent the command (`Account.created`)
   * @returns the reply if the command must not be applied. After null, apply it and call `keep`.
   */
  replyTo(
    command: CommandSession,
    clockMs: number,
    index: Index,
    owner = 0,
    rules: Rules = NEWEST_RULES,
  ): Reply | null {
    this.removeExpired(clockMs, index);
    if (isFollowerId(command.id) && !rules.followerSessionIds) return noSession;
    const isOrdered = isOrderedId(command.id);
    if (isOrdered && !rules.orderedSessions) return noSession;
    const session = this.use(command.id, clockMs, index, owner, rules);
    if ('kind' in session) return session;
    this.acknowledge(session, command.acknowledged);
    if (command.sequence <= session.acknowledged) return acknowledgedBefore;
    const stored = session.replies.get(command.sequence);
    if (stored !== undefined) return replyIn(stored.reply);
    if (isOrdered && !mayFollow(session, command.sequence - 1)) return outOfOrder;
    const sessionBytesMax = isOrdered ? this.limits.replyBytesMax : this.limits.sessionBytesMax;
    if (session.bytes >= sessionBytesMax) return tooManyReplies;
    if (isOrdered && rules.orderedReplyRoom && this.isReserveFull) {
      this.releaseAbandoned(clockMs);
      if (this.isReserveFull) return tooManyReplies;
    }
    return this.makeRoom(session.id, clockMs, index, rules, session) ? null : tooManyReplies;
  }

  // The room of ordered sessions (ordered-sessions.ts).

  private get isReserveFull(): boolean {
    return this.orderedBytes >= withReserve(this.limits);
  }

  private get room(): number {
    return orderedRoom(this.limits, this.recent!.bytes, this.orderedBytes);
  }

  /** Whether the reply to the command that `replyTo` has allowed might not fit. If so, the command must
   *  be undone unless `makeRoomFor` succeeds. */
  isShortOfRoom(rules: Rules): boolean {
    if (!rules.orderedReplyRoom || !isOrderedId(this.recent!.id)) return false;
    return this.room < longestReply(this.limits) || this.longBytes > keptBytes(this.limits);
  }

  /** @returns false if the reply doesn't fit yet, so that its command has to wait */
  makeRoomFor(reply: Reply, clockMs: number): boolean {
    const bytes = lengthOf(reply);
    const { limits } = this;
    // Below feature level 16, `longBytes` is 0, so a long reply never waits.
    const room = () =>
      bytes > longestReply(limits) ? longRoom(limits, this.longBytes) : this.room;
    if (bytes > room()) this.releaseAbandoned(clockMs);
    return bytes <= room();
  }

  /** Drops the replies of idle sessions, as if they were acknowledged. Sessions with the highest product
   *  of stored bytes and idle time go first. */
  private releaseAbandoned(clockMs: number): void {
    const abandoned = this.holders.filter(({ lastUsedMs }) => clockMs - lastUsedMs > ABANDONED_MS);
    let excess = abandoned.reduce((sum, { bytes }) => sum + bytes, -keptBytes(this.limits));
    if (excess <= 0) return;
    const cost = ({ bytes, lastUsedMs }: Session) => bytes * (clockMs - lastUsedMs);
    for (const session of abandoned.sort((one, other) => cost(other) - cost(one))) {
      if (excess <= 0) return;
      excess -= session.bytes;
      // A cancelled number isn't acknowledged, so that no delayed copy of a later command can run.
      let last = session.acknowledged;
      while (mayFollow(session, last + 1)) last++;
      this.acknowledge(session, last);
      excess += session.bytes;
    }
  }

  /** Called when the log's clock has jumped from `beforeMs` by more than `PAUSE_MS`. */
  skipPause(beforeMs: number, clockMs: number, rules: Rules): void {
    const bytes = this.orderedBytes + this.longBytes;
    if (!rules.orderedReplyRoom || bytes <= keptBytes(this.limits)) return;
    for (const session of this.holders) {
      const idleMs = beforeMs - session.lastUsedMs + PAUSE_MS;
      if (idleMs <= ABANDONED_MS) this.touch(session, clockMs - idleMs);
    }
  }

  /** The ordered sessions that store replies. */
  private get holders(): Session[] {
    return [...this.byId.values()].filter(({ bytes, id }) => bytes > 0 && isOrderedId(id));
  }

  /**
   * Stores the reply to the command that `replyTo` has allowed.
   * @param level the cluster's feature level
   */
  keep({ sequence }: CommandSession, reply: Reply, level = FIRST_FEATURE_LEVEL): void {
    const rules = rulesAt(level);
    const losesMark = reply.kind === 'error' && !rules.markedResults;
    const session = this.recent!;
    const kept = losesMark ? error(reply.text) : reply;
    this.put(session, sequence, kept, this.longestReplyOf(session, rules));
  }

  private longestReplyOf({ bytes, id }: Session, rules: Rules): number {
    const { limits } = this;
    if (isOrderedId(id) && rules.longOrderedReplies) return Number.POSITIVE_INFINITY;
    if (isOrderedId(id))
      return rules.orderedReplyRoom ? longestReply(limits) : earlierOrderedRoom(limits, this.bytes);
    if (!isFollowerId(id)) return limits.replyBytesMax;
    return followerReplyBudget(limits, bytes, this.sharedBytes(id, rules));
  }

  /** The stored replies that compete with those of this session under `bytesMax`. */
  private sharedBytes(id: Uint8Array, rules: Rules): number {
    if (!rules.orderedReplyRoom) return this.bytes;
    return isOrderedId(id) ? 0 : this.bytes - this.orderedBytes;
  }

  /** Adds one reply to the sums, or subtracts it. */
  private count(session: Session, { bytes }: StoredReply, sign: 1 | -1): void {
    session.bytes += sign * bytes;
    const isOrdered = isOrderedId(session.id);
    if (isOrdered && bytes - REPLY_BYTES > longestReply(this.limits))
      this.longBytes += sign * bytes;
    else {
      this.bytes += sign * bytes;
      if (isOrdered) this.orderedBytes += sign * bytes;
    }
  }

  private countAll(session: Session, sign: 1 | -1): void {
    for (const stored of session.replies.values()) this.count(session, stored, sign);
  }

  private put(
    session: Session,
    sequence: number,
    reply: Reply,
    room = this.limits.replyBytesMax,
  ): void {
    let { bytes, hash } = ENCODED_OK;
    let kept: KeptReply = reply;
    if ('bytes' in reply && reply.kind !== 'verbatim' && reply.bytes.length > room) {
      this.put(session, sequence, tooLongReply);
      return;
    }
    if (reply !== OK && room > LONG_BYTES && roughReplyBytes(reply) > LONG_BYTES) {
      kept = packedBytes(reply);
      bytes = kept.length;
      hash = murmur3(kept, 0, bytes, 0);
    } else if (reply !== OK) {
      const { scratch } = this;
      scratch.clear();
      writeReply(scratch, reply);
      bytes = scratch.length;
      if (bytes > Math.min(room, this.limits.replyBytesMax)) this.scratch = new ByteWriter();
      if (bytes <= room) {
        hash = murmur3(scratch.bytes, 0, bytes, 0);
        if (isList(reply)) kept = byteString(scratch.bytes, 0, bytes);
      }
    }
    if (bytes > room) {
      this.put(session, sequence, tooLongReply);
      return;
    }
    const stored = {
      reply: kept,
      bytes: bytes + REPLY_BYTES,
      share: mix(hash ^ session.idHash, sequence),
    };
    session.replies.set(sequence, stored);
    this.count(session, stored, 1);
    this.digest = (this.digest + stored.share) | 0;
  }

  /** Finds the session with this id. An unknown id starts a new session if it was issued recently, and
   *  gets an error otherwise. */
  private use(
    id: Uint8Array,
    clockMs: number,
    index: Index,
    owner: number,
    rules: Rules,
  ): Session | ErrorReply {
    const { recent } = this;
    const isRecent = recent !== null && bytesEqual(recent.id, id);
    const known = isRecent ? recent : this.byId.get(byteString(id));
    if (known !== undefined && !this.hasExpired(known, clockMs, index)) {
      if (known.owner !== owner) return noSession;
      if (clockMs > known.lastUsedMs) this.touch(known, clockMs);
      this.recent = known;
      return known;
    }
    if (!isFresh(id, clockMs, index, this.limits)) return noSession;
    if (!this.makeRoom(id, clockMs, index, rules)) return tooManySessions;
    const session = newSession(id.slice(), clockMs, 0, owner);
    this.digest = (this.digest + session.share) | 0;
    this.byId.set(byteString(id), session);
    this.recent = session;
    return session;
  }

  private touch(session: Session, clockMs: number): void {
    const isSameSecond = secondOf(session.lastUsedMs) === secondOf(clockMs);
    session.lastUsedMs = clockMs;
    this.renewShare(session);
    if (isSameSecond) return;
    const name = byteString(session.id);
    this.byId.delete(name);
    this.byId.set(name, session);
  }

  private acknowledge(session: Session, upTo: number): void {
    const { replies, acknowledged } = session;
    if (upTo <= acknowledged) return;
    if (upTo - acknowledged <= replies.size) {
      for (let sequence = acknowledged + 1; sequence <= upTo; sequence++) {
        this.drop(session, sequence);
      }
    } else {
      for (const sequence of replies.keys()) if (sequence <= upTo) this.drop(session, sequence);
    }
    session.acknowledged = upTo;
    this.renewShare(session);
  }

  private renewShare(session: Session): void {
    const before = session.share;
    session.share = shareOf(session);
    this.digest = (this.digest + session.share - before) | 0;
  }

  private drop(session: Session, sequence: number): void {
    const stored = session.replies.get(sequence);
    if (stored === undefined) return;
    session.replies.delete(sequence);
    this.count(session, stored, -1);
    this.digest = (this.digest - stored.share) | 0;
  }

  /** Whether a session has been idle long enough to be removed. It stays while its id is fresh, because a
   *  late copy of a command could otherwise create it again. */
  private hasExpired({ id, lastUsedMs }: Session, clockMs: number, index: Index): boolean {
    return clockMs - lastUsedMs > this.limits.idleMs && !isFresh(id, clockMs, index, this.limits);
  }

  private removeExpired(clockMs: number, index: Index): void {
    let left = REMOVALS_MAX;
    for (const session of this.byId.values()) {
      if (left-- === 0 || !this.hasExpired(session, clockMs, index)) return;
      this.remove(session);
    }
  }

  /**
   * Removes the least recently used sessions while there are too many sessions or replies.
   * @param inUse is never removed: its command needs the room. Null: the session is new.
   * @returns false if the next one to remove is in use, or has an id that is still fresh.
   */
  private makeRoom(
    id: Uint8Array,
    clockMs: number,
    index: Index,
    rules: Rules,
    inUse: Session | null = null,
  ): boolean {
    const { sessionsMax } = this.limits;
    const bytesMax = isFollowerId(id) ? withReserve(this.limits) : this.limits.bytesMax;
    const newSessions = inUse === null ? 1 : 0;
    while (this.byId.size + newSessions > sessionsMax || this.sharedBytes(id, rules) >= bytesMax) {
      const [oldest] = this.byId.values();
      if (oldest === undefined || oldest === inUse) return false;
      if (isFresh(oldest.id, clockMs, index, this.limits)) return false;
      this.remove(oldest);
    }
    return true;
  }

  private remove(session: Session): void {
    for (const { share } of session.replies.values()) this.digest = (this.digest - share) | 0;
    this.digest = (this.digest - session.share) | 0;
    this.countAll(session, -1);
    this.byId.delete(byteString(session.id));
    if (this.recent === session) this.recent = null;
  }

  /** Hashes all sessions and their replies again, to find memory corruption. */
  *reread(findings: RereadFindings): Reread {
    const writer = new ByteWriter();
    let bytes = 0;
    // A session that is used between two yields moves to the end of the map and would be visited again,
    // so the number of visits is limited.
    let left = this.byId.size;
    for (const session of this.byId.values()) {
      if (left-- === 0) break;
      const { id, owner } = session;
      const idHash = hashOf(id, owner);
      findings.compare(shareOf({ ...session, idHash }), session.share);
      bytes += SESSION_BYTES;
      for (const [sequence, { reply, share }] of session.replies) {
        writer.clear();
        if (!(reply instanceof Uint8Array)) writeKept(writer, reply);
        const packed = reply instanceof Uint8Array ? reply : writer.view();
        findings.compare(mix(murmur3(packed, 0, packed.length, 0) ^ idHash, sequence), share);
        bytes += REPLY_BYTES + packed.length;
        if (bytes < REREAD_BYTES) continue;
        yield bytes;
        bytes = 0;
      }
    }
    yield bytes;
  }

  /**
   * For a snapshot, the sessions in the order of their last use:
   *
   *     id, 16 bytes · lastUsedMs u64 · acknowledged u64 · count u32 · replies, each
   *       sequence u64 · reply (base/replies/packed-reply.ts)
   */
  encode(): Uint8Array {
    const writer = new ByteWriter(this.byId.size * 64 + this.bytes + this.longBytes);
    for (const { id, lastUsedMs, acknowledged, replies } of this.byId.values()) {
      writer.raw(id).u64(lastUsedMs).u64(acknowledged).u32(replies.size);
      for (const [sequence, { reply }] of replies) writeKept(writer.u64(sequence), reply);
    }
    return writer.view();
  }

  /** The owners of sessions, except for `default`: (id, 16 bytes · owner u64)* */
  encodeOwners(): Uint8Array {
    const writer = new ByteWriter();
    for (const { id, owner } of this.byId.values()) if (owner > 0) writer.raw(id).u64(owner);
    return writer.view();
  }

  /** @returns null if the bytes are malformed. */
  static decode(bytes: Uint8Array, ownerBytes: Uint8Array = EMPTY_BYTES): Sessions | null {
    const owners = decodeOwners(ownerBytes);
    if (owners === null) return null;
    const sessions = new Sessions();
    const reader = new ByteReader(bytes);
    while (reader.ok && reader.remaining > 0) {
      const id = reader.slice(SESSION_ID_BYTES).slice();
      const owner = owners.get(byteString(id)) ?? 0;
      const session = newSession(id, reader.u64(), reader.u64(), owner);
      sessions.byId.set(byteString(id), session);
      sessions.digest = (sessions.digest + session.share) | 0;
      for (let left = reader.u32(); left > 0 && reader.ok; left--) {
        const sequence = reader.u64();
        const reply = new ReplyCursor(reader).readPacked();
        if (reader.ok) sessions.put(session, sequence, reply, bytes.length);
      }
    }
    return reader.ok ? sessions : null;
  }
}

/** Whether a command of an ordered session may follow this one. After a cancelled one, a late copy of a
 *  pipeline would run with a gap. */
function mayFollow({ acknowledged, replies }: Session, sequence: number): boolean {
  const reply = replies.get(sequence)?.reply;
  if (reply === undefined) return sequence <= acknowledged;
  return typeof reply === 'string' || reply instanceof Uint8Array || !isCancelled(reply);
}

/** The length of a reply as it is stored. */
function lengthOf(reply: Reply): number {
  if (reply === OK) return ENCODED_OK.bytes;
  if (reply.kind === 'packed') return reply.bytes.length;
  const writer = new ByteWriter();
  writeReply(writer, reply);
  return writer.length;
}

function decodeOwners(bytes: Uint8Array): ReadonlyMap<string, number> | null {
  const owners = new Map<string, number>();
  const reader = new ByteReader(bytes);
  while (reader.ok && reader.remaining > 0) {
    owners.set(byteString(reader.slice(SESSION_ID_BYTES)), reader.u64());
  }
  return reader.ok ? owners : null;
}

function newSession(
  id: Uint8Array,
  lastUsedMs: number,
  acknowledged: number,
  owner: number,
): Session {
  const idHash = hashOf(id, owner);
  const share = shareOf({ idHash, lastUsedMs, acknowledged });
  return { id, idHash, owner, lastUsedMs, acknowledged, replies: new Map(), bytes: 0, share };
}

function hashOf(id: Uint8Array, owner: number): number {
  const hash = murmur3(id, 0, id.length, 0);
  return owner === 0 ? hash : mix(hash, owner);
}

const secondOf = (ms: number): number => Math.floor(ms / 1000);

const shareOf = ({
  idHash,
  lastUsedMs,
  acknowledged,
}: Pick<Session, 'idHash' | 'lastUsedMs' | 'acknowledged'>): number =>
  mix(mix(idHash, lastUsedMs), acknowledged);
