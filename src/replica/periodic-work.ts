import { type Periodic, PeriodicList } from '../base/periodic.ts';
import type { DiskMaintenance } from './disk-maintenance.ts';
import type { NodeState } from './lifecycle.ts';
import type { RaftDriver } from './raft-driver.ts';
import type { Service } from './service.ts';
import type { MemoryBudget } from './space/memory-budget.ts';

/** Everything that a node in this state does because time has passed, in the order of a turn. */
export function periodicWork(
  state: NodeState,
  service: Service,
  maintenance: DiskMaintenance,
  memory: MemoryBudget,
): PeriodicList {
  const status = state.driver?.raft.status ?? null;
  const rows = [...(state.driver === null ? [] : coreWork(state.driver)), ...service.timeouts];
  if (state.kind !== 'halted')
    rows.push({
      dueMs: () => maintenance.nextDeadlineMs,
      run: (nowMs) => maintenance.run(nowMs, status),
    });
  rows.push({ run: (nowMs) => memory.run(nowMs) });
  if (state.kind === 'draining') rows.push({ dueMs: () => state.drain.wakeAtMs });
  return new PeriodicList(rows);
}

function coreWork(driver: RaftDriver): Periodic[] {
  const { checks, commits, diskCheck, expiryTicks, raft, snapshots, yielding } = driver;
  return [
    { dueMs: () => raft.nextTickMs, run: (nowMs) => driver.tick(nowMs) },
    { dueMs: () => commits.nextDeadlineMs, run: (nowMs) => commits.run(nowMs) },
    { dueMs: () => yielding.nextDeadlineMs, run: (nowMs) => yielding.run(nowMs) },
    { dueMs: () => snapshots.nextDeadlineMs, run: (nowMs) => snapshots.transfers.run(nowMs) },
    { dueMs: () => expiryTicks.nextMs, run: (nowMs) => expiryTicks.run(nowMs) },
    { dueMs: () => checks.nextDeadlineMs, run: (nowMs) => checks.run(nowMs) },
    { dueMs: () => diskCheck.nextDeadlineMs, run: (nowMs) => diskCheck.run(nowMs) },
  ];
}
