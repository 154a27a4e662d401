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
