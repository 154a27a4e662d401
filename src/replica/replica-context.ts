import type { Index } from '../base/log/ids.ts';
import type { HashKey } from '../kv/memory/half-sip-hash.ts';
import type { StateMachine } from '../kv/state-machine.ts';
import type { Storage } from '../storage/storage.ts';
import type { FatalEntries } from './applying/fatal-entries.ts';
import type { Failure } from './failure.ts';
import type { ReplicaOptions } from './options.ts';
import type { OperatorLog } from './reports/operator-log.ts';
import type { SyncWatch } from './reports/sync-watch.ts';
import type { DiskHeadroom } from './space/disk-headroom.ts';
import type { MemoryBudget } from './space/memory-budget.ts';
import type { Turns } from './turns.ts';
import type { ReplicaView } from './view/replica-view.ts';

/** What all parts of one replica share. */
export interface ReplicaContext {
  readonly options: ReplicaOptions;
  readonly view: ReplicaView;
  readonly storage: Storage;
  readonly syncs: SyncWatch;
  readonly machine: StateMachine;
  readonly hashKey: HashKey;
  readonly operatorLog: OperatorLog;
  readonly turns: Turns;
  readonly headroom: DiskHeadroom;
  readonly memory: MemoryBudget;
  /** Detects entries that crash the process; null if the node has no process of its own. */
  readonly fatalEntries: FatalEntries | null;
  /** Stops the node at once, after a failure that it can't recover from. */
  fail(failure: Failure): void;
  /** Stops the node because its data is wrong. The next start ignores all snapshots of entries after
   *  `proven`. */
  distrust(proven: Index, failure: Failure): void;
}
