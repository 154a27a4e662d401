import type { PeriodicPass } from '../../base/periodic.ts';
import type { Service } from '../service.ts';
import type { MemoryBudget } from '../space/memory-budget.ts';
import type { DiskMaintenance } from './disk-maintenance.ts';
import type { NodeState } from './lifecycle.ts';

/** All that a node does because time has passed, in order. Rows with `isTurn` run in every turn. */
export function periodicWork(
  pass: PeriodicPass,
  state: NodeState,
  service: Service,
  maintenance: DiskMaintenance,
  memory: MemoryBudget,
): void {
  const { isTurn, nowMs } = pass;
  const { driver } = state;
  if (driver !== null) {
    const { checks, commits, diskCheck, expiryTicks, raft, snapshots, yielding } = driver;
    if (isTurn || pass.isDue(raft.nextTickMs)) driver.tick(nowMs);
    if (isTurn || pass.isDue(commits.nextDeadlineMs)) commits.run(nowMs);
    if (isTurn || pass.isDue(yielding.nextDeadlineMs)) yielding.run(nowMs);
    if (isTurn || pass.isDue(snapshots.nextDeadlineMs)) snapshots.transfers.run(nowMs);
    if (pass.isDue(expiryTicks.nextMs)) expiryTicks.run(nowMs);
    if (pass.isDue(checks.nextDeadlineMs)) checks.run(nowMs);
    if (pass.isDue(diskCheck.nextDeadlineMs)) diskCheck.run(nowMs);
  }
  service.timeouts(pass);
  if (state.kind !== 'halted' && (isTurn || pass.isDue(maintenance.nextDeadlineMs)))
    maintenance.run(nowMs, driver?.raft.status ?? null);
  if (isTurn) memory.run(nowMs);
  if (state.kind === 'draining') pass.wakeAt(state.drain.wakeAtMs);
}
