/** The facts from which a `SegmentRule` decides whether the log may take another segment. */
export interface SegmentRequest {
  readonly freeBytes: number;
  /** The disk space that the segment still needs, in bytes. */
  readonly missingBytes: number;
  /** Whether the log can't grow until it gets this segment. */
  readonly isWaiting: boolean;
}

/** Decides whether the log may allocate another segment. `take`: it may. `wait`: not yet, but there will
 *  be space. `full`: the disk has no space. */
export type SegmentRule = (request: SegmentRequest) => 'take' | 'wait' | 'full';
