import { byteString } from '../base/bytes.ts';
import type { AttemptOutcome } from './nodes/connection.ts';

/**
 * Asks a node whether it knows a leader. Every build answers at once. A node that is cut off from the
 * others still answers its clients, but has no news for them: only this tells it from a quiet cluster.
 */
export const LEADER_QUESTION = ['CLUSTER', 'INFO'] as const;

/** @returns null if the node didn't say */
export function knowsLeader(outcome: AttemptOutcome): boolean | null {
  if (outcome.kind !== 'reply' || outcome.value.kind !== 'bulk') return null;
  const [, state] = /^cluster_state:(\w+)/.exec(byteString(outcome.value.bytes)) ?? [];
  return state === undefined ? null : state === 'ok';
}
