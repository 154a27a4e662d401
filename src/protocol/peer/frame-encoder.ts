import { assert } from '../../base/assert.ts';
import { Arena } from '../../base/bytes/arena.ts';
import { EMPTY_BYTES, writeU32 } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import type { Entry } from '../../base/log/entry.ts';
import { type FeatureLevel, OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import { historyBytes } from '../../base/log/start-history.ts';
import type { Message } from '../../raft/messages.ts';
import { FieldStream } from './field-stream.ts';
import {
  type DenyCode,
  FRAME_VERSION,
  FrameType,
  HANDSHAKE_FRAME_BYTES_MAX,
  type Handshake,
  PROVEN_FROM,
} from './frames.ts';
import { handshakeFields } from './handshake-fields.ts';
import { NO_REPORT } from './member-report.ts';
import { type FixedFrame, writeFields } from './message-fields.ts';
import { type PeerProof, PROOF_BYTES } from './peer-proof.ts';

/**
 * Encodes a frame of the handshake.
 * @param proof appended to the frame if peers share a secret.
 */
export function encodeHandshake(frame: Handshake, proof: PeerProof | null = null): Uint8Array {
  const { startHistory, incarnation } = frame.introduction;
  const isWhole = startHistory.length === historyBytes(incarnation);
  assert(isWhole, () => `${startHistory.length} bytes of history`);
  const fields = new FieldStream();
  writeHeader(fields, frame.kind, proof === null ? 0 : PROOF_BYTES);
  handshakeFields(fields, frame);
  if (proof !== null) fields.bytes(proof.seal(fields.written.subarray(PROVEN_FROM)), PROOF_BYTES);
  assert(fields.at <= HANDSHAKE_FRAME_BYTES_MAX, () => `a handshake of ${fields.at} bytes`);
  return sealFrame(fields.written.slice(), fields.at);
}

export const encodeChallenge = (nonce: Uint8Array): Uint8Array =>
  encodeSmall({ kind: 'Challenge', nonce });

export const encodeDeny = (code: DenyCode): Uint8Array => encodeSmall({ kind: 'Deny', code });

export const PING: Uint8Array = encodeSmall({ kind: 'Ping' });
export const PONG: Uint8Array = encodeSmall({ kind: 'Pong' });
export const BUSY: Uint8Array = encodeSmall({ kind: 'Busy' });
export const PADDING: Uint8Array = encodeSmall({ kind: 'Padding' });

export function encodeSmall(frame: Exclude<FixedFrame, Message>): Uint8Array {
  const fields = new FieldStream();
  writeHeader(fields, frame.kind, 0);
  writeFields(fields, frame);
  return sealFrame(fields.written.slice(), fields.at);
}

/** The size of the blocks from which frames are allocated. A separate allocation for each frame would
 *  take longer than encoding it. */
const ARENA_BYTES = 256 * 1024;

/** Encodes messages. A leader sends the same array of entries to all followers, so their bytes are
 *  collected only once. */
export class FrameEncoder {
  private lastEntries: readonly Entry[] | null = null;
  private lastRecords: Uint8Array = EMPTY_BYTES;
  private readonly arena = new Arena(ARENA_BYTES);
  /** The fields of the current message. */
  private readonly fields = new FieldStream();

  /**
   * Encodes a message as a frame.
   * @param receiverLevel the feature level that the receiver has announced on this connection.
   * @param report is sent only with the messages that carry one.
   */
  encode(
    message: Message,
    receiverLevel: FeatureLevel = OLDEST_LIVE_LEVEL,
    report = NO_REPORT,
  ): Uint8Array {
    const { fields } = this;
    fields.startWriting(receiverLevel);
    writeHeader(fields, message.kind, 0);
    writeFields(fields, message, report);
    const { written } = fields;
    const fieldsEnd = written.length;
    const bytes = this.arena.take(fieldsEnd + this.tailBytes(message));
    bytes.set(written);
    bytes[10] = fields.addedBytes;
    if (message.kind === 'AppendEntries') this.setEntries(bytes, fieldsEnd, message.entries);
    if (message.kind === 'InstallSnapshot') bytes.set(message.bytes, fieldsEnd);
    return sealFrame(bytes, fieldsEnd);
  }

  /** How many bytes of entries or of a snapshot follow the message's fields. */
  private tailBytes(message: Message): number {
    if (message.kind === 'InstallSnapshot') return message.bytes.length;
    if (message.kind !== 'AppendEntries') return 0;
    if (message.entries === this.lastEntries) return this.lastRecords.length;
    let bytes = 0;
    for (const { record } of message.entries) bytes += record.length;
    return bytes;
  }

  private setEntries(bytes: Uint8Array, from: number, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    if (entries === this.lastEntries) {
      bytes.set(this.lastRecords, from);
      return;
    }
    let at = from;
    for (const { record } of entries) {
      bytes.set(record, at);
      at += record.length;
    }
    // A single record is copied as quickly from its entry.
    if (entries.length === 1) return;
    this.lastEntries = entries;
    this.lastRecords = bytes.subarray(from);
  }
}

function writeHeader(fields: FieldStream, kind: keyof typeof FrameType, proofBytes: number): void {
  // `sealFrame` fills in the checksum and the length.
  fields.u64(0);
  fields.u8(FrameType[kind]);
  fields.u8(FRAME_VERSION);
  fields.u16(proofBytes);
}

/** Writes the length of a frame, and the checksum up to the end of its fields. */
function sealFrame(bytes: Uint8Array, fieldsEnd: number): Uint8Array {
  writeU32(bytes, 4, bytes.length);
  writeU32(bytes, 0, native.crc32(bytes, 4, fieldsEnd, 0));
  return bytes;
}
