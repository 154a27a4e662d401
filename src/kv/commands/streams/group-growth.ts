import { type ErrorReply, error } from '../../../base/replies/reply.ts';
import type { Group } from '../../collections/streams/group.ts';
import type { CommandContext } from '../../command-context.ts';
import { shareOfMarginLeft } from '../../memory-margin.ts';
import { memoryFull } from '../errors.ts';

// These numbers decide the results of commands, so other values need a new feature level.

/** The pending entries of one consumer while the margin is empty, and when it is used up. */
const PENDING_MAX = 4096;
const PENDING_MIN = 64;
/** About how much data a pending entry adds, and a consumer besides two copies of its name. */
const PENDING_BYTES = 64;
const CONSUMER_BYTES = 48;

export const tooManyPending: ErrorReply = error(
  'OOM command not allowed when used memory > the memory limit of a node: this consumer has too many ' +
    'pending entries; acknowledge them with XACK',
);

/**
 * Limits the consumers and pending entries that one command adds while the nodes' memory is full.
 *
 * Workers must read a stream to drain it, so they may use the margin (memory-margin.ts). But a consumer
 * that never acknowledges would fill that too. So each may hold only some pending entries, and fewer as
 * the margin fills. Such consumers stop before its end, and those that acknowledge always find room.
 *
 * A program could evade that with ever new names. So in a group that holds much already, a new consumer
 * gets only the first part of the margin.
 */
export class GroupGrowth {
  /** Whether all consumers of the command may use the whole margin. */
  isWorker = true;
  private readonly state: CommandContext;
  private bytes = 0;

  /** @returns null while groups may grow freely */
  static of(state: CommandContext): GroupGrowth | null {
    return state.entry.limitsAllGrowth ? new GroupGrowth(state) : null;
  }

  private constructor(state: CommandContext) {
    this.state = state;
  }

  /**
   * Call it before a consumer is found or created.
   * @returns how many more pending entries the consumer may get
   */
  noteConsumer(group: Group, name: Uint8Array): number {
    const { dataBytes, memoryLimitBytes } = this.state.cluster;
    const share = shareOfMarginLeft(dataBytes, memoryLimitBytes);
    const pendingMax = Math.max(PENDING_MIN, Math.floor(PENDING_MAX * share));
    const consumer = group.consumer(name);
    if (consumer !== undefined)
      return Math.max(0, pendingMax - group.pendingCount(consumer.number));
    this.bytes += CONSUMER_BYTES + 2 * name.length;
    if (group.pendingCount() + group.consumerCount > PENDING_MAX) this.isWorker = false;
    return pendingMax;
  }

  notePending(count: number): void {
    this.bytes += PENDING_BYTES * count;
  }

  /** Call it last, before the streams are stored. @returns null if the command may add what was noted */
  refusal(): ErrorReply | null {
    return this.state.entry.admitAddition(this.bytes, this.isWorker) ? null : memoryFull;
  }
}
