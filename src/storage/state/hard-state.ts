import { assert } from '../../base/assert.ts';
import {
  ByteReader,
  ByteWriter,
  byteString,
  EMPTY_BYTES,
  readU32,
  writeU32,
} from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { CLUSTER_ID_BYTES } from '../../base/log/cluster-id.ts';
import {
  INDEX_ZERO,
  type Incarnation,
  type Index,
  incarnation,
  index,
  NO_INCARNATION,
  NOBODY,
  type NodeId,
  nodeId,
  TERM_ZERO,
  term,
} from '../../base/log/ids.ts';
import type { HardState } from '../../base/log/persist.ts';
import { historyBytes, START_ID_BYTES } from '../../base/log/start-history.ts';
import { DIRECTORY_ID_BYTES, type LogPosition, SEGMENT_HEADER_BYTES } from '../log/segment.ts';

/** The identity that is stored in a data directory when it is created. */
export interface NewDirectory {
  readonly nodeId: NodeId;
  /** The node's name, as in the configuration; a byte string. */
  readonly name: string;
  /** 16 random bytes that identify the directory permanently. */
  readonly directoryId: Uint8Array;
  /** The members with which this node was first started, encoded. At most MEMBERS_IMAGE_BYTES_MAX. */
  readonly membersImage: Uint8Array;
  /** The cluster's id, only for a member that was added to a running cluster. That member's id is new, so
   *  no other directory can have voted or acknowledged entries under it. */
  readonly joinedCluster?: Uint8Array;
}

/** The data directory that belongs to a member's name, and its latest known start. */
export interface Binding {
  readonly nodeId: NodeId;
  /** The id of that directory, 16 bytes. */
  readonly directoryId: Uint8Array;
  readonly incarnation: Incarnation;
  /** The random id of the directory's latest known start, whose number is `incarnation`
   *  (base/log/start-history.ts). */
  readonly startId: Uint8Array;
}

/** The durable state of a node, apart from log and snapshots. */
export interface DurableState extends HardState, NewDirectory {
  /** The cluster's id; zeros while it is unknown. */
  readonly clusterId: Uint8Array;
  /** How often the directory has been opened: 1 at its first start. */
  readonly incarnation: Incarnation;
  /** The ids of the directory's last starts, newest first (base/log/start-history.ts). */
  readonly startHistory: Uint8Array;
  /** Whether the other members have confirmed that no other directory has used the node's name. Only then
   *  may they bind the name to this directory. */
  readonly admitted: boolean;
  /**
   * Whether enough members have bound the name to this directory that the node may vote and acknowledge
   * (docs/internals/admission.md).
   */
  readonly established: boolean;
  /** Whether this directory is an old copy, and must never be used again. It is set when another member
   *  knows a later start of this directory, or another directory for this node. */
  readonly disowned: boolean;
  readonly bindings: readonly Binding[];
  /** Snapshots of this entry and later ones have wrong data, so the next start puts them aside. 0 if no
   *  snapshot is distrusted. */
  readonly distrustedFrom: Index;
  /** A committed entry of this log that a leader lacked (raft/contradiction.ts); 0 if that has never
   *  happened. The directory may have the only copy of it, so no node may change it again. */
  readonly contradictedAt: Index;
}

/** The contents of a slot: the durable state, and which segments belong to the log. */
export interface StateImage {
  /** Grows by one with every update, so it tells which slot is newer. */
  readonly sequence: number;
  readonly firstSegment: number;
  /** The id of the log's last segment. It is updated before any batch is written to a later segment. */
  readonly lastSegment: number;
  /** The log before this position had been synced when this hard state was written. */
  readonly mark: LogPosition;
  readonly state: DurableState;
}

/** The fields that an update may change. The sequence is raised automatically. */
export type ImageChanges = Partial<Omit<StateImage, 'sequence'>>;

export const SLOT_BYTES = 4096;
export const SLOT_NAMES = ['state.0', 'state.1'] as const;
/** The name of the first slot while the directory is being created. */
export const NEW_STATE_NAME = 'state.new';
/** The name of any other new slot, until it is synced. */
export const NEXT_SLOT_NAME = 'state.next';
export const MEMBERS_IMAGE_BYTES_MAX = 2048;
export const BINDINGS_MAX = 16;
export const NAME_BYTES_MAX = 255;
const MAGIC = 'DKVSHARD';
const VERSION = 1;
const FLAG_ADMITTED = 1;
const FLAG_DISOWNED = 2;
const FLAG_SUSPECT = 4;
const FLAG_ESTABLISHED = 8;
const ALL_FLAGS = FLAG_ADMITTED + FLAG_DISOWNED + FLAG_SUSPECT + FLAG_ESTABLISHED;

export function firstImage(directory: NewDirectory): StateImage {
  const { nodeId, name, directoryId, membersImage, joinedCluster } = directory;
  const hasJoined = joinedCluster !== undefined;
  return {
    sequence: 1,
    firstSegment: 1,
    lastSegment: 1,
    mark: { segmentId: 1, offset: SEGMENT_HEADER_BYTES },
    state: {
      nodeId,
      name,
      directoryId,
      membersImage,
      clusterId: joinedCluster ?? new Uint8Array(CLUSTER_ID_BYTES),
      currentTerm: TERM_ZERO,
      votedFor: NOBODY,
      suspect: false,
      incarnation: NO_INCARNATION,
      startHistory: EMPTY_BYTES,
      admitted: hasJoined,
      established: hasJoined,
      disowned: false,
      bindings: [],
      distrustedFrom: INDEX_ZERO,
      contradictedAt: INDEX_ZERO,
    },
  };
}

/** The changes that make this empty segment the only one of the log. */
export function onlySegment(segmentId: number): ImageChanges {
  const mark = { segmentId, offset: SEGMENT_HEADER_BYTES };
  return { firstSegment: segmentId, lastSegment: segmentId, mark };
}

/** What `Storage.saveIdentity` may change. */
export type IdentityChange = Partial<
  Pick<
    DurableState,
    | 'clusterId'
    | 'admitted'
    | 'established'
    | 'disowned'
    | 'bindings'
    | 'distrustedFrom'
    | 'contradictedAt'
  >
>;

/** Applies a new hard state, unless it is null, and changes of the identity. */
export function stateAfter(
  before: DurableState,
  hardState: HardState | null,
  changes: readonly IdentityChange[],
): DurableState {
  let state = before;
  if (hardState !== null) {
    const { currentTerm, votedFor, suspect } = hardState;
    // Figure 2: terms only grow, and there is one vote in a term.
    assert(currentTerm >= state.currentTerm, () => `term ${currentTerm} goes back`);
    const sameVote = state.votedFor === NOBODY || votedFor === state.votedFor;
    assert(currentTerm > state.currentTerm || sameVote, () => `two votes in ${currentTerm}`);
    assert(state.suspect || !suspect, () => 'only recovery makes a node a suspect');
    state = { ...state, currentTerm, votedFor, suspect };
  }
  for (const change of changes) state = { ...state, ...change };
  return state;
}

/** Encodes a slot: a CRC-32 of everything after it, then the fields, then zeros. */
export function encodeSlot(image: StateImage): Uint8Array {
  const { state } = image;
  assert(state.membersImage.length <= MEMBERS_IMAGE_BYTES_MAX, () => 'members image too long');
  assert(state.bindings.length <= BINDINGS_MAX, () => 'too many bindings');
  assert(state.name.length <= NAME_BYTES_MAX, () => 'name too long');
  assert(state.directoryId.length === DIRECTORY_ID_BYTES, () => 'bad directory id');
  assert(state.clusterId.length === CLUSTER_ID_BYTES, () => 'bad cluster id');
  const { startHistory } = state;
  assert(startHistory.length === historyBytes(state.incarnation), () => 'bad start history');
  const out = new ByteWriter(SLOT_BYTES);
  out.u32(0).rawText(MAGIC).u32(VERSION);
  out.u64(image.sequence).u64(image.firstSegment).u64(image.lastSegment);
  out.u64(image.mark.segmentId).u64(image.mark.offset);
  out.raw(state.directoryId).raw(state.clusterId).u64(state.nodeId).text(state.name);
  out.u64(state.currentTerm).u64(state.votedFor).u64(state.incarnation);
  out.raw(startHistory);
  out.u32(flagsOf(state));
  out.u16(state.membersImage.length).raw(state.membersImage);
  out.u8(state.bindings.length);
  for (const binding of state.bindings) {
    assert(binding.directoryId.length === DIRECTORY_ID_BYTES, () => 'bad directory id');
    assert(binding.startId.length === START_ID_BYTES, () => 'bad start id');
    out.u64(binding.nodeId).raw(binding.directoryId);
    out.u64(binding.incarnation).raw(binding.startId);
  }
  // These fields were added later. Older builds write zeros in their place, and don't read them.
  out.u64(state.distrustedFrom).u64(state.contradictedAt);
  assert(out.length <= SLOT_BYTES, () => `slot of ${out.length} bytes`);
  // The buffer was created with zeros, so the rest of the slot needs no padding.
  const slot = out.bytes;
  writeU32(slot, 0, native.crc32(slot, 4, SLOT_BYTES, 0));
  return slot;
}

function flagsOf({ admitted, disowned, established, suspect }: DurableState): number {
  return (
    (admitted ? FLAG_ADMITTED : 0) +
    (disowned ? FLAG_DISOWNED : 0) +
    (suspect ? FLAG_SUSPECT : 0) +
    (established ? FLAG_ESTABLISHED : 0)
  );
}

export type SlotDefect = 'short' | 'checksum' | 'magic' | 'version' | 'fields';

export function decodeSlot(bytes: Uint8Array): StateImage | SlotDefect {
  if (bytes.length !== SLOT_BYTES) return 'short';
  if (native.crc32(bytes, 4, SLOT_BYTES, 0) !== readU32(bytes, 0)) return 'checksum';
  const read = new ByteReader(bytes, 4);
  const magic = read.slice(MAGIC.length);
  if (byteString(magic) !== MAGIC) return 'magic';
  if (read.u32() !== VERSION) return 'version';
  const image = readImage(read);
  return read.ok ? image : 'fields';
}

function readImage(read: ByteReader): StateImage {
  const [sequence, firstSegment, lastSegment] = [read.u64(), read.u64(), read.u64()];
  const mark = { segmentId: read.u64(), offset: read.u64() };
  const directoryId = read.slice(DIRECTORY_ID_BYTES).slice();
  const clusterId = read.slice(CLUSTER_ID_BYTES).slice();
  const [its, name] = [nodeId(read.u64()), read.text()];
  const [currentTerm, votedFor] = [term(read.u64()), nodeId(read.u64())];
  const starts = incarnation(read.u64());
  const startHistory = read.slice(historyBytes(starts)).slice();
  const flags = read.u32();
  if (flags > ALL_FLAGS) read.ok = false;
  const state = {
    nodeId: its,
    name,
    directoryId,
    clusterId,
    currentTerm,
    votedFor,
    incarnation: starts,
    startHistory,
    admitted: (flags & FLAG_ADMITTED) !== 0,
    established: (flags & FLAG_ESTABLISHED) !== 0,
    disowned: (flags & FLAG_DISOWNED) !== 0,
    suspect: (flags & FLAG_SUSPECT) !== 0,
    membersImage: read.slice(read.u16()).slice(),
    bindings: readBindings(read),
    distrustedFrom: index(read.u64()),
    contradictedAt: index(read.u64()),
  };
  // Reject values that `encodeSlot` would refuse: the next save would stop the process.
  if (name.length > NAME_BYTES_MAX) read.ok = false;
  if (state.membersImage.length > MEMBERS_IMAGE_BYTES_MAX) read.ok = false;
  if (state.bindings.length > BINDINGS_MAX) read.ok = false;
  return { sequence, firstSegment, lastSegment, mark, state };
}

function readBindings(read: ByteReader): Binding[] {
  const bindings: Binding[] = [];
  const count = read.u8();
  for (let i = 0; i < count && read.ok; i++) {
    bindings.push({
      nodeId: nodeId(read.u64()),
      directoryId: read.slice(DIRECTORY_ID_BYTES).slice(),
      incarnation: incarnation(read.u64()),
      startId: read.slice(START_ID_BYTES).slice(),
    });
  }
  return bindings;
}
