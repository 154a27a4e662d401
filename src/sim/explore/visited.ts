/** A state of the cluster, as numbers. */
export interface State {
  /** The state of each node, the checker's history, and how often each limited step may still be
   *  taken. */
  readonly key: number[];
  /** The messages that may arrive, in ascending order. A message stays here when it has arrived. */
  messages: number[];
  /** The checker's whole history. The key has only the part that is compared. */
  history: number;
}

/** The positions in a record. The key follows this header, and then the messages. */
const Field = {
  Parent: 0,
  Move: 1,
  Depth: 2,
  Next: 3,
  Messages: 4,
  IsCovered: 5,
  History: 6,
} as const;
const HEADER = 7;
const BUCKET_BITS = 21;
/** The position that no record has. */
export const NONE = 0;

/**
 * The states that a search has reached, in that order, so this is also its queue. A state is a key of a
 * fixed length and a set of messages. Millions of them fit, because they are records in one array.
 *
 * No message has to arrive. So a state *covers* another one with the same key and a subset of its
 * messages: it can do everything that the other can. Covered states aren't searched.
 */
export class Visited {
  count = 0;
  readonly first = 1;
  private records = new Int32Array(1 << 16);
  private end = this.first;
  private readonly buckets = new Int32Array(1 << BUCKET_BITS);
  private readonly keyLength: number;

  constructor(keyLength: number) {
    this.keyLength = keyLength;
  }

  /** Adds a state, unless a known one covers it. */
  add({ key, messages, history }: State, parent: number, move: number): void {
    const { keyLength, end } = this;
    const size = HEADER + keyLength + messages.length;
    if (end + size > this.records.length) this.grow();
    const { buckets, records } = this;
    const depth = parent === NONE ? 0 : this.depthOf(parent) + 1;
    let hash = 0;
    for (let i = 0; i < keyLength; i++) {
      records[end + HEADER + i] = key[i]!;
      hash = Math.imul(hash ^ (hash >>> 15) ^ key[i]!, 0x9e3779b1);
    }
    for (let i = 0; i < messages.length; i++) records[end + HEADER + keyLength + i] = messages[i]!;
    records[end + Field.Messages] = messages.length;
    const bucket = hash >>> (32 - BUCKET_BITS);
    records[end + Field.Next] = buckets[bucket]!;
    for (let before = end, at = buckets[bucket]!; at !== NONE; at = records[at + Field.Next]!) {
      if (this.covers(at, end)) return;
      if (this.covers(end, at)) {
        records[before + Field.Next] = records[at + Field.Next]!;
        // A state that is closer to the start is still searched, so that traces are the shortest.
        if (this.depthOf(at) === depth) records[at + Field.IsCovered] = 1;
      } else before = at;
    }
    records[end + Field.Parent] = parent;
    records[end + Field.History] = history;
    records[end + Field.Move] = move;
    records[end + Field.Depth] = depth;
    buckets[bucket] = end;
    this.end += size;
    this.count++;
  }

  /** The next state to search after this one; NONE if there is none. */
  after(state: number): number {
    let at = state;
    do at += HEADER + this.keyLength + this.records[at + Field.Messages]!;
    while (at < this.end && this.records[at + Field.IsCovered] === 1);
    return at < this.end ? at : NONE;
  }

  stateAt(at: number): State {
    const { keyLength, records } = this;
    return {
      key: this.read(at + HEADER, keyLength),
      messages: this.read(at + HEADER + keyLength, records[at + Field.Messages]!),
      history: records[at + Field.History]!,
    };
  }

  depthOf(state: number): number {
    return this.records[state + Field.Depth]!;
  }

  /** The moves from the first state to this one. */
  movesTo(state: number): number[] {
    const moves: number[] = [];
    for (let at = state; at > this.first; at = this.records[at + Field.Parent]!) {
      moves.unshift(this.records[at + Field.Move]!);
    }
    return moves;
  }

  private covers(one: number, other: number): boolean {
    const { keyLength, records } = this;
    let spare = records[one + Field.Messages]! - records[other + Field.Messages]!;
    if (spare < 0) return false;
    let i = one + HEADER;
    let j = other + HEADER;
    for (const end = j + keyLength; j < end;) if (records[i++] !== records[j++]) return false;
    for (const end = j + records[other + Field.Messages]!; j < end; i++) {
      if (records[i] === records[j]) j++;
      else if (records[i]! > records[j]! || spare-- === 0) return false;
    }
    return true;
  }

  private read(from: number, length: number): number[] {
    const values: number[] = [];
    for (let i = 0; i < length; i++) values.push(this.records[from + i]!);
    return values;
  }

  private grow(): void {
    const grown = new Int32Array(2 * this.records.length);
    grown.set(this.records);
    this.records = grown;
  }
}
