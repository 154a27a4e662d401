import { loadAtOnce } from '../../base/loading.ts';
import type { Disk } from '../../platform/disk.ts';
import type { Recovered } from './recovered-log.ts';
import { recover } from './recovery.ts';
import { isRefusal, type Refusal } from './refusal.ts';

/** What `acceptDataLoss` found. */
export interface Accepted {
  /** Whether the node was a suspect. If not, the directory was only recovered, as at any start. */
  readonly wasSuspect: boolean;
  readonly name: string;
  readonly recovered: Recovered;
}

/**
 * Makes a suspect a full member again without repairing its log, so acknowledged writes may be lost. It
 * is the operator's last resort when too few undamaged members are left for a majority.
 * @throws DiskError
 */
export function acceptDataLoss(disk: Disk, segmentBytes: number): Accepted | Refusal {
  const recovery = loadAtOnce(recover(disk, { segmentBytes }));
  if (isRefusal(recovery)) return recovery;
  const { files, recovered, segment } = recovery;
  const { state } = files.image;
  const { suspect: wasSuspect, name } = state;
  if (wasSuspect) files.saveSync({ state: { ...state, suspect: false } });
  segment.close();
  files.close();
  return { wasSuspect, name, recovered };
}
