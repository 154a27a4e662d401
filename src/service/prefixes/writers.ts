import { bytesOf } from '../../base/bytes/bytes.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Writer } from '../../protocol/prefixes.ts';
import { type Program, programId } from '../../protocol/top.ts';
import { keyIn } from '../load/key-loads.ts';
import type { MeasuredClient } from '../load/measured-client.ts';
import type { Sample } from '../load/measurements.ts';
import type { Branch } from './name-tree.ts';

/** A full table drops the writers with the fewest writes. */
const PAIRS_MAX = 4096;
const WRITERS_PER_ROW_MAX = 5;
/** A client chooses the length of its name. */
const NAME_MAX = 128;

interface Pair {
  readonly branch: Branch;
  readonly program: Program;
  writes: number;
}

/** Counts which programs write the keys of each branch. */
export class Writers {
  private readonly machine: StateView;
  private readonly programOf: (client: MeasuredClient) => Program;
  private readonly branchOf: (database: number, key: string) => Branch | null;
  private readonly pairs = new Map<Branch, Map<string, Pair>>();
  private size = 0;
  /** The latest revision, and the keys whose change in it is counted. */
  private revision: number;
  private readonly counted = new Set<string>();
  private readonly firstRevision: number;

  /** @param branchOf returns null for a key that the user may not see */
  constructor(
    machine: StateView,
    programOf: (client: MeasuredClient) => Program,
    branchOf: (database: number, key: string) => Branch | null,
  ) {
    this.machine = machine;
    this.programOf = programOf;
    this.branchOf = branchOf;
    this.revision = this.firstRevision = machine.revision;
  }

  /** A command has written a key if it is the first to use it, and the key has the latest revision.
   *  So the keys that a script or transaction only reads or deletes don't count. */
  add({ client, keys }: Pick<Sample, 'client' | 'keys'>): void {
    const { counted, machine } = this;
    const { revision } = machine;
    if (revision === this.firstRevision) return;
    if (revision !== this.revision) counted.clear();
    this.revision = revision;
    for (const id of keys.keys()) {
      const [database, key] = [id.charCodeAt(0), keyIn(id)];
      if (counted.has(id) || machine.revisionOf(database, bytesOf(key)) !== revision) continue;
      counted.add(id);
      const branch = this.branchOf(database, key);
      if (branch !== null) this.pairOf(branch, this.programOf(client)).writes++;
    }
  }

  /** The busiest writers of these branches together. */
  of(branches: readonly Branch[]): readonly Writer[] {
    const sums = new Map<string, Writer>();
    for (const branch of branches) {
      for (const [id, { program, writes }] of this.pairs.get(branch) ?? [])
        sums.set(id, { ...program, writes: writes + (sums.get(id)?.writes ?? 0) });
    }
    return [...sums.values()].sort((a, b) => b.writes - a.writes).slice(0, WRITERS_PER_ROW_MAX);
  }

  private pairOf(branch: Branch, given: Program): Pair {
    const isLong = given.name.length > NAME_MAX;
    const program = isLong ? { ...given, name: given.name.slice(0, NAME_MAX) } : given;
    const id = programId(program);
    const known = this.pairs.get(branch)?.get(id);
    if (known !== undefined) return known;
    if (this.size >= PAIRS_MAX) this.dropRareWriters();
    if (!this.pairs.has(branch)) this.pairs.set(branch, new Map());
    const pair = { branch, program, writes: 0 };
    this.pairs.get(branch)!.set(id, pair);
    this.size++;
    return pair;
  }

  /** Halves the table. Each branch keeps its busiest writer for longest, however slow that is. */
  private dropRareWriters(): void {
    const ranked = [...this.pairs.values()].flatMap((pairs) =>
      [...pairs]
        .sort(([, a], [, b]) => b.writes - a.writes)
        .map((entry, rank) => ({ entry, rank })),
    );
    ranked.sort((a, b) => a.rank - b.rank || b.entry[1].writes - a.entry[1].writes);
    for (const { entry } of ranked.slice(PAIRS_MAX / 2))
      this.pairs.get(entry[1].branch)!.delete(entry[0]);
    this.size = PAIRS_MAX / 2;
  }
}
