import type { Entry } from '../base/entry.ts';
import type { Reply } from '../base/reply.ts';
import type { SnapshotInfo } from '../base/snapshot.ts';
import type { StateMachine } from '../kv/state-machine.ts';
import type { Message } from '../raft/messages.ts';
import type { RaftState } from '../raft/state.ts';
import type { Storage } from '../storage/storage.ts';

/** Observes a replica, for the invariant checkers of the simulator (sim/observer.ts). It must not change
 *  what it is shown. Without a probe, this costs nothing. */
export interface Probe {
  /** The data directory is open. @param machine the state machine that will apply the entries */
  opened(storage: Storage, machine: StateMachine): void;
  /** The core has started: this node may vote from now on. */
  coreStarted(state: RaftState): void;
  /** The message leaves the replica. If it promises something, that is durable. The connection to
   *  the peer may be down. */
  sent(message: Message): void;
  /** A message has arrived, and the core has handled it. */
  heard(message: Message): void;
  /** @param reply `SKIPPED` for a read that no client of this node awaits */
  applied(entry: Entry, reply: Reply): void;
  /** The log had no room for a command: more is appended than the disks have written. */
  logFull(): void;
  /** A snapshot of this node is durable. */
  snapshotTaken(info: SnapshotInfo): void;
  /** The state machine has the state of this snapshot. */
  snapshotInstalled(info: SnapshotInfo): void;
}
