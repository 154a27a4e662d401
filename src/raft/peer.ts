import type { FeatureLevel } from '../base/log/feature-level.ts';
import { type Incarnation, NO_INCARNATION, type NodeId } from '../base/log/ids.ts';
import type { ReadEntries } from './effects.ts';
import { PendingRead } from './outbox.ts';

/** What a node knows about another member in every role. A leader also has a `Progress` for it. */
export class Peer {
  readonly id: NodeId;
  /** Identifies the peer's latest process that this node has heard of. */
  incarnation: Incarnation = NO_INCARNATION;
  /** The highest feature level that the peer has announced on the open connection; 0 without one. */
  featureLevel: FeatureLevel = 0;
  /** Whether that process has said that its log was corrupt. No rule depends on it: a node that doesn't
   *  lead uses it to explain why no leader can be elected. */
  isSuspect = false;
  /** Entries that the host is reading from disk for this peer. It answers even after a step-down. */
  readonly entriesRead = new PendingRead<ReadEntries>();

  constructor(id: NodeId) {
    this.id = id;
  }

  runsAs(incarnation: Incarnation): void {
    if (incarnation !== this.incarnation) this.isSuspect = false;
    this.incarnation = incarnation;
  }

  supports(featureLevel: FeatureLevel): void {
    this.featureLevel = featureLevel;
  }

  noteSuspect(isSuspect: boolean): void {
    this.isSuspect = isSuspect;
  }
}
