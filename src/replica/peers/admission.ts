import { assert } from '../../base/assert.ts';
import type { NodeId } from '../../base/log/ids.ts';
import type { Member } from '../../raft/configuration.ts';

/**
 * The data directory that another member has on record for this node's name: none, this one, or another
 * one.
 */
export type KnownDirectory = 'none' | 'same' | 'other';

type AdmissionStep =
  /** The node asks the other members whether they know its name. */
  | 'asking'
  /** The other members don't know this node's name, and the node is recording that on disk. */
  | 'admitting'
  /** The others may bind the name to this directory. The node doesn't vote yet. */
  | 'admitted'
  /** Enough other members have bound the name to this directory, and the node is recording that on
   *  disk. */
  | 'establishing'
  | 'established';

/**
 * Decides when a founding member with an empty data directory may vote. The directory may have been
 * wiped, and then lacks votes and acknowledgements that were given under this name. Such a node could
 * help to elect a leader that lacks a committed entry.
 *
 * So the node first asks the others: `othersNeeded` of them must not know its name. Then it waits until
 * as many have durably bound the name to its directory. From then on, they recognize another empty
 * directory under the same name (docs/internals/admission.md).
 */
export class Admission {
  private readonly others: readonly Member[];
  private readonly neverBound = new Set<NodeId>();
  private readonly bound = new Set<NodeId>();
  private readonly asksAll: boolean;
  private current: AdmissionStep;

  /** @param admitted whether the directory was already admitted at an earlier start */
  constructor(others: readonly Member[], admitted: boolean, asksAll = false) {
    this.asksAll = asksAll;
    this.others = others;
    this.current = admitted ? 'admitted' : 'asking';
  }

  get step(): AdmissionStep {
    return this.current;
  }

  get mayBeAdmitted(): boolean {
    const needed = this.asksAll ? this.others.length : othersNeeded(this.others.length + 1);
    return this.current === 'asking' && this.neverBound.size >= needed;
  }

  get mayBeEstablished(): boolean {
    const needed = othersNeeded(this.others.length + 1);
    return this.current === 'admitted' && this.bound.size >= needed;
  }

  admitting(): void {
    this.move('asking', 'admitting');
  }

  admitted(): void {
    this.move('admitting', 'admitted');
  }

  establishing(): void {
    this.move('admitted', 'establishing');
  }

  established(): void {
    this.move('establishing', 'established');
  }

  /** The names of the members that have not answered yet. */
  get waitingFor(): readonly string[] {
    const heard = this.current === 'asking' ? this.neverBound : this.bound;
    return this.others.filter((m) => !heard.has(m.id)).map((m) => m.name);
  }

  /**
   * Records which directory a member knows for this node's name.
   * @returns false if the answer rules out that this directory ever joins.
   */
  heard(from: NodeId, known: KnownDirectory): boolean {
    if (known === 'other') return false;
    if (known === 'none') {
      this.neverBound.add(from);
      return true;
    }
    // Members only bind a directory that was admitted. If this directory has no record of its admission,
    // it has lost data.
    if (this.current === 'asking') return false;
    this.bound.add(from);
    return true;
  }

  private move(from: AdmissionStep, to: AdmissionStep): void {
    assert(this.current === from, () => `admission: ${to} after ${this.current}`);
    this.current = to;
  }
}

/**
 * How many other members must confirm that they don't know a new node's name, and then bind it. That is a
 * majority of the cluster or all other members but one, whichever is more, but at most all other members.
 */
export function othersNeeded(members: number): number {
  return Math.min(members - 1, Math.max(Math.floor(members / 2) + 1, members - 2));
}
