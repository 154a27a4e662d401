import { Arena } from '../../base/bytes/arena.ts';
import { ByteReader, EMPTY_BYTES, partOf, readU32 } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import type { Limits } from '../../base/limits.ts';
import { decodeEntry, type Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, indexPlus, type NodeId, type Term } from '../../base/log/ids.ts';
import type { AppendEntries, InstallSnapshot, PartialMessage } from '../../raft/messages.ts';
import { FieldStream } from './field-stream.ts';
import {
  type Defect,
  type DenyCode,
  FRAME_HEADER_BYTES,
  FRAME_VERSION,
  type Frame,
  FrameType,
  frameNames,
  HANDSHAKE_FRAME_BYTES_MAX,
  type Handshake,
  PROVEN_FROM,
  type Unproven,
} from './frames.ts';
import { handshakeFields } from './handshake-fields.ts';
import { type FixedFrame, fieldBytes, readChunkOffset, readFields } from './message-fields.ts';
import { type PeerProof, PROOF_BYTES } from './peer-proof.ts';

const PING: Frame = { kind: 'Ping' };
const PONG: Frame = { kind: 'Pong' };
/** The size of the blocks that frames are copied into: enough for several chunks from a busy peer. */
const ARENA_BYTES = 256 * 1024;

/**
 * Reads frames from the chunks of a stream. A frame within one chunk is decoded in place. It is
 * copied only if it contains entries or a chunk of a snapshot, which are slices of that copy. For
 * an incomplete frame, the reader allocates at most twice the size of what has arrived.
 */
export class FrameReader {
  private readonly limits: Limits;
  private readonly arena = new Arena(ARENA_BYTES);
  private readonly fields = new FieldStream();
  /** Checks the proof at the end of each handshake; null if peers don't share a secret. */
  private readonly proof: PeerProof | null;
  private chunk: Uint8Array = EMPTY_BYTES;
  private at = 0;
  /** The beginning of an incomplete frame, in a buffer that grows. */
  private partial: Uint8Array = EMPTY_BYTES;
  private partialBytes = 0;
  private handshaking = true;
  private failed = false;

  constructor(limits: Limits, proof: PeerProof | null = null) {
    this.limits = limits;
    this.proof = proof;
  }

  /** Lets the reader accept Raft messages. Until this is called, it accepts only handshakes, pings and
   *  pongs. */
  allowMessages(): void {
    this.handshaking = false;
  }

  /** Takes the next chunk. The caller may reuse it once `next` has returned null. */
  feed(chunk: Uint8Array): void {
    this.chunk = chunk;
    this.at = 0;
  }

  /** The next frame; null if more bytes are needed. Always null after a defect or a failed
   *  proof. */
  next(): Frame | null {
    if (this.failed) return null;
    const frame = this.partialBytes === 0 ? this.nextWithin() : this.nextSpanning();
    if (frame?.kind === 'Defect' || frame?.kind === 'Unproven') this.failed = true;
    return frame;
  }

  /** Once `next` has returned null: the message whose entries or chunk of a snapshot are incomplete. Null
   *  if there is none, or its fields haven't passed their checksum yet. */
  get partialMessage(): PartialMessage | null {
    const { partial, partialBytes } = this;
    if (this.failed || partialBytes < FRAME_HEADER_BYTES) return null;
    const type = partial[8]!;
    if (type !== FrameType.AppendEntries && type !== FrameType.InstallSnapshot) return null;
    const bodyBytes = partialBytes - (FRAME_HEADER_BYTES + fieldBytes[type]! + partial[10]!);
    if (bodyBytes < 0) return null;
    const hasEntries = type === FrameType.AppendEntries;
    const read = new ByteReader(partial, FRAME_HEADER_BYTES, partialBytes);
    const message = {
      from: read.u32() as NodeId,
      to: read.u32() as NodeId,
      term: read.u64() as Term,
      prevLogIndex: hasEntries ? (read.u64() as Index) : INDEX_ZERO,
      snapshotOffset: hasEntries ? null : readChunkOffset(read) + bodyBytes,
    };
    return read.ok ? message : null;
  }

  private nextWithin(): Frame | null {
    const { chunk, at } = this;
    const available = chunk.length - at;
    if (available === 0) return null;
    const needed = this.bytesNeeded(chunk, at, chunk.length);
    if (typeof needed !== 'number') return needed;
    if (needed > available) {
      this.gather(needed);
      return null;
    }
    this.at = at + needed;
    // A frame is copied only if entries or a chunk of a snapshot follow its fields.
    const known = fieldBytes[chunk[at + 8]!];
    const stays = known !== undefined && needed > FRAME_HEADER_BYTES + known + chunk[at + 10]!;
    if (!stays) return this.decode(chunk, at, at + needed);
    const copy = this.arena.take(needed);
    copy.set(partOf(chunk, at, at + needed));
    return this.decode(copy, 0, needed);
  }

  private nextSpanning(): Frame | null {
    for (;;) {
      const needed = this.bytesNeeded(this.partial, 0, this.partialBytes);
      if (typeof needed !== 'number') return needed;
      if (needed <= this.partialBytes) {
        const bytes = this.partial;
        this.partial = EMPTY_BYTES;
        this.partialBytes = 0;
        return this.decode(bytes, 0, needed);
      }
      if (!this.gather(needed)) return null;
    }
  }

  /**
   * Moves bytes of the chunk into `partial`.
   * @returns whether it contains `needed` bytes now.
   */
  private gather(needed: number): boolean {
    const { chunk, at } = this;
    const more = Math.min(needed - this.partialBytes, chunk.length - at);
    const total = this.partialBytes + more;
    if (total > this.partial.length) {
      const grown = new Uint8Array(Math.max(total, Math.min(needed, 2 * total)));
      grown.set(this.partial.subarray(0, this.partialBytes));
      this.partial = grown;
    }
    this.partial.set(chunk.subarray(at, at + more), this.partialBytes);
    this.partialBytes = total;
    this.at = at + more;
    return total === needed;
  }

  /** How many bytes of the frame at `at` are needed for the next step: its header, then its fields,
   *  and then, if their checksum is right, all of it. */
  private bytesNeeded(bytes: Uint8Array, at: number, end: number): number | Defect {
    const available = end - at;
    if (available < FRAME_HEADER_BYTES) return FRAME_HEADER_BYTES;
    const length = readU32(bytes, at + 4);
    const type = bytes[at + 8]!;
    const version = bytes[at + 9]!;
    if (frameNames[type] === undefined) return defect(`frame of unknown type ${type}`);
    if (version !== FRAME_VERSION) {
      return defect(`${frameNames[type]} frame of unknown version ${version}`);
    }
    // The size of the proof of a handshake, or of the added fields of a message.
    const more = bytes[at + 10]!;
    const known = fieldBytes[type];
    const isClean =
      more === 0 || (known === undefined ? more === PROOF_BYTES : type >= FrameType.PreVote);
    if (!isClean || bytes[at + 11] !== 0) return defect(`${frameNames[type]} frame, not clean`);
    if (this.handshaking && type >= FrameType.PreVote)
      return defect(`${frameNames[type]} before a handshake`);
    const fieldsEnd = known === undefined ? length : FRAME_HEADER_BYTES + known + more;
    const lengthMin = Math.max(fieldsEnd, FRAME_HEADER_BYTES + more);
    if (length < lengthMin || length > this.lengthMax(type, fieldsEnd)) {
      return defect(`${frameNames[type]} frame of ${length} bytes`);
    }
    if (available < fieldsEnd) return fieldsEnd;
    if (native.crc32(bytes, at + 4, at + fieldsEnd, 0) !== readU32(bytes, at)) {
      return defect(`${frameNames[type]} frame with a wrong checksum`);
    }
    return length;
  }

  private lengthMax(type: number, fieldsEnd: number): number {
    if (type === FrameType.AppendEntries) return this.limits.peerFrameBytesMax;
    if (type === FrameType.InstallSnapshot) return fieldsEnd + this.limits.snapshotChunkBytesMax;
    return fieldBytes[type] !== undefined ? fieldsEnd : HANDSHAKE_FRAME_BYTES_MAX;
  }

  /** Decodes a complete frame whose checksum is right. */
  private decode(bytes: Uint8Array, at: number, end: number): Frame {
    const type = bytes[at + 8]!;
    if (type === FrameType.Ping) return PING;
    if (type === FrameType.Pong) return PONG;
    const { fields } = this;
    const kind = frameNames[type]!;
    const known = fieldBytes[type];
    const fieldsEnd = known === undefined ? end - bytes[at + 10]! : at + FRAME_HEADER_BYTES + known;
    let frame: Frame;
    if (known === undefined) {
      const frameBytes = bytes.subarray(at + PROVEN_FROM, fieldsEnd);
      const unproven = this.unproven(frameBytes, bytes.subarray(fieldsEnd, end));
      if (unproven !== null) return unproven;
      fields.startReading(partOf(bytes, at, fieldsEnd), FRAME_HEADER_BYTES, fieldsEnd - at);
      frame = handshakeFields(fields, { kind, introduction: {} } as Handshake);
    } else {
      const tailAt = fieldsEnd + bytes[at + 10]!;
      fields.startReading(partOf(bytes, at, tailAt), FRAME_HEADER_BYTES, fieldsEnd - at);
      const piece = kind === 'InstallSnapshot' ? bytes.subarray(tailAt, end) : EMPTY_BYTES;
      frame = readFields(fields, kind as FixedFrame['kind'], piece);
      if (frame.kind === 'AppendEntries') frame = this.withEntries(frame, bytes, tailAt, end);
      else if (frame.kind === 'InstallSnapshot') frame = checkedPiece(frame);
    }
    return fields.defect === null ? frame : defect(`${kind} frame with ${fields.defect}`);
  }

  /** Why the proof of a handshake is wrong; null if it is right. */
  private unproven(frame: Uint8Array, proof: Uint8Array): Unproven | null {
    const because = (code: DenyCode): Unproven => ({ kind: 'Unproven', code });
    if (this.proof === null) return proof.length === 0 ? null : because('SECRET_UNEXPECTED');
    if (proof.length === 0) return because('SECRET_MISSING');
    return this.proof.holds(frame, proof) ? null : because('SECRET_WRONG');
  }

  /** Checks that the entries follow `prevLogIndex` without a gap, and that their terms never
   *  decrease and are not above the leader's. The core relies on it. */
  private withEntries(
    message: AppendEntries,
    bytes: Uint8Array,
    from: number,
    end: number,
  ): AppendEntries | Defect {
    const { term: leaderTerm, prevLogIndex, prevLogTerm } = message;
    if (prevLogTerm > leaderTerm) return defect('AppendEntries after an entry of a later term');
    const entries = message.entries as Entry[];
    let nextIndex: Index = indexPlus(prevLogIndex, 1);
    let lastTerm = prevLogTerm;
    let at = from;
    while (at < end) {
      const entry = decodeEntry(bytes, at, end, this.limits.entryBytesMax);
      if (typeof entry === 'string') return defect(`AppendEntries with a bad entry: ${entry}`);
      if (entry.index !== nextIndex) {
        return defect(`AppendEntries with entry ${entry.index} in the place of ${nextIndex}`);
      }
      if (entry.term < lastTerm || entry.term > leaderTerm) {
        return defect(
          `AppendEntries of term ${leaderTerm} with term ${entry.term} after ${lastTerm}`,
        );
      }
      entries.push(entry);
      nextIndex = indexPlus(nextIndex, 1);
      lastTerm = entry.term;
      at += entry.record.length;
    }
    return message;
  }
}

/** Checks that the terms are possible, and that the piece is within the file. The core relies on
 *  it. The bytes are a slice of the reader's copy, so the receiver may keep them. */
function checkedPiece(message: InstallSnapshot): InstallSnapshot | Defect {
  const { snapshot, offset, term, bytes } = message;
  if (snapshot.index === 0 || snapshot.term === 0 || snapshot.term > term) {
    return defect(`InstallSnapshot of ${snapshot.index}, term ${snapshot.term} of ${term}`);
  }
  if (offset + bytes.length > snapshot.bytes) {
    return defect(`InstallSnapshot beyond the end: ${offset} + ${bytes.length}`);
  }
  return message;
}

const defect = (reason: string): Defect => ({ kind: 'Defect', reason });
