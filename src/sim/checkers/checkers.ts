import type { Observer } from '../observer.ts';
import { AbandonedChecker } from './clients/abandoned.ts';
import { ChangesChecker } from './clients/changes.ts';
import { ClaimChecker } from './clients/claims.ts';
import { FreshnessChecker } from './clients/freshness.ts';
import { GatewayChecker } from './clients/gateway.ts';
import { LinearizabilityChecker } from './clients/linearizability.ts';
import { ListingChecker } from './clients/listings.ts';
import { LockChecker } from './clients/locks.ts';
import { ReadIndexChecker } from './clients/read-index.ts';
import { ReplyChecker } from './clients/replies.ts';
import { StaleReadChecker } from './clients/stale-reads.ts';
import { SubscriptionChecker } from './clients/subscriptions.ts';
import { TtlChecker } from './clients/ttls.ts';
import { WaitBackupChecker } from './clients/wait-backup.ts';
import { CommitChecker } from './consensus/commits.ts';
import { ConfigurationChecker } from './consensus/configurations.ts';
import { ElectionChecker } from './consensus/elections.ts';
import { FeatureLevelChecker } from './consensus/feature-levels.ts';
import { LeaderCompletenessChecker } from './consensus/leader-completeness.ts';
import { LogTimeChecker } from './consensus/log-times.ts';
import { LogChecker } from './consensus/logs.ts';
import { MatchIndexChecker } from './consensus/match-index.ts';
import { MemberChecker } from './consensus/member-changes.ts';
import { StateMachineChecker } from './consensus/state-machines.ts';
import { TermChecker } from './consensus/terms.ts';
import { LeadershipTransferChecker } from './liveness/leadership-transfer.ts';
import { SnapshotTransferChecker } from './liveness/snapshot-transfer.ts';
import { StalledDiskChecker } from './liveness/stalled-disk.ts';
import { RunHistory } from './run-history/run-history.ts';
import type { TypedCommands } from './run-history/typed-commands.ts';
import { CommitDurabilityChecker } from './storage/commit-durability.ts';
import { DiskSpaceChecker } from './storage/disk-space.ts';
import { LogMemoryChecker } from './storage/log-memory.ts';
import { PromiseChecker } from './storage/promises.ts';
import { RecoveryChecker } from './storage/recovery.ts';
import { ServedEntryChecker } from './storage/served-entries.ts';
import { SnapshotChecker } from './storage/snapshots.ts';
import { SuspectChecker } from './storage/suspects.ts';

/**
 * New checkers for one simulated run, in the order in which they hear of each event. The run history
 * comes first, because the others read it. SPEC.md explains the invariants.
 * @param typed for a run in which people send any command
 */
export function allCheckers(typed: TypedCommands | null = null): readonly Observer[] {
  const runHistory = new RunHistory(typed);
  const machines = new StateMachineChecker(runHistory);
  return [
    runHistory,
    // The checkers of consensus.
    new ElectionChecker(runHistory), // S1, S2
    new TermChecker(), // S3
    new LogChecker(runHistory), // S4, S5, S17, S18
    new CommitChecker(runHistory), // S7, S8, S10, S11
    new LeaderCompletenessChecker(runHistory), // S6, S19
    new ConfigurationChecker(), // S20
    new MemberChecker(runHistory), // S24
    new FeatureLevelChecker(runHistory), // S23
    new LogTimeChecker(), // R8
    // The checkers of durability, replication and snapshots.
    new SuspectChecker(runHistory), // D3, D5
    new PromiseChecker(runHistory), // D1
    new RecoveryChecker(runHistory), // D2, S18
    new CommitDurabilityChecker(runHistory), // S12, S13, S14
    new MatchIndexChecker(runHistory), // S15, S16
    new SnapshotChecker(runHistory), // S21
    new SnapshotTransferChecker(runHistory), // L7
    new ServedEntryChecker(runHistory), // D4
    // The checkers of state machines and of what clients see.
    machines, // S7, S9, S21, S22
    new GatewayChecker(runHistory), // R22
    new ReplyChecker(runHistory), // R5
    new WaitBackupChecker(runHistory, machines), // R5
    new FreshnessChecker(runHistory), // R1
    new ReadIndexChecker(runHistory), // R2, R3
    new ClaimChecker(runHistory), // R4, R9, R10, R12, R21 to R23, L20 to L22
    new ChangesChecker(runHistory), // R6
    new LockChecker(runHistory), // R7
    new TtlChecker(runHistory), // R8
    new StaleReadChecker(runHistory), // R11
    new SubscriptionChecker(runHistory), // R13, R23
    new ListingChecker(runHistory), // R18
    new AbandonedChecker(runHistory), // R20
    // The checkers of liveness and of resource bounds.
    new LeadershipTransferChecker(runHistory), // L9
    new StalledDiskChecker(runHistory), // L10
    new DiskSpaceChecker(runHistory), // L8
    new LogMemoryChecker(runHistory), // L8
    new LinearizabilityChecker(runHistory), // LIN
  ];
}

/** Only the checkers of what clients saw, for builds that are known to break other invariants. */
export function clientCheckers(): readonly Observer[] {
  return [new LinearizabilityChecker(null)];
}
