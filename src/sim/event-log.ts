/** How many events before a failure are reported. */
const KEPT = 64;
/** Event times, in microseconds, are hashed modulo this number. */
const AT_MAX = 0x7fffffff;

/**
 * The events of a run: as lines for people, and as a hash, which is the same for the same seed on
 * every machine. A line is formatted only when it is printed or belongs to a failure.
 */
export class EventLog {
  private readonly print: ((line: string) => void) | null;
  private readonly kept: Kept[] = [];
  private next = 0;
  private low = 0x811c9dc5 | 0;
  private high = 0x1b873593;

  /** @param print gets each line at once; with null, lines are only kept to report a failure. */
  constructor(print: ((line: string) => void) | null) {
    this.print = print;
  }

  /** The hash of all events so far, as 16 hexadecimal digits. */
  get hash(): string {
    return [this.high, this.low].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
  }

  /** The last events, oldest first. */
  get last(): readonly string[] {
    const { kept, next } = this;
    return [...kept.slice(next), ...kept.slice(0, next)].map(format);
  }

  /** Adds an event to the hash. Each number goes through one step of MurmurHash3 in both halves of the
   *  hash. */
  add(atMs: number, kind: number, a: number, b: number, c: number): void {
    const us = Math.floor(atMs * 1000);
    // The modulo is skipped where possible, because it is the slowest operation in this function.
    const at = us < AT_MAX ? us : us % AT_MAX;
    let { low, high } = this;
    low = Math.imul(low ^ (kind * 31 + a), 0xcc9e2d51);
    low = ((low << 15) | (low >>> 17)) ^ at;
    high = Math.imul(high ^ b, 0x1b873593);
    high = (((high << 13) | (high >>> 19)) + Math.imul(c + 1, 0x9e3779b1)) ^ low;
    this.low = low;
    this.high = high | 0;
  }

  /**
   * Records an event as a line for people.
   * @param who a node's name; two spaces if the event belongs to no node.
   * @param what the event's data, which `say` formats only if the line is needed.
   */
  line<What>(atMs: number, who: string, what: What, say: (what: What) => string): void {
    const { kept, next } = this;
    let line = kept[next];
    if (line === undefined) {
      line = { atMs: 0, who: '', what: null, say: String };
      kept.push(line);
    }
    line.atMs = atMs;
    line.who = who;
    line.what = what;
    line.say = say as (what: unknown) => string;
    this.next = next + 1 === KEPT ? 0 : next + 1;
    if (this.print !== null) this.print(format(line));
  }
}

/** An event that isn't formatted yet. */
interface Kept {
  atMs: number;
  who: string;
  what: unknown;
  say: (what: unknown) => string;
}

function format({ atMs, who, what, say }: Kept): string {
  return `${atMs.toFixed(3).padStart(10)} ${who} ${say(what)}`;
}
