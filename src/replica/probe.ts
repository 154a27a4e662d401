import type { Entry } from '../base/log/entry.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import type { Reply } from '../base/replies/reply.ts';
import type { StateMachine } from '../kv/state-machine.ts';
import type { ReceivedMessage } from '../protocol/peer/member-report.ts';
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
  /** Called when a message leaves the replica, even if the connection to the peer is down. Whatever the
   *  message promises is durable by then. */
  sent(message: Message): void;
  /** A message has arrived, and the core has handled it. */
  heard(message: ReceivedMessage): void;
  /**
   * Called when an entry has been applied.
   * @param reply `SKIPPED` for a read that no client of this node awaits
   */
  applied(entry: Entry, reply: Reply): void;
  /** Called when a command found no space in the log, because entries are appended faster than the disks
   *  write them. */
  logFull(): void;
  /** A snapshot of this node is durable. */
  snapshotTaken(info: SnapshotInfo): void;
  /** The state machine has the state of this snapshot. */
  snapshotInstalled(info: SnapshotInfo): void;
}
