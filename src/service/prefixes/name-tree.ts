import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { ANY, familyOf, NameReader } from './name-parts.ts';

/** Beyond this size, learning drops the lighter half of the tree. Counting may add as many again. */
export const BRANCHES_MAX = 4096;
const DEPTH_MAX = 16;
/** The most parts of one family below a branch: words such as `cart:`, and numbered ones such as `app7:`. */
const WORDS_MAX = 256;
const NUMBERED_MAX = 8;
/** More words than this are ids if the same parts follow them. */
const ALIKE_MAX = 32;
/** A word among ids keeps its own branch if it has this share of the keys and bytes. */
const OUTSTANDING_SHARE = 1 / 32;

/** A copy, because a slice would keep the whole name in memory. */
const copyOf = (text: string): string => byteString(bytesOf(text));

const isNumbered = (family: string): boolean => !family.startsWith(ANY);

interface Family {
  members: Branch[];
  /** Whether it has had too many members, so that the family's own branch takes all new ones. */
  isCrowded: boolean;
}

/** The keys whose names begin with the parts on the way from a database to this branch. */
export class Branch {
  readonly part: string;
  children: Map<string, Branch> | null = null;
  families: Map<string, Family> | null = null;
  /** What learning has seen here and below. They only decide which branches stay. */
  keys = 0;
  bytes = 0;

  constructor(part: string) {
    this.part = part;
  }

  familyNamed(name: string): Family {
    this.families ??= new Map();
    let family = this.families.get(name);
    if (family === undefined) {
      family = { members: [], isCrowded: false };
      this.families.set(name, family);
    }
    return family;
  }

  shareOf(whole: Pick<Branch, 'bytes' | 'keys'>): number {
    return (this.keys / whole.keys + this.bytes / whole.bytes) / 2;
  }

  /** This branch and all below it, each after its parent. */
  get all(): readonly Branch[] {
    const all: Branch[] = [this];
    for (const { children } of all) for (const child of children?.values() ?? []) all.push(child);
    return all;
  }
}

/**
 * Finds the patterns in any number of names, in bounded memory. It has two phases:
 *
 * 1. It *learns* from the keys. Where many different words follow a branch, they are ids: their branches
 *    are merged into the family's, so `user:ann:cart` and `user:bob:cart` become `user:*:cart`.
 * 2. After `settle`, branches are added for new names, but never merged or removed. So `branchOf` always
 *    gives the same branch for a key, and counts from different times can be compared.
 */
export class NameTree {
  readonly databases: Map<number, Branch> = new Map();
  private readonly reader = new NameReader();
  private readonly total = { keys: 0, bytes: 0 };
  private isLearning = true;
  private branches = 0;

  get size(): number {
    return this.branches;
  }

  /** @param keys how many keys this one stands for */
  learn(database: number, name: string, bytes: number, keys = 1): void {
    this.total.keys += keys;
    this.total.bytes += keys * bytes;
    this.descend(database, name, keys, keys * bytes);
    if (this.branches > BRANCHES_MAX) this.dropLighterHalf();
  }

  /** Ends the learning. It yields between steps that may be long. */
  *settle(): Generator<void, void> {
    const open = [...this.databases.values()];
    for (const branch of open) {
      for (const [name, family] of branch.families ?? []) {
        if (!family.isCrowded && !areAlike(family.members)) continue;
        this.merge(branch, name, (member) => member.shareOf(branch) < OUTSTANDING_SHARE);
        yield;
      }
      for (const child of branch.children?.values() ?? []) open.push(child);
    }
    this.isLearning = false;
  }

  branchOf(database: number, name: string): Branch {
    return this.descend(database, name, 0, 0);
  }

  private descend(database: number, name: string, keys: number, bytes: number): Branch {
    const { databases, reader } = this;
    if (!databases.has(database)) databases.set(database, new Branch(''));
    let branch = databases.get(database)!;
    reader.begin(name);
    for (let depth = 0; ; depth++) {
      branch.keys += keys;
      branch.bytes += bytes;
      const child = depth < DEPTH_MAX ? this.childOf(branch, reader.next()) : null;
      if (child === null) return branch;
      branch = child;
    }
  }

  /** Finds or adds the branch for a part or its family. @returns null if the name ends at the parent */
  private childOf(parent: Branch, part: string): Branch | null {
    if (part === ANY) return null;
    const known = parent.children?.get(part);
    if (known !== undefined) return known;
    const name = familyOf(part);
    if (name !== null && !this.admits(parent, name)) return this.childOf(parent, name);
    if (!this.hasRoom) return null;
    const child = new Branch(copyOf(part));
    parent.children ??= new Map();
    parent.children.set(child.part, child);
    if (name !== null) parent.familyNamed(familyOf(child.part)!).members.push(child);
    this.branches++;
    return child;
  }

  private get hasRoom(): boolean {
    return this.isLearning || this.branches < 2 * BRANCHES_MAX;
  }

  /** Whether a family takes another member. While learning, the lighter ones make room for it. */
  private admits(parent: Branch, name: string): boolean {
    const family = parent.families?.get(name);
    if (family === undefined || !this.hasRoom) return this.hasRoom;
    const hasPlace = family.members.length < (isNumbered(name) ? NUMBERED_MAX : WORDS_MAX);
    if (!this.isLearning) return hasPlace && !family.isCrowded;
    if (isNumbered(name)) {
      if (!hasPlace) this.merge(parent, name, () => true);
      return !family.isCrowded;
    }
    if (!hasPlace) {
      const limit = medianShare(family.members, parent);
      this.merge(parent, name, (member) => member.shareOf(parent) <= limit);
    }
    return true;
  }

  /** Moves members of a family into the family's own branch. */
  private merge(parent: Branch, name: string, isMoved: (member: Branch) => boolean): void {
    const family = parent.familyNamed(name);
    const moved = family.members.filter(isMoved);
    family.members = family.members.filter((member) => !isMoved(member));
    family.isCrowded = true;
    for (const member of moved) parent.children!.delete(member.part);
    for (const member of moved) this.absorb(this.childOf(parent, name), member);
  }

  /** Adds a branch that has left the tree to another one. @param target null to drop it */
  private absorb(target: Branch | null, source: Branch): void {
    this.branches--;
    if (target !== null) {
      target.keys += source.keys;
      target.bytes += source.bytes;
      for (const [name, { isCrowded }] of source.families ?? [])
        if (isCrowded && !isNumbered(name)) target.familyNamed(name).isCrowded = true;
    }
    for (const child of source.children?.values() ?? [])
      this.absorb(target && this.childOf(target, child.part), child);
  }

  private dropLighterHalf(): void {
    const roots = [...this.databases.values()];
    const limit = medianShare(
      roots.flatMap(({ all }) => all.slice(1)),
      this.total,
    );
    const stays = (branch: Branch) => branch.shareOf(this.total) > limit;
    const kept = [...roots];
    for (const { children, families } of kept) {
      for (const [part, child] of children ?? []) {
        if (stays(child)) kept.push(child);
        else children!.delete(part);
      }
      for (const [name, family] of families ?? []) {
        family.members = family.members.filter(stays);
        if (family.members.length === 0 && !children?.has(name) && name !== ANY)
          families!.delete(name);
      }
    }
    this.branches = kept.length - roots.length;
  }
}

const medianShare = (branches: readonly Branch[], whole: Pick<Branch, 'bytes' | 'keys'>): number =>
  Float64Array.from(branches, (branch) => branch.shareOf(whole)).sort()[branches.length >> 1]!;

/** Whether these are many branches with the same few parts below them, as for users or tenants. */
function areAlike(branches: readonly Branch[]): boolean {
  if (branches.length <= ALIKE_MAX) return false;
  const parts = branches.flatMap(({ children }) => [...(children?.keys() ?? [])]);
  return parts.length >= branches.length / 2 && new Set(parts).size <= parts.length / 4;
}
