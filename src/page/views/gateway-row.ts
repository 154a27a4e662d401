import type { LiveCluster } from '../live-cluster.ts';
import { byId, setText } from './dom.ts';

/** Shows the gateway above the nodes, if there is one. `NodeList` draws the line to its node. */
export function showGateway({ gateway }: LiveCluster): void {
  byId('gateway').hidden = gateway === undefined;
  if (gateway === undefined) return;
  const { isForwarded, leader, url } = gateway;
  const use = `sends commands to ${leader}${isForwarded ? ', through a follower' : ''}`;
  setText(byId('gateway-url'), url);
  setText(byId('gateway-use'), leader === null ? 'waits for a leader' : use);
}
