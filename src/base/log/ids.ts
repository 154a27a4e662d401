import { assert } from '../assert.ts';

declare const brand: unique symbol;
type Branded<Name extends string> = number & { readonly [brand]: Name };

/** A Raft term (§5.1). 0 is the term before the first election. */
export type Term = Branded<'Term'>;
/** A position in the replicated log (§5.3). The first entry is 1; 0 is the position before it. */
export type Index = Branded<'Index'>;
/** The number of a member in the cluster's configuration, from 1. 0 means no member. */
export type NodeId = Branded<'NodeId'>;
/** The version of the store's data. It grows by one with every entry that changes a key, or the keys
 *  that a user may read. */
export type Revision = Branded<'Revision'>;
/** How often a node has started on a data directory: 1 at the first start. 0 means unknown. */
export type Incarnation = Branded<'Incarnation'>;
/** The number of a request to make something durable, unique within a process. 0 means none. */
export type WalSequence = Branded<'WalSequence'>;

const make = <T>(name: string, value: number): T => {
  assert(Number.isSafeInteger(value) && value >= 0, () => `${name} out of range: ${value}`);
  return value as T;
};

export const term = (value: number): Term => make<Term>('term', value);
export const index = (value: number): Index => make<Index>('index', value);
export const nodeId = (value: number): NodeId => make<NodeId>('node id', value);
export const revision = (value: number): Revision => make<Revision>('revision', value);
export const incarnation = (value: number): Incarnation => make<Incarnation>('incarnation', value);
export const walSequence = (value: number): WalSequence => make<WalSequence>('sequence', value);

export const TERM_ZERO = term(0);
export const INDEX_ZERO = index(0);
export const NOBODY = nodeId(0);
export const NO_INCARNATION = incarnation(0);
export const NO_SEQUENCE = walSequence(0);

/** The index `by` entries after `at`, or before it if `by` is negative. */
export const indexPlus = (at: Index, by: number): Index => (at + by) as Index;
