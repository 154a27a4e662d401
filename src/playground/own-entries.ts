/** The entries that a cluster appends by itself: the label of each in a log, and its purpose. */
export const OWN_ENTRIES = {
  config: 'sets the members',
  'no-op': 'begins a term',
  level: 'enables features',
  check: 'compares the data',
  clock: 'expires keys',
  subscribers: 'counts them',
  outcome: 'settles a retry',
} as const;

export type OwnEntry = keyof typeof OWN_ENTRIES;
