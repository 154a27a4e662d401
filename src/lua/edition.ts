/**
 * What scripts can use. Every replica must come to the same result, so the feature level of the cluster
 * decides which edition runs, and an edition never changes. The third has the language of the second, with other limits.
 */
export type Edition = 1 | 2 | 3;

export const NEWEST_EDITION: Edition = 3;
