import { loadAtOnce } from '../base/loading.ts';
import { CLUSTER_ID_BYTES } from '../base/log/cluster-id.ts';
import { START_ID_BYTES } from '../base/log/start-history.ts';
import type { Prng } from '../base/prng.ts';
import type { NodeAddress } from '../raft/configuration.ts';
import type { Failure } from '../replica/failure.ts';
import type { Replica } from '../replica/replica.ts';
import { openNode } from '../service/open-node.ts';
import { defaultRequestTiming } from '../service/options.ts';
import type { SimClock } from './platform/clock.ts';
import { SimPasswords } from './platform/passwords.ts';

const DIRECTORY_ID_BYTES = 16;

type NodeOptions = Parameters<typeof openNode>[0];
type WithoutDefault =
  'disk' | 'follower' | 'limits' | 'members' | 'name' | 'network' | 'onFatal' | 'raftTiming';

/**
 * Opens a real node on a simulated disk, network and clock, for the simulator, `dkvs/testing` and the
 * tests of whole nodes. By default it has no peer secret and logs nothing.
 * @param place the address at which it listens
 * @param random the source of its ids and timeouts
 */
export function openSimulatedNode(
  { host, port, peerPort }: NodeAddress,
  clock: SimClock,
  random: Prng,
  options: Pick<NodeOptions, WithoutDefault> & Partial<NodeOptions>,
): Replica | Failure {
  const loading = openNode({
    listenClients: { host, port },
    listenPeers: { host, port: peerPort },
    clock,
    passwords: new SimPasswords(clock),
    random: random.fork(),
    freshDirectoryId: random.bytes(DIRECTORY_ID_BYTES),
    freshClusterId: random.bytes(CLUSTER_ID_BYTES),
    freshStartId: random.bytes(START_ID_BYTES),
    peerAuth: null,
    requestTiming: defaultRequestTiming,
    log: () => {},
    trace: null,
    probe: null,
    ...options,
  });
  return loadAtOnce(loading);
}
