import { type ByteReader, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type {
  AppendEntriesResponse,
  Message,
  ReadIndex,
  ReadIndexResponse,
  ReadRound,
  ReadRoundResponse,
  SuspectResponse,
} from '../../raft/messages.ts';
import { FieldStream } from './field-stream.ts';
import {
  type Busy,
  type ByFrameType,
  type Challenge,
  type Deny,
  DenyCode,
  frameNames,
  type Padding,
  type Ping,
  type Pong,
  type YieldFrame,
} from './frames.ts';
import { type MemberReport, NO_REPORT, type ReceivedMessage } from './member-report.ts';
import { NONCE_BYTES } from './peer-proof.ts';

/** All frames but handshakes. Their fields have a fixed length. */
export type FixedFrame = Ping | Pong | Busy | Padding | YieldFrame | Challenge | Deny | Message;
type ReceivedFrame = Exclude<FixedFrame, Message> | ReceivedMessage;
type Kind = FixedFrame['kind'];

/** The content of Padding, which has the longest fields. */
const ZEROS = new Uint8Array(500);

/**
 * The fields of each frame, in the order of their bytes. Later versions add fields with `since` after
 * them. Entries and the chunk of a snapshot follow the fields.
 *
 * The two messages that every write needs are built as plain object literals, for speed. The others use
 * `Object.assign`, which takes as long as reading all fields. A spread with further properties would take
 * ten times as long.
 */
const fieldsOf: {
  readonly [F in FixedFrame as F['kind']]: (
    fields: FieldStream,
    frame: F,
    report: MemberReport,
  ) => Extract<ReceivedFrame, F>;
} = {
  Ping: (_, { kind }) => ({ kind }),
  Pong: (_, { kind }) => ({ kind }),
  Busy: (_, { kind }) => ({ kind }),
  Receipt: (fields, { kind, bytes }) => ({ kind, bytes: fields.u64(bytes) }),
  Measure: (fields, { kind, term, bytesPerSecond }) => ({
    kind,
    term: fields.u64(term),
    bytesPerSecond: fields.u64(bytesPerSecond),
  }),
  Padding(fields, { kind }) {
    fields.bytes(ZEROS, ZEROS.length);
    return { kind };
  },
  Measured: (fields, { kind, peer, bytesPerSecond }) => ({
    kind,
    peer: fields.u32(peer),
    bytesPerSecond: fields.u64(bytesPerSecond),
  }),
  Nominate: (fields, { kind, term }) => ({ kind, term: fields.u64(term) }),
  Challenge: (fields, { kind, nonce }) => ({ kind, nonce: fields.bytes(nonce, NONCE_BYTES) }),
  Deny: (fields, { kind, code }) => ({ kind, code: denyCode(fields, code) }),
  PreVote: (fields, message) =>
    Object.assign(addressed(fields, message), {
      lastLogIndex: fields.u64(message.lastLogIndex),
      lastLogTerm: fields.u64(message.lastLogTerm),
    }),
  PreVoteResponse: (fields, message) =>
    Object.assign(addressed(fields, message), {
      voteGranted: fields.flag(message.voteGranted),
    }),
  RequestVote: (fields, message) =>
    Object.assign(addressed(fields, message), {
      lastLogIndex: fields.u64(message.lastLogIndex),
      lastLogTerm: fields.u64(message.lastLogTerm),
      leadershipTransfer: fields.flag(message.leadershipTransfer),
    }),
  RequestVoteResponse: (fields, message, report) =>
    Object.assign(addressed(fields, message), {
      voteGranted: fields.flag(message.voteGranted),
      report: { ...NO_REPORT, clockMs: fields.since(OLDEST_LIVE_LEVEL).u64(report.clockMs) },
    }),
  AppendEntries(fields, message) {
    const read = {
      kind: message.kind,
      from: fields.u32(message.from),
      to: fields.u32(message.to),
      term: fields.u64(message.term),
      prevLogIndex: fields.u64(message.prevLogIndex),
      prevLogTerm: fields.u64(message.prevLogTerm),
      leaderCommit: fields.u64(message.leaderCommit),
      entries: message.entries,
    };
    // This field is unused, but it is part of the released format.
    fields.since(OLDEST_LIVE_LEVEL).u64(0);
    return read;
  },
  AppendEntriesResponse(fields, message, report) {
    const read = {
      kind: message.kind,
      from: fields.u32(message.from),
      to: fields.u32(message.to),
      term: fields.u64(message.term),
      incarnation: fields.u64(message.incarnation),
      matchIndex: fields.u64(message.matchIndex),
      hintIndex: fields.u64(message.hintIndex),
      hintTerm: fields.u64(message.hintTerm),
      success: fields.flag(message.success),
      isLoading: false,
      report,
    };
    const clockMs = fields.since(OLDEST_LIVE_LEVEL).u64(report.clockMs);
    const diskBytes = sizeOrInfinity(fields, report.diskBytes);
    const heldUs = fields.u32(report.heldUs);
    const syncUs = fields.u32(report.syncUs);
    read.isLoading = fields.flag(message.isLoading);
    const checkIndex = fields.u64(report.checkIndex);
    const checkHash = fields.u32(report.checkHash) | 0;
    const asksToLead = fields.flag(report.asksToLead);
    const unreachedVoters = fields.u8(report.unreachedVoters);
    const hasYielded = fields.flag(report.hasYielded);
    const dataBytesMax = sizeOrInfinity(fields, report.dataBytesMax);
    const headroomBytes = sizeOrInfinity(fields.since(16), report.headroomBytes);
    const workBytes = sizeOrInfinity(fields.since(16), report.workBytes);
    read.report = {
      clockMs,
      diskBytes,
      dataBytesMax,
      headroomBytes,
      workBytes,
      heldUs,
      syncUs,
      checkIndex,
      checkHash,
      asksToLead,
      unreachedVoters,
      hasYielded,
    };
    return read;
  },
  TimeoutNow: addressed,
  SuspectResponse: acknowledgement,
  Reinstate: (fields, message) =>
    Object.assign(addressed(fields, message), {
      incarnation: fields.u64(message.incarnation),
      wholeIndex: fields.u64(message.wholeIndex),
    }),
  InstallSnapshot: (fields, message) =>
    Object.assign(addressed(fields, message), {
      snapshot: snapshot(fields, message.snapshot),
      offset: fields.u64(message.offset),
      bytes: checkedChunk(fields, message.bytes),
      isAwaited: fields.since(OLDEST_LIVE_LEVEL).flag(message.isAwaited),
    }),
  InstallSnapshotResponse: (fields, message) =>
    Object.assign(addressed(fields, message), {
      incarnation: fields.u64(message.incarnation),
      snapshotIndex: fields.u64(message.snapshotIndex),
      snapshotId: fields.u64(message.snapshotId),
      offset: fields.u64(message.offset),
      sentOffset: fields.u64(message.sentOffset),
    }),
  ReceiveProgress: (fields, message) =>
    Object.assign(addressed(fields, message), {
      incarnation: fields.u64(message.incarnation),
      prevLogIndex: fields.u64(message.prevLogIndex),
    }),
  ReadRound: round,
  ReadRoundResponse: round,
  ReadIndex: readIndex,
  ReadIndexResponse: (fields, message, report) =>
    Object.assign(readIndex(fields, message), {
      index: fields.u64(message.index),
      timeMs: fields.since(16).u64(report.clockMs),
    }),
};

function addressed<M extends Message>(
  fields: FieldStream,
  message: M,
): Pick<M, 'kind' | 'from' | 'to' | 'term'> {
  return {
    kind: message.kind,
    from: fields.u32(message.from),
    to: fields.u32(message.to),
    term: fields.u64(message.term),
  };
}

function acknowledgement<M extends AppendEntriesResponse | SuspectResponse>(
  fields: FieldStream,
  message: M,
) {
  return Object.assign(addressed(fields, message), {
    incarnation: fields.u64(message.incarnation),
    matchIndex: fields.u64(message.matchIndex),
    hintIndex: fields.u64(message.hintIndex),
    hintTerm: fields.u64(message.hintTerm),
    success: fields.flag(message.success),
  });
}

function round<M extends ReadRound | ReadRoundResponse>(fields: FieldStream, message: M) {
  return Object.assign(addressed(fields, message), { round: fields.u64(message.round) });
}

function readIndex<M extends ReadIndex | ReadIndexResponse>(fields: FieldStream, message: M) {
  return Object.assign(addressed(fields, message), {
    incarnation: fields.u64(message.incarnation),
    round: fields.u64(message.round),
  });
}

/** A size. It is sent as its value plus 1, because 0 means unknown. */
function sizeOrInfinity(fields: FieldStream, bytes: number): number {
  const isKnown = bytes < Number.MAX_SAFE_INTEGER;
  const read = fields.u64(isKnown ? Math.floor(bytes) + 1 : 0);
  return read === 0 ? Number.POSITIVE_INFINITY : read - 1;
}

const snapshot = (fields: FieldStream, { index, term, id, bytes }: SnapshotInfo): SnapshotInfo => ({
  index: fields.u64(index),
  term: fields.u64(term),
  id: fields.u64(id),
  bytes: fields.u64(bytes),
});

/** Reads the offset of an incomplete InstallSnapshot, whose fields up to the term were read. */
export function readChunkOffset(read: ByteReader): number {
  // The four fields of `snapshot` come first.
  read.slice(4 * 8);
  return read.u64();
}

/** Writes or verifies the checksum of a snapshot chunk, which is one of the frame's fields. */
function checkedChunk(fields: FieldStream, bytes: Uint8Array): Uint8Array {
  const crc = native.crc32(bytes, 0, bytes.length, 0);
  if (fields.u32(crc) !== crc) fields.reject('a wrong checksum of its bytes');
  return bytes;
}

const denyCodes = Object.keys(DenyCode) as readonly DenyCode[];

function denyCode(fields: FieldStream, code: DenyCode): DenyCode {
  const byte = fields.u8(DenyCode[code]);
  const known = denyCodes.find((name) => DenyCode[name] === byte);
  if (known === undefined) fields.reject();
  return known ?? code;
}

type AnyFields = (fields: FieldStream, frame: object, report: MemberReport) => ReceivedFrame;

/** V8 looks up a varying name faster in a Map than in an object. */
const fieldsByKind = new Map(Object.entries(fieldsOf) as [Kind, AnyFields][]);

export function writeFields(fields: FieldStream, frame: FixedFrame, report = NO_REPORT): void {
  fieldsByKind.get(frame.kind)!(fields, frame, report);
}

/**
 * Reads the fields of a frame. The caller adds the entries of an AppendEntries.
 * @param chunk the bytes that follow the fields of InstallSnapshot
 */
export function readFields(fields: FieldStream, kind: Kind, chunk: Uint8Array): ReceivedFrame {
  const blank = { kind, snapshot: {}, entries: [], bytes: chunk };
  return fieldsByKind.get(kind)!(fields, blank, NO_REPORT);
}

/** For each type of frame, the length of the fields that the first release knows. */
export const fieldBytes: ByFrameType<number> = frameNames.map((name) => {
  if (name === undefined || !(name in fieldsOf)) return undefined;
  const fields = new FieldStream();
  fields.startReading(ZEROS, 0, ZEROS.length);
  readFields(fields, name as Kind, EMPTY_BYTES);
  return fields.at - fields.addedBytes;
});
