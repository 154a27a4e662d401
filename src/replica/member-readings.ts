import type { NodeId } from '../base/log/ids.ts';

/** A follower counts as silent after this time. It exceeds the longest election timeout, within which a
 *  running follower replies to a heartbeat. */
export const SILENT_AFTER_MS = 1000;

export interface Reading {
  value: number;
  heardMs: number;
}

/** The number that each member has reported last, such as its free space, and when it did. */
export class MemberReadings {
  private readonly readings = new Map<NodeId, Reading>();

  /** The result changes with the member's next report. */
  get(member: NodeId): Readonly<Reading> | undefined {
    return this.readings.get(member);
  }

  /** Every acknowledgement has a report, so only a member's first one allocates. */
  set(member: NodeId, value: number, nowMs: number): void {
    const reading = this.readings.get(member);
    if (reading === undefined) {
      this.readings.set(member, { value, heardMs: nowMs });
      return;
    }
    reading.value = value;
    reading.heardMs = nowMs;
  }

  members(): NodeId[] {
    return [...this.readings.keys()];
  }

  clear(): void {
    this.readings.clear();
  }
}
