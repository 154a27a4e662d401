import { defaultLimits, type SessionLimits } from '../../base/limits.ts';
import type { ReplyText } from './store.ts';

interface Session {
  lastUsedMs: number;
  acknowledged: number;
  readonly replies: Map<number, ReplyText>;
}

/** The reply to a number that was asked about before it ran. */
export const CANCELLED = '-CANCELLED';

/** Whether byte 9 of the id has its two highest bits set. */
export const isOrdered = (id: string): boolean => id[18]! >= 'c';

/**
 * A model of client sessions (`ONCE`), written from their documentation. A recent id creates its session
 * on first use. An idle session is forgotten once its id is too old to create it again, or earlier if
 * there are too many sessions. An ordered session runs a number only if the one before it has run or
 * is acknowledged.
 */
export class Sessions {
  limits: SessionLimits = defaultLimits.sessions;
  /** The sessions by id, ordered by the second in which each was last used. */
  private readonly byId = new Map<string, Session>();

  /** Executes `ONCE session sequence ACK sequence command …`. @param run applies the command */
  once(
    [, id = '', sequenceText, , acknowledged]: readonly string[],
    clockMs: number,
    index: number,
    run: () => ReplyText,
  ): ReplyText {
    const { idleMs, sessionsMax } = this.limits;
    const isFresh = (each: string) => this.isFresh(each, clockMs, index);
    const hasExpired = (each: string, { lastUsedMs }: Session) =>
      clockMs - lastUsedMs > idleMs && !isFresh(each);
    for (const [each, one] of this.byId) {
      if (!hasExpired(each, one)) break;
      this.byId.delete(each);
    }
    let session = this.byId.get(id);
    if (session === undefined || hasExpired(id, session)) {
      if (!isFresh(id)) return '-NOSESSION';
      while (this.byId.size >= sessionsMax) {
        const [oldest] = this.byId.keys();
        if (isFresh(oldest!)) return '-ONCEFULL';
        this.byId.delete(oldest!);
      }
      session = { lastUsedMs: clockMs, acknowledged: 0, replies: new Map() };
      this.byId.set(id, session);
    }
    if (Math.floor(session.lastUsedMs / 1000) !== Math.floor(clockMs / 1000)) {
      this.byId.delete(id);
      this.byId.set(id, session);
    }
    session.lastUsedMs = clockMs;
    session.acknowledged = Math.max(session.acknowledged, Number(acknowledged));
    const sequence = Number(sequenceText);
    if (sequence <= session.acknowledged) return '-ACKNOWLEDGED';
    const previous = session.replies.get(sequence - 1) ?? CANCELLED;
    const isNext = sequence - 1 === session.acknowledged || previous !== CANCELLED;
    if (isOrdered(id) && !isNext) return '-TRYAGAIN';
    const reply = session.replies.get(sequence) ?? run();
    session.replies.set(sequence, reply);
    return reply;
  }

  /** Whether an id is recent enough to create a session. An id begins with the time and the log index at
   *  which a node made it, in little-endian bytes. */
  private isFresh(id: string, clockMs: number, index: number): boolean {
    const number = (from: number, bytes: number) => {
      const pairs = id.slice(2 * from, 2 * (from + bytes)).match(/../g)!;
      return Number.parseInt(pairs.reverse().join(''), 16);
    };
    const { freshEntries, freshSeconds } = this.limits;
    // The two highest bits of the index mark the kind of session.
    const entries = index - (number(4, 6) % 2 ** 46);
    const seconds = Math.floor(clockMs / 1000) - number(0, 4);
    return entries > 0 && seconds >= 0 && (entries <= freshEntries || seconds <= freshSeconds);
  }
}
