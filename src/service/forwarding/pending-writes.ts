import { byteString, bytesEqual } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { sessionOf } from '../../kv/commands/command.ts';
import { formatSessionId } from '../../kv/sessions/session-id.ts';
import { oncePrefix } from '../../protocol/resp/once-writer.ts';
import { Session } from '../../protocol/session.ts';
import type { Request } from '../requests/request.ts';

/** A session of this node. It keeps its id in each form that a write needs, so no write converts it. */
export class OwnSession extends Session {
  /** The id as it is in the log. */
  readonly idBytes: Uint8Array;
  /** The id as the key of a map. */
  readonly key: string;
  /** `ONCE id`, encoded for the leader. */
  readonly prefix: Uint8Array;

  constructor(id: Uint8Array, nowMs: number) {
    super(formatSessionId(id), nowMs);
    this.idBytes = id;
    this.key = byteString(id);
    this.prefix = oncePrefix(this.id);
  }
}

/** The writes in this node's sessions that have no outcome yet, also in sessions that were replaced. */
export class PendingWrites {
  /** By the key of the session, then by sequence number. No inner map is empty. */
  private readonly bySession = new Map<string, Map<number, Request>>();
  /** The session of the latest write. Most records belong to it, and so need no new key. */
  private recent: OwnSession | null = null;

  add(session: OwnSession, sequence: number, write: Request): void {
    this.recent = session;
    const writes = this.bySession.get(session.key);
    if (writes === undefined) this.bySession.set(session.key, new Map().set(sequence, write));
    else writes.set(sequence, write);
  }

  delete({ key }: OwnSession, sequence: number): void {
    const writes = this.bySession.get(key);
    writes?.delete(sequence);
    if (writes?.size === 0) this.bySession.delete(key);
  }

  /** The write of which this log record is a copy; null if there is none. */
  find(record: Uint8Array): Request | null {
    const { bySession, recent } = this;
    const slot = bySession.size === 0 ? null : sessionOf(record, ENTRY_HEADER_BYTES);
    if (slot === null) return null;
    const key = bytesEqual(slot.id, recent!.idBytes) ? recent!.key : byteString(slot.id);
    return bySession.get(key)?.get(slot.sequence) ?? null;
  }
}
