import type { Load } from '../../protocol/top.ts';

const ROWS_MAX = 2048;
const NAME_BYTES_MAX = 2 * 1024 * 1024;

/** The sums of one row. */
export class Tally implements Load {
  connections = 0;
  commands = 0;
  ms = 0;
  inBytes = 0;
  outBytes = 0;

  add(load: Partial<Load>): void {
    this.connections += load.connections ?? 0;
    this.commands += load.commands ?? 0;
    this.ms += load.ms ?? 0;
    this.inBytes += load.inBytes ?? 0;
    this.outBytes += load.outBytes ?? 0;
  }
}

/** All columns in one number, roughly the ms that they cost a node. It only decides which rows stay. */
export const weightOf = ({ commands, connections, inBytes, ms, outBytes }: Load): number =>
  ms + connections + commands / 100 + (inBytes + outBytes) / 100_000;

/** A row with the most weight that its name can have lost, because an earlier row was dropped. */
interface Place<Row> {
  readonly row: Row;
  readonly credit: number;
}

/**
 * Finds the heaviest of any number of names in bounded memory. It is the algorithm Space-Saving in
 * batches: a full table drops its lighter half, and each later row gets the highest dropped weight as a
 * credit. So a name that becomes hot late still displaces the old ones.
 *
 * No sum is too high. With short names, a sum lacks at most about a thousandth of the total weight.
 */
export class Ranking<Row extends Load> {
  private places = new Map<string, Place<Row>>();
  private nameBytes = 0;
  private credit = 0;
  private readonly create: (name: string) => Row;

  constructor(create: (name: string) => Row) {
    this.create = create;
  }

  /** Finds or creates the row of a name. The next call may drop it. */
  rowOf(name: string): Row {
    const known = this.places.get(name);
    if (known !== undefined) return known.row;
    while (this.places.size >= ROWS_MAX || this.nameBytes > NAME_BYTES_MAX) this.dropLighterHalf();
    const row = this.create(name);
    this.places.set(name, { row, credit: this.credit });
    this.nameBytes += name.length;
    return row;
  }

  get rows(): readonly Row[] {
    return Array.from(this.places.values(), ({ row }) => row);
  }

  private dropLighterHalf(): void {
    const { places } = this;
    const weights = new Float64Array(places.size);
    let at = 0;
    for (const { credit, row } of places.values()) weights[at++] = credit + weightOf(row);
    this.credit = weights.slice().sort()[weights.length >> 1]!;
    this.places = new Map();
    this.nameBytes = 0;
    at = 0;
    for (const [name, place] of places) {
      if (weights[at++]! <= this.credit) continue;
      this.places.set(name, place);
      this.nameBytes += name.length;
    }
  }
}
