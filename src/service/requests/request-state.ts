import { assert } from '../../base/assert.ts';

/**
 * Where the copies of a request are, and so what its client may be told.
 *
 * ```text
 * appended ◀──── waiting ◀───▶ forwarded
 *                                  │ lost
 *                   ┌──────────────┘
 *                   ▼
 * reappended ◀── doubtful ◀──▶ resent
 * ```
 *
 * In the upper row, at most one copy can take effect, so a refusal of that copy is true of the request.
 * In the lower row, an earlier copy may have been applied, so a refusal becomes UNKNOWN. No edge leads
 * back up. Every state leads to `answered`. A forwarded write may pass through `late` on that way.
 */
export type RequestState =
  /** No copy has had an effect, and none is on its way. */
  | 'waiting'
  /** The connection to the leader has a copy. */
  | 'forwarded'
  /** This node's log has a copy, and only the log decides its outcome. */
  | 'appended'
  /** A forwarded write has an unknown outcome, and waits for its retry. */
  | 'doubtful'
  | 'resent'
  | 'reappended'
  /** No further copy is made, and the node asks for the outcome (forwarding/late-writes.ts). */
  | 'late'
  | 'answered';

/** What can happen to the latest copy. A `refused` one certainly had no effect; a `lost` one may have. */
export type CopyEvent = 'forwarded' | 'appended' | 'refused' | 'lost';

const EDGES: Readonly<Record<CopyEvent, Partial<Record<RequestState, RequestState>>>> = {
  forwarded: { waiting: 'forwarded', doubtful: 'resent' },
  appended: { waiting: 'appended', doubtful: 'reappended' },
  refused: { forwarded: 'waiting', resent: 'doubtful' },
  lost: { forwarded: 'doubtful', resent: 'doubtful' },
};

export function stateAfter(state: RequestState, event: CopyEvent): RequestState {
  const next = EDGES[event][state];
  assert(next !== undefined, () => `a request that is ${state} can't be ${event}`);
  return next;
}

/** Whether an earlier copy may have been applied, whatever happens to the latest one. */
export const isInDoubt = (state: RequestState): boolean =>
  state === 'doubtful' || state === 'resent' || state === 'reappended' || state === 'late';
