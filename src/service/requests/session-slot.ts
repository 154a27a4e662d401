import { bytesOf, concatBytes } from '../../base/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/entry.ts';
import type { FeatureLevel } from '../../base/feature-level.ts';
import type { Reply } from '../../base/reply.ts';
import {
  type CommandSession,
  decodeCommand,
  encodeCommand,
  sessionOf,
  userOf,
} from '../../kv/commands/command.ts';
import { formatSessionId, newSessionId, parseSessionId } from '../../kv/sessions/session-id.ts';
import { NEW_ID_MS, Session } from '../../protocol/session.ts';
import { verdictCode } from '../../protocol/verdict.ts';
import type { ServiceContext } from '../service-context.ts';

/** If other sessions have used up the cluster's session memory (ONCEFULL), writes are forwarded without a
 *  session for this long. */
const CROWDED_MS = 1000;

const nameOf = (id: string, sequence: number): string => `${id} ${sequence}`;

/**
 * The sequence number of one forwarded write in a session of this node. Every copy of the write is
 * sent as `ONCE id sequence …`, so the write can be retried after a failover and still takes effect
 * once.
 */
export class SessionSlot {
  readonly session: Session;
  private readonly sequence: number;
  /** The sequence number up to which the latest copy of this write has acknowledged replies, so that the
   *  cluster may forget them. */
  private acknowledged = 0;
  /** The reply of the write, once this node has applied its entry. It is kept here because the session
   *  stores only short replies. */
  result: Reply | null = null;
  private readonly pending: Map<string, SessionSlot>;

  /**
   * Takes the next sequence number.
   * @param pending contains this slot until it ends
   */
  constructor(session: Session, pending = new Map<string, SessionSlot>()) {
    this.session = session;
    this.sequence = session.begin();
    this.pending = pending.set(nameOf(session.id, this.sequence), this);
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
    this.pending.delete(nameOf(this.session.id, this.sequence));
  }

  /**
   * Wraps a command in ONCE, for the leader.
   * @param command a RESP array: `name …`, or `AS user name …`
   */
  addTo(command: Uint8Array): Uint8Array {
    const { sequence, session } = this;
    this.acknowledged = session.acknowledged;
    const start = endOfLine(command, 0);
    const at = isWordAt(command, start, 'AS')
      ? endOfWord(command, endOfWord(command, start))
      : start;
    const words = ['ONCE', session.id, `${sequence}`, 'ACK', `${this.acknowledged}`];
    const count = numberAt(command, 0) + words.length;
    const slot = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
    return concatBytes([
      bytesOf(`*${count}\r\n`),
      command.subarray(start, at),
      bytesOf(slot),
      command.subarray(at),
    ]);
  }

  /**
   * Adds the session to a record, for the log of this node if it has become the leader.
   * @param record unsealed, without a session
   */
  addToRecord(record: Uint8Array, level: FeatureLevel): Uint8Array {
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return record;
    const user = userOf(record, ENTRY_HEADER_BYTES);
    return encodeCommand(command, undefined, level, this.inRecord, user);
  }

  private get inRecord(): CommandSession {
    const { sequence, session } = this;
    return { id: parseSessionId(session.id)!, sequence, acknowledged: session.acknowledged };
  }
}

const LF = 10;
const CRLF_BYTES = 2;

const endOfLine = (bytes: Uint8Array, from: number): number => bytes.indexOf(LF, from) + 1;

/** The number in a line such as `*3` or `$12`. */
const numberAt = (bytes: Uint8Array, from: number): number =>
  Number(String.fromCharCode(...bytes.subarray(from + 1, endOfLine(bytes, from) - CRLF_BYTES)));

/** The position after the bulk string that begins at `from`. */
const endOfWord = (bytes: Uint8Array, from: number): number =>
  endOfLine(bytes, from) + numberAt(bytes, from) + CRLF_BYTES;

const isWordAt = (bytes: Uint8Array, from: number, word: string): boolean =>
  bytesOf(`$${word.length}\r\n${word}\r\n`).every((byte, i) => bytes[from + i] === byte);

/** The sessions of this node. Each user has one, because a session belongs to its user. */
export class ForwardingSessions {
  private readonly context: ServiceContext;
  /**
   * The current session of each user, by name. The name is empty for `default` with its initial
   * permissions.
   */
  private readonly sessions = new Map<string, Session>();
  /** The slots of the writes without an outcome, by session and sequence number. */
  private readonly pending = new Map<string, SessionSlot>();
  private crowdedUntilMs = 0;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  /**
   * Returns a slot for a write, in the session of its user.
   * @returns null if other sessions have used up the cluster's session memory, or if this node is too far
   *   behind to open a session: the cluster would refuse its id as too old
   */
  slotFor(record: Uint8Array): SessionSlot | null {
    const nowMs = this.context.options.clock.now();
    if (nowMs < this.crowdedUntilMs) return null;
    const user = userOf(record, ENTRY_HEADER_BYTES)?.name ?? '';
    let session = this.sessions.get(user);
    if (session?.isUsable(nowMs) !== true) {
      const { stateAgeMs } = this.context.view;
      if (stateAgeMs === null || stateAgeMs > NEW_ID_MS) return null;
      session = new Session(this.newId(), nowMs);
      this.sessions.set(user, session);
    }
    session.usedAtMs = nowMs;
    return new SessionSlot(session, this.pending);
  }

  /**
   * Called for each command that this node applies.
   * @returns whether the command is a forwarded write that this node still waits for
   */
  applied(record: Uint8Array, reply: Reply): boolean {
    if (this.pending.size === 0 || verdictCode(reply) !== '') return false;
    const session = sessionOf(record, ENTRY_HEADER_BYTES);
    const slot = session && this.pending.get(nameOf(formatSessionId(session.id), session.sequence));
    if (slot) slot.result ??= reply;
    return Boolean(slot);
  }

  private newId(): string {
    const { machine, options } = this.context;
    const random = [options.random.u32(), options.random.u32()] as const;
    return formatSessionId(newSessionId(machine.clockMs, machine.lastApplied, random));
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
  foundNoRoom({ isAlone }: SessionSlot): void {
    if (isAlone) this.crowdedUntilMs = this.context.options.clock.now() + CROWDED_MS;
  }
}
