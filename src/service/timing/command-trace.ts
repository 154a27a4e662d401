import {
  INDEX_ZERO,
  type Index,
  NOBODY,
  type NodeId,
  TERM_ZERO,
  type Term,
} from '../../base/log/ids.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { Request } from '../requests/request.ts';

/** The time of an event that hasn't happened yet. */
export const NEVER = Number.NEGATIVE_INFINITY;

/** The times of an entry on its way to one follower, and of the acknowledgement. */
export interface FollowerTrace {
  readonly id: NodeId;
  readonly sentMs: number;
  /** When the follower's first acknowledgement of the entry arrived. */
  answeredMs: number;
  /** How long the follower took before it acknowledged, from its MemberReport. */
  heldUs: number;
  syncUs: number;
}

/** The timestamps of one command at each stage on the leader, by the leader's clock. */
export class CommandTrace {
  /** The name of the command, as in the table of commands. */
  readonly command: string;
  readonly arrivedMs: number;
  /** Whether the command follows EXPLAIN, so that its client gets the explanation. Other traced commands
   *  are periodic samples. */
  readonly isExplained: boolean;
  /** The index of the command's entry; 0 while it has none. */
  index: Index = INDEX_ZERO;
  term: Term = TERM_ZERO;
  bytes = 0;
  appendedMs = NEVER;
  /** The number of entries that were written together with the command's entry. */
  batch = 0;
  /** The number of AppendEntries messages that contained the entry. */
  messagesSent = 0;
  sentMs = NEVER;
  readonly followers: FollowerTrace[] = [];
  /** When the leader had the entry on disk, and how long its disk took for that. */
  storedMs = NEVER;
  syncMs = 0;
  committedMs = NEVER;
  /** The member that completed the majority. */
  committedBy: NodeId = NOBODY;
  /** When the state machine began to apply entries, in the turn that applied this one. */
  applyingMs = NEVER;
  appliedMs = NEVER;
  /** The command's reply; null until it is answered. */
  reply: Reply | null = null;
  /** The request that waits for the explanation; null if there is none. */
  request: Request | null = null;

  constructor(command: string, arrivedMs: number, isExplained: boolean) {
    this.command = command;
    this.arrivedMs = arrivedMs;
    this.isExplained = isExplained;
  }

  /** Called when this leader has appended the request's entry. */
  appended(nowMs: number, { index, term, record }: Request): void {
    this.index = index;
    this.term = term;
    this.bytes = record.length;
    this.appendedMs = nowMs;
  }

  /**
   * Records the command's reply.
   * @returns true if the client gets the explanation instead. A command that was never applied has no
   *   explanation: its reply says why, and may send the client to another node.
   */
  answered(request: Request, reply: Reply): boolean {
    this.reply = reply;
    if (!this.isExplained || this.appliedMs === NEVER) return false;
    this.request = request;
    return true;
  }
}
