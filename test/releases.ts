/**
 * The releases, oldest first. Every later build must stay compatible with each of them.
 * `level` is the feature level. `archive` is the format that `dkvs backup --follow` writes; 2 is compressed.
 * CONTRIBUTING.md has the steps of a release.
 */
export const RELEASE_TABLE = [
  { version: '0.1', commit: 'cfbfee9', level: 1, archive: null },
  { version: '0.6', commit: '8721bf6', level: 6, archive: null },
  { version: '0.7', commit: '6af2db3', level: 7, archive: null },
  { version: '0.8', commit: 'e67294d', level: 8, archive: null },
  { version: '0.9', commit: 'bfe9b85', level: 9, archive: 1 },
  { version: '0.10', commit: 'f0914ea', level: 10, archive: 2 },
  { version: '0.11', commit: '0a11253', level: 11, archive: 2 },
  { version: '0.12', commit: '291f3e7', level: 12, archive: 2 },
  { version: '0.13', commit: '353a16a', level: 12, archive: 2 },
  { version: '0.14', commit: '912bfd7', level: 13, archive: 2 },
  { version: '0.15', commit: 'c202d0a', level: 14, archive: 2 },
  { version: '0.16', commit: 'c839ed0', level: 15, archive: 2 },
] as const;

export type ReleaseRow = (typeof RELEASE_TABLE)[number];

export const LAST_RELEASE: ReleaseRow = RELEASE_TABLE.at(-1)!;

export const commitOf = (version: ReleaseRow['version']): ReleaseRow['commit'] =>
  RELEASE_TABLE.find((row) => row.version === version)!.commit;
