import type { NodeId } from '../../base/log/ids.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Admission, KnownDirectory } from './admission.ts';

/** What the replica does at each step of a first start. */
export interface JoiningEvents {
  /** Reports the members whose answers the node is waiting for. */
  waiting(names: readonly string[]): void;
  /** The node's identity has changed, so it must introduce itself to its peers again. */
  identityChanged(): void;
  /** The node may vote and acknowledge entries. */
  established(): void;
  /** The member knows this node's name with another data directory. */
  emptied(by: NodeId): void;
}

/**
 * Takes a new data directory through its admission to the cluster (docs/internals/admission.md).
 * Each step is durable before the next one starts. After a crash the others may already have bound
 * the name, or be down, so the steps can't be repeated from the start.
 */
export class Joining {
  private readonly storage: Storage;
  private readonly admission: Admission;
  private readonly events: JoiningEvents;

  constructor(storage: Storage, admission: Admission, events: JoiningEvents) {
    this.storage = storage;
    this.admission = admission;
    this.events = events;
  }

  /** The names of the members that a first start still waits for; empty once the node is
   *  established. */
  get waitingFor(): readonly string[] {
    return this.storage.state.established ? [] : this.admission.waitingFor;
  }

  begin(): void {
    if (this.storage.state.established) return;
    this.advance();
    const { step, waitingFor } = this.admission;
    if (step !== 'established') this.events.waiting(waitingFor);
  }

  /** A member has said whether it knows this node's name. */
  heard(from: NodeId, known: KnownDirectory): void {
    if (this.storage.state.established) return;
    if (this.admission.heard(from, known)) this.advance();
    else this.events.emptied(from);
  }

  private advance(): void {
    const { admission, storage, events } = this;
    if (admission.mayBeAdmitted) {
      admission.admitting();
      storage.saveIdentity({ admitted: true }, () => {
        admission.admitted();
        events.identityChanged();
        this.advance();
      });
    } else if (admission.mayBeEstablished) {
      admission.establishing();
      storage.saveIdentity({ established: true }, () => {
        admission.established();
        events.established();
      });
    }
  }
}
