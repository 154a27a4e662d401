import type { Bytes } from './messages.ts';

/** Arranges keys as a tree by their colons, and lists the rows that are to be seen. */

export type TreeRow = { readonly depth: number } & (
  | { readonly kind: 'key'; readonly key: Bytes; readonly label: Bytes }
  | { readonly kind: 'queue'; readonly name: Bytes }
  | {
      readonly kind: 'folder';
      /** The prefix that all keys in the folder share, including the last colon. */
      readonly prefix: Bytes;
      readonly label: Bytes;
      readonly count: number;
      readonly isOpen: boolean;
    }
  /** A row that stands for hidden keys of a folder. A click on `more` shows them; `omitted` keys can only
   *  be found by a search. */
  | { readonly kind: 'more' | 'omitted'; readonly prefix: Bytes; readonly count: number }
);

const ROWS_STEP = 100;
/** Colons below this depth don't make folders. */
const DEPTH_MAX = 8;
/** Folders start open if there are at most this many keys in all. */
const FEW_KEYS = 24;
const QUEUES_MAX = 100;
/** Each queue that has jobs has one key with this ending (client/jobs/queue-layout.ts). */
export const QUEUE_ENDING = ':queue:jobs';

/** Sorts `job:9` before `job:10`. */
const { compare } = new Intl.Collator('en', { numeric: true });

export class KeyTree {
  /** The folders that the visitor has opened or closed. */
  private readonly choices = new Map<Bytes, boolean>();
  private readonly limits = new Map<Bytes, number>();

  setOpen(prefix: Bytes, isOpen: boolean): void {
    this.choices.set(prefix, isOpen);
  }

  showMore(prefix: Bytes): void {
    this.limits.set(prefix, (this.limits.get(prefix) ?? ROWS_STEP) + ROWS_STEP);
  }

  /** Opens the folders around a key. */
  reveal(key: Bytes): void {
    const colons = [...key.matchAll(/:/g)].slice(0, DEPTH_MAX);
    for (const { index } of colons) this.setOpen(key.slice(0, index + 1), true);
  }

  /**
   * Lists the visible rows of the tree.
   * @param omitted for each top-level folder, the number of keys that were only counted
   */
  rows(all: ReadonlySet<Bytes>, omitted: ReadonlyMap<Bytes, number>): readonly TreeRow[] {
    const rows: TreeRow[] = [];
    const addFolder = (prefix: Bytes, keys: Iterable<Bytes>, depth: number) => {
      const children = childrenOf(prefix, keys, depth < DEPTH_MAX, omitted);
      const limit = this.limits.get(prefix) ?? ROWS_STEP;
      for (const { label, inside } of children.slice(0, limit)) {
        const name = prefix + label;
        if (inside === null) {
          rows.push({ kind: 'key', depth, key: name, label });
          continue;
        }
        const isOpen = this.choices.get(name) ?? (all.size <= FEW_KEYS || children.length === 1);
        // A folder stays open when other keys appear.
        if (isOpen) this.choices.set(name, true);
        const count = inside.length + (omitted.get(name) ?? 0);
        rows.push({ kind: 'folder', depth, prefix: name, label, count, isOpen });
        if (isOpen) addFolder(name, inside, depth + 1);
      }
      const [more, others] = [children.length - limit, omitted.get(prefix) ?? 0];
      if (more > 0) rows.push({ kind: 'more', depth, prefix, count: more });
      if (others > 0) rows.push({ kind: 'omitted', depth, prefix, count: others });
    };
    addFolder('', all, 0);
    return rows;
  }
}

export const queueRows = (keys: ReadonlySet<Bytes>): readonly TreeRow[] =>
  [...keys]
    .filter((key) => key.endsWith(QUEUE_ENDING) && key !== QUEUE_ENDING)
    .map((key) => key.slice(0, -QUEUE_ENDING.length))
    .sort(compare)
    .slice(0, QUEUES_MAX)
    .map((name) => ({ kind: 'queue', depth: 0, name }));

interface Child {
  readonly label: Bytes;
  /** The keys inside, if this is a folder; null if it is a key. */
  readonly inside: readonly Bytes[] | null;
}

/** Lists the contents of a folder: subfolders first, then keys. A folder with only one key is shown as
 *  that key. */
function childrenOf(
  prefix: Bytes,
  keys: Iterable<Bytes>,
  hasFolders: boolean,
  omitted: ReadonlyMap<Bytes, number>,
): readonly Child[] {
  const folders = new Map<Bytes, Bytes[]>();
  const children: Child[] = [];
  const addKey = (key: Bytes) => children.push({ label: key.slice(prefix.length), inside: null });
  for (const key of keys) {
    const end = hasFolders ? key.indexOf(':', prefix.length) + 1 : 0;
    const label = key.slice(prefix.length, end);
    if (end === 0) addKey(key);
    else if (folders.has(label)) folders.get(label)!.push(key);
    else folders.set(label, [key]);
  }
  for (const [label, inside] of folders) {
    if (inside.length === 1 && !omitted.has(prefix + label)) addKey(inside[0]!);
    else children.push({ label, inside });
  }
  const isKey = ({ inside }: Child) => Number(inside === null);
  return children.sort((a, b) => isKey(a) - isKey(b) || compare(a.label, b.label));
}
