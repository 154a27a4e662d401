import { type Facts, History } from '../core/evidence.ts';
import { Fingerprints } from './fingerprint.ts';

interface Version {
  readonly id: number;
  /** The id of the first version that differs from this one only in tables that aren't compared. */
  readonly likeId: number;
  readonly tables: readonly ReadonlyMap<string | number, unknown>[];
  /** By the fingerprint of a change: the version that results from it. */
  readonly next: Map<string, Version>;
}

/** Gives each distinct history of the checker a number, and lets the checker continue from any of
 *  them. */
export class Histories {
  /** For the checker. It shows the current version, and a change moves on to another. */
  readonly history: History;
  private readonly fingerprints = new Fingerprints();
  private readonly versions: Version[] = [];
  private readonly byContents = new Map<string, Version>();
  private readonly likeIds = new Map<string, number>();
  private readonly isCompared: readonly boolean[];
  private current: Version;

  constructor() {
    const tables: unknown[] = [];
    this.history = new History(<Key extends string | number, Value>() => {
      const table = this.table<Key, Value>(tables.length);
      tables.push(table);
      return table;
    });
    // The votes and terms that were sent don't tell states apart. Each was on its node's disk when it
    // left (D1, S3), so a node can contradict it only by taking back its term or vote, which
    // `checkTransition` notices. A vote that a new leader lacks shows in the voter's state, until the
    // voter enters a later term.
    const { grants, sentTerm } = this.history;
    this.isCompared = tables.map((table) => table !== grants && table !== sentTerm);
    this.current = this.versionOf(tables.map(() => new Map()));
  }

  get likeId(): number {
    return this.current.likeId;
  }

  get id(): number {
    return this.current.id;
  }

  continueFrom(id: number): void {
    this.current = this.versions[id]!;
  }

  private table<Key extends string | number, Value>(at: number): Facts<Key, Value> {
    const now = () => this.current.tables[at]!;
    return {
      get: (key) => now().get(key) as Value | undefined,
      set: (key, value) => this.set(at, key, value),
      get size() {
        return now().size;
      },
    };
  }

  private set(at: number, key: string | number, value: unknown): void {
    const { next, tables } = this.current;
    if (tables[at]!.get(key) === value) return;
    const change = this.fingerprints.of([at, key, value]);
    if (!next.has(change))
      next.set(change, this.versionOf(tables.with(at, new Map(tables[at]).set(key, value))));
    this.current = next.get(change)!;
  }

  private versionOf(tables: Version['tables']): Version {
    const contents = this.fingerprints.of(tables);
    let version = this.byContents.get(contents);
    if (version === undefined) {
      const id = this.versions.length;
      const compared = this.fingerprints.of(tables.filter((_, at) => this.isCompared[at]));
      const likeId = this.likeIds.get(compared) ?? id;
      this.likeIds.set(compared, likeId);
      version = { id, likeId, tables, next: new Map() };
      this.versions.push(version);
      this.byContents.set(contents, version);
    }
    return version;
  }
}
