/**
 * A version of the language, its libraries and its limits. Every node must come to the same result, so
 * the cluster's feature level selects the edition, and a released edition never changes. Edition 2 adds
 * libraries. Edition 3 adds the limit on memory, and the types of RESP3.
 */
export type Edition = 1 | 2 | 3;

export const NEWEST_EDITION: Edition = 3;
