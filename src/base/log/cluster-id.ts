/** A cluster's id is this many random bytes, chosen by its first leader. It never changes. */
export const CLUSTER_ID_BYTES = 16;

/** Whether the cluster has its id yet. Until then, zeros stand in for it. */
export function isKnown(clusterId: Uint8Array): boolean {
  return clusterId.some((byte) => byte !== 0);
}

/** The id in an encoded configuration (raft/configuration.ts). It follows the version. */
export function clusterIdIn(configuration: Uint8Array): Uint8Array {
  return configuration.subarray(1, 1 + CLUSTER_ID_BYTES);
}

/** The cluster's id within a node's, as CLUSTER MYID returns it; null until the first election. */
export const clusterIdOf = (nodeId: string): string | null =>
  /^(?!0{32})([\da-f]{32})[\da-f]{8}$/.exec(nodeId)?.[1] ?? null;
