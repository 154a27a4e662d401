import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { ARRANGE_WORK_PER_TURN } from '../../base/shares.ts';
import type { HashKey } from '../../kv/memory/half-sip-hash.ts';
import { type RestoredState, StateRestorer } from '../../kv/snapshot/state-restorer.ts';
import { MalformedState, UnknownState } from '../../kv/snapshot/state-stream.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { SnapshotSink } from '../../storage/recovery/found-snapshots.ts';
import type { OnBlock } from '../../storage/snapshot/snapshot-verifier.ts';
import { type Failure, malformedSnapshot } from '../failure.ts';

/** Builds the state of a snapshot while its file is read or received. That is also the verification of
 *  its contents. The keys are sorted later. */
export class LoadingState implements SnapshotSink {
  private readonly hashKey: HashKey;
  private restorer: StateRestorer;
  private state: RestoredState | null = null;
  /** What is wrong with the content, although the checksums were right. */
  private malformed: MalformedState | null = null;

  constructor(hashKey: HashKey) {
    this.hashKey = hashKey;
    this.restorer = new StateRestorer(hashKey);
  }

  begin(): OnBlock {
    const restorer = new StateRestorer(this.hashKey);
    this.restorer = restorer;
    this.state = null;
    this.malformed = null;
    return (payload) => this.attempt(() => restorer.add(payload));
  }

  finishSome(): boolean {
    this.attempt(() => {
      this.state ??= this.restorer.finish(ARRANGE_WORK_PER_TURN);
    });
    return this.state !== null || this.malformed !== null;
  }

  /** What is wrong with the finished snapshot; null if nothing is, or if a newer build wrote it. */
  defect(): string | null {
    const { malformed } = this;
    return malformed === null || malformed instanceof UnknownState ? null : malformed.message;
  }

  /**
   * Gives the restored state to the state machine.
   * @param snapshot the snapshot that was read last, if it is intact; null: there is none
   */
  restore(snapshot: SnapshotInfo | null, machine: StateMachine): Failure | null {
    if (snapshot === null) return null;
    const { malformed, state } = this;
    if (malformed !== null) return malformedSnapshot(snapshot.index, malformed.message);
    machine.restore(state!, snapshot.index);
    return null;
  }

  private attempt(body: () => void): void {
    if (this.malformed !== null) return;
    try {
      body();
    } catch (error) {
      if (!(error instanceof MalformedState)) throw error;
      this.malformed = error;
    }
  }
}
