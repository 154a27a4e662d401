import { assert } from '../../base/assert.ts';
import type { ConfigurationPoint } from '../../base/log/snapshot.ts';
import { type Configuration, decodeConfiguration } from '../../raft/configuration.ts';
import type { Storage } from '../../storage/storage.ts';

/** The configurations of a recovered log: that of its snapshot, and those after it. */
export function configurationsOf({ recovered }: Storage): readonly ConfigurationPoint[] {
  const { snapshot, configurations } = recovered;
  if (snapshot === null) return configurations;
  const later = configurations.filter(({ from }) => from > snapshot.index);
  return [{ from: snapshot.index, payload: snapshot.configuration }, ...later];
}

/** The configuration with which a node starts: the latest in its log, or that of its directory if the log
 *  has none yet. */
export function startConfiguration(storage: Storage): Configuration {
  const payload = configurationsOf(storage).at(-1)?.payload ?? storage.state.membersImage;
  const configuration = decodeConfiguration(payload);
  assert(configuration !== null, () => 'the configuration of the directory is malformed');
  return configuration;
}
