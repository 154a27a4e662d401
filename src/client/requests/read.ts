import type { Clock } from '../../platform/clock.ts';
import { isUnknownCommand } from '../../protocol/errors.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Argument } from './argument.ts';

/** How long reads are sent without a level after a node has refused one. An upgrade takes minutes. */
const ASK_AGAIN_MS = 10_000;

/** Tracks whether the nodes support the command READS. Older ones answer every read through the log. */
export class ReadLevels {
  private readonly clock: Clock;
  private unknownUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get areKnown(): boolean {
    return this.clock.now() >= this.unknownUntilMs;
  }

  areUnknown(): void {
    this.unknownUntilMs = this.clock.now() + ASK_AGAIN_MS;
  }
}

/** A read with a consistency level. If a node doesn't support levels, it is sent as a normal read. */
export class Read {
  readonly args: readonly Argument[];
  private readonly level: ReadLevel;
  private readonly levels: ReadLevels;
  private readonly isForLeader: boolean;
  private isNormal: boolean;

  constructor(
    levels: ReadLevels,
    level: ReadLevel,
    args: readonly Argument[],
    isForLeader = false,
  ) {
    this.isForLeader = isForLeader || level === 'log';
    this.levels = levels;
    this.level = level;
    this.args = args;
    this.isNormal = !levels.areKnown;
  }

  /** Whether any node can answer the read, and not only the leader. */
  get isForAnyNode(): boolean {
    return !this.isNormal && !this.isForLeader;
  }

  /** The arguments to send, wrapped in READS if the nodes support that. */
  words(): readonly Argument[] {
    return this.isNormal ? this.args : ['READS', this.level, ...this.args];
  }

  /** Takes the reply of a node. @returns whether the read must be sent again, as a normal one */
  mustRepeat(reply: RespValue): boolean {
    if (this.isNormal || reply.kind !== 'error' || reply.isResult) return false;
    if (!isUnknownCommand(reply.text, 'READS')) return false;
    this.levels.areUnknown();
    this.isNormal = true;
    return true;
  }

  /** The reply of the command, and how old the state may be that it comes from. */
  resultOf(reply: RespValue): { readonly value: RespValue; readonly ageMs: number | null } {
    if (this.isNormal || this.level !== 'stale') return { value: reply, ageMs: 0 };
    const [value = reply, age] = reply.kind === 'array' ? reply.items : [];
    return { value, ageMs: age?.kind === 'integer' ? Number(age.value) : null };
  }
}
