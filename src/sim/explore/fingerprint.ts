import { assert } from '../../base/assert.ts';
import { byteString } from '../../base/bytes/bytes.ts';
import { Entry } from '../../base/log/entry.ts';
import { Queue } from '../../base/queue.ts';
import { Deadline } from '../../raft/deadline.ts';
import { LeaderSearch } from '../../raft/election/leader-search.ts';
import { Peer } from '../../raft/peer.ts';
import { Progress } from '../../raft/progress.ts';
import { VoterSet } from '../../raft/quorum.ts';
import { Raft } from '../../raft/raft.ts';
import { Announcements } from '../../raft/replication/announcements.ts';
import { CatchUp, Pace } from '../../raft/replication/catch-up.ts';
import { Inflights } from '../../raft/replication/inflights.ts';
import { Lag } from '../../raft/replication/lag.ts';
import { PreCandidate } from '../../raft/roles.ts';
import { RaftState } from '../../raft/state.ts';
import type { CoreNode } from '../core/core-node.ts';

// Decides which states are the same. It walks over all fields by reflection, so A NEW FIELD OF THE CORE
// IS COMPARED WITHOUT ANY CHANGE HERE. That can make a search larger, but never hides a state.
//
// If a new field makes searches much larger or endless, and it only decides *when* something happens,
// add it to IGNORED with the reason. If it lets a timer do something new, add a step to model.ts.

/** The fields that aren't compared. Each is named, so that a field that is added next to it counts. */
export const IGNORED: ReadonlyMap<unknown, ReadonlySet<string>> = new Map<unknown, Set<string>>([
  // It only tells clients whether to wait for a leader. The rules get `RaftState`, and can't see it.
  [
    LeaderSearch,
    new Set([
      'leaderlessSinceMs',
      'unansweredSinceMs',
      'answered',
      'waitUntilMs',
      'wasLeader',
      'stoppedLeadingMs',
      'foundMs',
    ]),
  ],
  // The same object as `state`.
  [Raft, new Set(['status'])],
  // They are constant, except `random`, which only chooses timeouts.
  [RaftState, new Set(['timing', 'limits', 'trace', 'levelSteps', 'firstConfiguration', 'random'])],
  // In the model, a timer can run out at any moment, and so can the wait for a rival's answer.
  [Deadline, new Set(['dueMs'])],
  [PreCandidate, new Set(['answers'])],
  // It only explains why there is no leader. A leader goes by its `Progress`.
  [Peer, new Set(['isSuspect'])],
  // They only decide when a heartbeat is sent early. The step `heartbeat` can send one at any moment.
  [Announcements, new Set(['commitIndex', 'committedAtMs'])],
  [Progress, new Set(['toldIndex'])],
  // The model has no limit on the rate of catching up.
  [CatchUp, new Set(['grownCost'])],
  [Pace, new Set(['atRead', 'credit', 'grownCost', 'hasBegun'])],
  // Time stands still, so every entry that is timed takes 0 ms.
  [Lag, new Set(['timedIndex'])],
  // Scratch space.
  [VoterSet, new Set(['values'])],
  // A ring. Its used part is compared instead.
  [Inflights, new Set(['lastIndexes', 'sizes', 'head'])],
]);

/**
 * The numbers of disk requests grow for ever. Only their distance from the last durable one matters.
 * They are listed by the field that holds their object, so that a namesake elsewhere is compared in full.
 */
const SEQUENCES: ReadonlyMap<string, readonly string[]> = new Map([
  ['the node', ['durableSequence']],
  ['durability', ['lastSequence', 'resetSequence']],
  ['pending', ['sequence']],
  ['persists', ['sequence']],
  ['promises', ['after']],
]);

const Mark = { Open: 0, Close: 1, Seen: 2, Wide: 3, False: 4, True: 5, Null: 6, Zero: 7 } as const;
const SMALL_NUMBERS = 32;

/** Turns values into short strings that are equal only if the values are. It doesn't hash. */
export class Fingerprints {
  private readonly words = new Map<unknown, number>();
  private readonly records = new WeakMap<Entry, string>();
  private codes: number[] = [];
  /** The instances on the path to the current value. Some refer back to their owner. */
  private path: object[] = [];
  private node: CoreNode | null = null;

  of(value: unknown): string {
    return this.take(value, null);
  }

  /** The fingerprint of a running node: its core, its disk, and what waits for that disk. */
  ofNode(node: CoreNode): string {
    return this.take(node, node);
  }

  private take(value: unknown, node: CoreNode | null): string {
    this.codes = [];
    this.path = [];
    this.node = node;
    this.add(value, node === null ? 'the value' : 'the node');
    return String.fromCharCode.apply(null, this.codes);
  }

  private add(value: unknown, name: string): void {
    const { codes } = this;
    if (
      typeof value === 'number' &&
      value >= 0 &&
      value < SMALL_NUMBERS &&
      Number.isInteger(value)
    ) {
      codes.push(Mark.Zero + value);
    } else if (typeof value === 'boolean') codes.push(value ? Mark.True : Mark.False);
    else if (value === null) codes.push(Mark.Null);
    else if (typeof value === 'object') {
      codes.push(Mark.Open);
      this.addObject(value, name);
      codes.push(Mark.Close);
    } else if (typeof value === 'function') refuse(name);
    else this.addWord(value);
  }

  private addWord(word: unknown): void {
    let code = this.words.get(word);
    if (code === undefined) {
      code = Mark.Zero + SMALL_NUMBERS + this.words.size;
      this.words.set(word, code);
    }
    if (code > 0xffff) this.codes.push(Mark.Wide, code >>> 16);
    this.codes.push(code & 0xffff);
  }

  private addObject(value: object, name: string): void {
    const type = value.constructor;
    if (type === Array) for (const item of value as unknown[]) this.add(item, name);
    else if (type === Object) this.addFields(value, name);
    else if (type === Entry) this.addEntry(value as Entry);
    else if (type === Queue) {
      const queue = value as Queue<unknown>;
      for (let i = 0; i < queue.length; i++) this.add(queue.at(i), name);
    } else if (type === Set || type === Map) this.add([...(value as Set<unknown>)].sort(), name);
    else if (type === Uint8Array) this.addWord(byteString(value as Uint8Array));
    else if (this.path.includes(value)) this.codes.push(Mark.Seen);
    else this.addInstance(value, name);
  }

  private addEntry(entry: Entry): void {
    if (!this.records.has(entry)) this.records.set(entry, byteString(entry.record));
    this.addWord(this.records.get(entry));
  }

  private addInstance(value: object, name: string): void {
    const type = value.constructor;
    this.path.push(value);
    // An object without visible fields, such as a WeakMap or a Date, hides its state.
    if (this.addFields(value, name) === 0) refuse(name);
    this.path.pop();
    if (type !== Inflights) return;
    const ring = value as Inflights;
    for (let i = 0; i < ring.count; i++) {
      const at = (ring['head'] + i) % ring['sizes'].length;
      this.add([ring['lastIndexes'][at], ring['sizes'][at]], name);
    }
  }

  /** @returns the number of fields */
  private addFields(value: object, holder: string): number {
    const { node } = this;
    const type = value.constructor;
    const ignored = IGNORED.get(type);
    const sequences = SEQUENCES.get(holder);
    let count = 0;
    for (const name in value) {
      const field = (value as Record<string, unknown>)[name];
      count++;
      if (ignored?.has(name)) continue;
      if (type === Object) this.addWord(name);
      const isSequence =
        typeof field === 'number' && field > 0 && node !== null && sequences?.includes(name);
      this.add(isSequence ? Math.max(0, field - node.durableSequence) : field, name);
    }
    return count;
  }
}

function refuse(name: string): void {
  assert(false, () => `the search can't compare "${name}": see src/sim/explore/fingerprint.ts`);
}
