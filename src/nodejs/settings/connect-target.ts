import { type ClusterTarget, parseTarget } from '../../client/cluster-url.ts';
import type { Settings } from './settings.ts';

/** A member as `--cluster` spells it: `n1=host:7001`, perhaps with a peer port, as in `@17001`. */
const MEMBER = /^[\w.-]+=([^@=]+:\d+)(?:@\d+)?$/;

/** What `--connect` says. It also takes the value of `--cluster`. @throws UsageError */
export function connectTarget(settings: Settings): ClusterTarget {
  const target = parseTarget(settings.text('connect'));
  return { ...target, nodes: target.nodes.map((node) => node.replace(MEMBER, '$1')) };
}
