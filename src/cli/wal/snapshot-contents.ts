import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { SnapshotSink } from '../../storage/recovery/found-snapshots.ts';
import type { OnBlock } from '../../storage/snapshot/snapshot-verifier.ts';

/** Checks snapshots as a starting node does, without loading them. */
export class SnapshotContents implements SnapshotSink {
  private verifier = new StateVerifier();

  begin(): OnBlock {
    const verifier = new StateVerifier();
    this.verifier = verifier;
    return (payload) => verifier.add(payload);
  }

  defect(): string | null {
    return this.verifier.defect;
  }
}
