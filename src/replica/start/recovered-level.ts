import { type FeatureLevel, LevelHistory } from '../../base/log/feature-level.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Failure } from '../failure.ts';

/** The cluster's feature level after a start: in the restored snapshot, and in the log after it. */
export function recoveredLevel({ recovered }: Storage, machine: StateView): LevelHistory {
  const levels = new LevelHistory(recovered.levelRises);
  const { snapshot } = recovered;
  if (snapshot !== null) levels.restore(snapshot.index, machine.featureLevel);
  return levels;
}

/** Why this build can't use the data directory; null if it can. */
export function buildTooOld(featureLevel: FeatureLevel, { current }: LevelHistory): Failure | null {
  if (current <= featureLevel) return null;
  return {
    code: 'version',
    message:
      `the cluster of this data directory is at feature level ${current}, and this build supports only ` +
      `level ${featureLevel}`,
    remedy:
      'Install the newer build that this node ran before, or a later one, and start it with the same ' +
      'options. The data directory is unchanged.',
  };
}
