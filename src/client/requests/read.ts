import type { ReadLevel } from '../../protocol/read-level.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Argument } from './argument.ts';

/** A read of keys. Without a consistency level, it gets the default of the nodes. */
export class Read {
  readonly args: readonly Argument[];
  /** Whether any node can answer the read, and not only the leader. */
  readonly isForAnyNode: boolean;
  private readonly level: ReadLevel | undefined;

  constructor(level: ReadLevel | undefined, args: readonly Argument[], isForLeader = false) {
    this.isForAnyNode = !isForLeader && level !== undefined && level !== 'log';
    this.level = level;
    this.args = args;
  }

  get isStale(): boolean {
    return this.level === 'stale';
  }

  /** The arguments to send. */
  words(): readonly Argument[] {
    return this.level === undefined ? this.args : ['READS', this.level, ...this.args];
  }

  /** The reply of the command, and how old the state may be that it comes from. */
  resultOf(reply: RespValue): { readonly value: RespValue; readonly ageMs: number | null } {
    if (!this.isStale) return { value: reply, ageMs: 0 };
    const [value = reply, age] = reply.kind === 'array' ? reply.items : [];
    return { value, ageMs: age?.kind === 'integer' ? Number(age.value) : null };
  }
}
