import type { Index } from '../../base/log/ids.ts';

/** A file of an archive, as its name describes it (docs/internals/archive.md). */
export interface ArchiveFile {
  readonly name: string;
  readonly kind: 'log' | 'snapshot';
  /** The first digits of the cluster's id. */
  readonly cluster: string;
  /** A log file has the entries `after + 1` to `last`, perhaps none. For a snapshot, both are its index. */
  readonly after: Index;
  readonly last: Index;
  /** The log's time, in ms since 1970: that of a snapshot, or until when no entry followed `last`. */
  readonly timeMs: number;
}

const NAME = /^(\d{16})-(\d{16})-(\d{1,16})-([0-9a-f]{12})\.(log|snapshot)$/;
const PART = /^unfinished-\d+\.part$/;

export const clusterTag = (clusterId: string): string => clusterId.slice(0, 12);

const rangeName = (after: Index, last: Index): string =>
  [after, last].map((index) => `${index}`.padStart(16, '0')).join('-');

export function archiveFile(facts: Omit<ArchiveFile, 'name'>): ArchiveFile {
  const { kind, cluster, after, last, timeMs } = facts;
  return { ...facts, name: `${rangeName(after, last)}-${timeMs}-${cluster}.${kind}` };
}

/** @returns null if this is not the name of a finished file of an archive */
export function parseFileName(name: string): ArchiveFile | null {
  const match = NAME.exec(name);
  if (match === null) return null;
  const [after, last, timeMs] = match.slice(1, 4).map(Number) as [Index, Index, number];
  if (after > last || !Number.isSafeInteger(last)) return null;
  return { name, kind: match[5] as ArchiveFile['kind'], cluster: match[4]!, after, last, timeMs };
}

export const partName = (number: number): string => `unfinished-${number}.part`;
export const isPartName = (name: string): boolean => PART.test(name);

/**
 * An empty file, whose name records a fact about the entries `after + 1` to `last`:
 *
 * - `accepted`: the operator knows that their states can't be restored;
 * - `forked`: a cluster with the same id has other entries there.
 */
export interface Mark {
  readonly kind: 'accepted' | 'forked';
  readonly cluster: string;
  readonly after: Index;
  readonly last: Index;
}

const MARK = /^(\d{16})-(\d{16})-([0-9a-f]{12})\.(accepted|forked)$/;

export const markName = ({ kind, cluster, after, last }: Mark): string =>
  `${rangeName(after, last)}-${cluster}.${kind}`;

export function parseMarkName(name: string): Mark | null {
  const match = MARK.exec(name);
  if (match === null) return null;
  const [after, last] = match.slice(1, 3).map(Number) as [Index, Index];
  return { kind: match[4] as Mark['kind'], cluster: match[3]!, after, last };
}
