import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { concatBytes, hex, writeU32, writeU64 } from '../../src/base/bytes/bytes.ts';
import { native } from '../../src/base/bytes/native.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { type Entry, EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { OLDEST_LIVE_LEVEL } from '../../src/base/log/feature-level.ts';
import { type Index, incarnation, index, nodeId, type Term, term } from '../../src/base/log/ids.ts';
import { FieldStream } from '../../src/protocol/peer/field-stream.ts';
import {
  encodeChallenge,
  encodeDeny,
  encodeHandshake,
  encodeSmall,
  FrameEncoder,
  PING,
  PONG,
} from '../../src/protocol/peer/frame-encoder.ts';
import { FrameReader } from '../../src/protocol/peer/frame-reader.ts';
import {
  type Frame,
  HANDSHAKE_FRAME_BYTES_MAX,
  type Handshake,
  type Introduction,
} from '../../src/protocol/peer/frames.ts';
import {
  carriesReport,
  type MemberReport,
  NO_REPORT,
  type ReceivedMessage,
} from '../../src/protocol/peer/member-report.ts';
import type { AppendEntries, InstallSnapshot, Message } from '../../src/raft/messages.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';

function entry(at: number, its: number, payload: Uint8Array = new Uint8Array(5)): Entry {
  return sealEntry(unsealedRecord(payload), EntryType.Command, term(its), index(at));
}

function appendEntries(prev: number, entries: readonly Entry[], its = 9): AppendEntries {
  return {
    kind: 'AppendEntries',
    from: nodeId(1),
    to: nodeId(2),
    term: term(its),
    prevLogIndex: index(prev),
    prevLogTerm: term(1),
    leaderCommit: index(7),
    entries,
  };
}

/** A chunk of a snapshot of 1000 bytes. */
function installSnapshot(offset: number, bytes: Uint8Array): InstallSnapshot {
  const snapshot = { index: index(40), term: term(8), id: 2 ** 53 - 1, bytes: 1000 };
  return {
    kind: 'InstallSnapshot',
    from: nodeId(1),
    to: nodeId(2),
    term: term(9),
    snapshot,
    offset,
    isAwaited: false,
    bytes,
  };
}

const introduction: Introduction = {
  protocolVersion: 1,
  fromNode: nodeId(1),
  toNode: nodeId(2),
  incarnation: incarnation(17),
  membersCrc: 0xdeadbeef,
  admitted: true,
  clusterId: new Uint8Array(16).fill(3),
  directoryId: new Uint8Array(16).fill(4),
  startHistory: Uint8Array.from({ length: 17 * 8 }, (_, i) => i),
  fromName: 'n1',
  toName: 'n2',
  featureLevel: 3,
  place: { host: 'n1.example', port: 7001, peerPort: 17_001 },
  claimsReceiver: true,
};

const handshakes: readonly Handshake[] = [
  { kind: 'Hello', introduction },
  { kind: 'Welcome', introduction: { ...introduction, admitted: false }, knowsDialer: true },
  { kind: 'Refuse', introduction, code: 'WRONG_CLUSTER', text: 'two clusters: check --data' },
];

const head = { from: nodeId(1), to: nodeId(2), term: term(9) } as const;
const last = { lastLogIndex: index(2 ** 53 - 1), lastLogTerm: term(8) } as const;
const messages: readonly ReceivedMessage[] = [
  { kind: 'PreVote', ...head, ...last },
  { kind: 'PreVoteResponse', ...head, voteGranted: true },
  { kind: 'RequestVote', ...head, ...last, leadershipTransfer: true },
  { kind: 'RequestVoteResponse', ...head, voteGranted: false, report: NO_REPORT },
  appendEntries(4, []),
  appendEntries(4, [entry(5, 1), entry(6, 3, new Uint8Array(300).fill(7)), entry(7, 9)]),
  {
    kind: 'AppendEntriesResponse',
    ...head,
    incarnation: incarnation(5),
    success: false,
    matchIndex: index(3),
    hintIndex: index(2),
    hintTerm: term(1),
    isLoading: false,
    report: NO_REPORT,
  },
  { kind: 'TimeoutNow', ...head },
  {
    kind: 'SuspectResponse',
    ...head,
    incarnation: incarnation(2 ** 53 - 1),
    success: true,
    matchIndex: index(3),
    hintIndex: index(0),
    hintTerm: term(0),
  },
  { kind: 'Reinstate', ...head, incarnation: incarnation(6), wholeIndex: index(2 ** 53 - 1) },
  installSnapshot(0, new Uint8Array(0)),
  installSnapshot(
    700,
    Uint8Array.from({ length: 300 }, (_, i) => i),
  ),
  {
    kind: 'InstallSnapshotResponse',
    ...head,
    incarnation: incarnation(5),
    snapshotIndex: index(40),
    snapshotId: 2 ** 53 - 1,
    offset: 700,
    sentOffset: 1000,
  },
  { kind: 'ReadRound', ...head, round: 2 ** 53 - 1 },
  { kind: 'ReadRoundResponse', ...head, round: 7 },
  { kind: 'ReceiveProgress', ...head, incarnation: incarnation(3), prevLogIndex: index(9) },
  { kind: 'ReadIndex', ...head, incarnation: incarnation(4), round: 8 },
  {
    kind: 'ReadIndexResponse',
    ...head,
    incarnation: incarnation(4),
    round: 8,
    index: index(12),
    timeMs: 0,
  },
];

const encoder = new FrameEncoder();
const nonces = [Uint8Array.from({ length: 32 }, (_, i) => 255 - i)];
const images: readonly { frame: Frame; bytes: Uint8Array }[] = [
  ...handshakes.map((frame) => ({ frame, bytes: encodeHandshake(frame) })),
  ...messages.map((frame) => ({ frame, bytes: encoder.encode(frame) })),
  ...nonces.map((nonce) => ({
    frame: { kind: 'Challenge', nonce } as const,
    bytes: encodeChallenge(nonce),
  })),
  { frame: { kind: 'Deny', code: 'SECRET_WRONG' }, bytes: encodeDeny('SECRET_WRONG') },
  { frame: { kind: 'Ping' }, bytes: PING },
  { frame: { kind: 'Pong' }, bytes: PONG },
  ...(
    [
      { kind: 'Receipt', bytes: 2 ** 40 },
      { kind: 'Measure', term: term(9), bytesPerSecond: 2 ** 33 },
      { kind: 'Measured', peer: nodeId(3), bytesPerSecond: 5 },
      { kind: 'Nominate', term: term(9) },
    ] as const
  ).map((frame) => ({ frame, bytes: encodeSmall(frame) })),
];
const stream = concatBytes(images.map(({ bytes }) => bytes));

function openReader(limits = defaultLimits): FrameReader {
  const reader = new FrameReader(limits);
  reader.allowMessages();
  return reader;
}

/**
 * Everything that a reader returns for the chunks. Each chunk is overwritten after it has been
 * read, like a socket's buffer.
 */
function readAll(chunks: readonly Uint8Array[], reader = openReader()): Frame[] {
  const frames: Frame[] = [];
  for (const chunk of chunks) {
    const lent = chunk.slice();
    reader.feed(lent);
    for (let frame = reader.next(); frame !== null; frame = reader.next()) frames.push(frame);
    lent.fill(0xdb);
  }
  return frames;
}

const split = (bytes: Uint8Array, size: number): Uint8Array[] =>
  Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
    bytes.slice(i * size, (i + 1) * size),
  );

const only = (frames: Frame[]): Frame => {
  assert.equal(frames.length, 1);
  return frames[0]!;
};

const defectOf = (bytes: Uint8Array): string => {
  const frame = only(readAll([bytes]));
  assert.equal(frame.kind, 'Defect');
  return (frame as { reason: string }).reason;
};

function reseal(bytes: Uint8Array, fieldsEnd: number): void {
  writeU32(bytes, 0, native.crc32(bytes, 4, fieldsEnd, 0));
}

/** The end of the fields, before any entries or chunk. */
function fieldsEnd({ kind }: Message, bytes: Uint8Array): number {
  if (kind === 'AppendEntries') return 52 + bytes[10]!;
  return kind === 'InstallSnapshot' ? 72 + bytes[10]! : bytes.length;
}

/** The same frame with changed fields and a valid checksum. */
function forged(message: Message, change: (bytes: Uint8Array) => void): Uint8Array {
  const bytes = new FrameEncoder().encode(message);
  change(bytes);
  reseal(bytes, fieldsEnd(message, bytes));
  return bytes;
}

describe('frames: every kind', () => {
  it('is decoded as it was encoded', () => {
    for (const { frame, bytes } of images) assert.deepEqual(only(readAll([bytes])), frame);
    assert.deepEqual(
      readAll([stream]),
      images.map(({ frame }) => frame),
    );
  });

  it('is decoded from pieces of every size', { skip: slow }, () => {
    const frames = images.map(({ frame }) => frame);
    for (let size = 1; size < 200; size++) assert.deepEqual(readAll(split(stream, size)), frames);
  });

  it('is decoded from random pieces', async () => {
    const frames = images.map(({ frame }) => frame);
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: stream.length }), { maxLength: 30 }),
        (cuts) => {
          const at = [0, ...cuts.sort((a, b) => a - b), stream.length];
          const chunks = at.slice(1).map((to, i) => stream.slice(at[i], to));
          assert.deepEqual(readAll(chunks), frames);
        },
      ),
    );
  });

  it('is encoded to the same bytes each time', () => {
    for (const { frame, bytes } of images) {
      if (frame.kind === 'Hello' || frame.kind === 'Welcome' || frame.kind === 'Refuse') {
        assert.deepEqual(encodeHandshake(frame), bytes);
      } else if (frame.kind === 'Challenge') {
        assert.deepEqual(encodeChallenge(frame.nonce), bytes);
      } else if (frame.kind === 'Deny') {
        assert.deepEqual(encodeDeny(frame.code), bytes);
      } else if (messages.includes(frame as ReceivedMessage)) {
        assert.deepEqual(new FrameEncoder().encode(frame as Message), bytes);
      }
    }
  });

  it('is a defect after any bit was flipped', { skip: slow }, () => {
    for (const { bytes } of images) {
      for (let at = 0; at < bytes.length; at++) {
        for (let bit = 0; bit < 8; bit++) {
          const flipped = bytes.slice();
          flipped[at]! ^= 1 << bit;
          // The only result is a defect, but a larger length may first wait for more bytes.
          const frames = readAll([flipped, new Uint8Array(2 * bytes.length + 4096)]);
          const { kind } = only(frames);
          assert.equal(kind, 'Defect', `byte ${at} bit ${bit} of a frame of ${bytes.length}`);
        }
      }
    }
  });

  it('waits for more bytes if it was cut short', () => {
    for (const { bytes } of images) {
      for (let length = 0; length < bytes.length; length++) {
        assert.deepEqual(readAll([bytes.subarray(0, length)]), []);
      }
    }
  });
});

describe('frames: messages to released builds', () => {
  const encoded = (kind: Message['kind']) => {
    const message = messages.find((message) => message.kind === kind)!;
    return hex(encoder.encode(message, OLDEST_LIVE_LEVEL, sent));
  };
  const sent = { ...NO_REPORT, clockMs: 1_790_000_000_123, heldUs: 300, syncUs: 200 };
  const head = '0100000002000000' + '0900000000000000';

  /** Written by 0.16. */
  it('have the same bytes as theirs', () => {
    assert.equal(
      encoded('PreVote'),
      `04bac1c42c00000010010000${head}ffffffffffff1f000800000000000000`,
    );
    assert.equal(
      encoded('RequestVoteResponse'),
      `4eae33de2500000013010800${head}007b6c50c4a0010000`,
    );
    assert.equal(
      encoded('AppendEntriesResponse'),
      `223d2aef6d00000015013000${head}` +
        '0500000000000000030000000000000002000000000000000100000000000000' +
        '007b6c50c4a001000000000000000000002c010000c8000000' +
        '000000000000000000000000000000000000000000000000',
    );
    assert.equal(
      encoded('InstallSnapshotResponse'),
      `2558c4b1440000001a010000${head}` +
        '05000000000000002800000000000000ffffffffffff1f00bc02000000000000e803000000000000',
    );
    assert.equal(
      encoded('ReadIndexResponse'),
      `ab75294d340000001e010000${head}040000000000000008000000000000000c00000000000000`,
    );
    assert.equal(hex(encodeDeny('SECRET_UNEXPECTED')), 'a029d4f30d0000000701000002');
  });
});

it("a read index carries the leader's time from feature level 16 on", () => {
  const message = messages.find(({ kind }) => kind === 'ReadIndexResponse')!;
  const sentAt = (level: number) =>
    readAll([encoder.encode(message, level, { ...NO_REPORT, clockMs: 1234 }).slice()]);
  assert.deepEqual(sentAt(16), [{ ...message, timeMs: 1234 }]);
  assert.deepEqual(sentAt(15), [{ ...message, timeMs: 0 }]);
});

describe('frames: fields that later versions add', () => {
  it('are skipped in the messages of Raft, whatever their number', () => {
    for (const message of messages) {
      const bytes = encoder.encode(message);
      const at = fieldsEnd(message, bytes);
      for (const count of [1, 8, 255 - bytes[10]!]) {
        const added = new Uint8Array(count).fill(0xa5);
        const longer = concatBytes([bytes.subarray(0, at), added, bytes.subarray(at)]);
        writeU32(longer, 4, longer.length);
        longer[10]! += count;
        reseal(longer, at + count);
        for (const size of [longer.length, 7]) {
          assert.deepEqual(only(readAll(split(longer, size))), message);
        }
      }
    }
  });

  const reported: readonly [string, Partial<MemberReport>][] = [
    ['the clock', { clockMs: 1_790_000_000_123 }],
    ['a full disk', { diskBytes: 0 }],
    ['one usable byte', { diskBytes: 1 }],
    ['a large disk', { diskBytes: 2 ** 40 }],
    ['how long the sender had the entries', { heldUs: 2 ** 32 - 1, syncUs: 4_000_000_000 }],
    ['the hash of the state after a check', { checkIndex: index(2 ** 40 + 1), checkHash: -2 }],
    ['a full memory', { dataBytesMax: 0 }],
    ['a large memory', { dataBytesMax: 2 ** 40 }],
    ['the wish to lead', { asksToLead: true }],
    ['the reach and the yields', { unreachedVoters: 5, hasYielded: true }],
  ];
  for (const [name, fields] of reported) {
    it(`report ${name}`, () => {
      const report = { ...NO_REPORT, ...fields };
      for (const message of messages.filter(carriesReport)) {
        const isSent = message.kind === 'AppendEntriesResponse' || 'clockMs' in fields;
        const read = only(readAll([encoder.encode(message, OLDEST_LIVE_LEVEL, report)]));
        assert.deepEqual(read, isSent ? { ...message, report } : message);
      }
    });
  }

  it('report the headroom only to members that know it', () => {
    const message = messages.find(({ kind }) => kind === 'AppendEntriesResponse')!;
    for (const headroomBytes of [0, 2 ** 40]) {
      const report = { ...NO_REPORT, headroomBytes, workBytes: 2 ** 24 };
      const readAt = (level: number) => only(readAll([encoder.encode(message, level, report)]));
      assert.deepEqual(readAt(16), { ...message, report });
      assert.deepEqual(readAt(15), message);
    }
  });

  it('tell whether the sender loads its data', () => {
    for (const message of messages) {
      if (message.kind !== 'AppendEntriesResponse') continue;
      const loading = { ...message, isLoading: true };
      assert.deepEqual(only(readAll([encoder.encode(loading)])), loading);
    }
  });

  it('are sent only to members that have announced their level', () => {
    const lengthFor = (level: number) => {
      const fields = new FieldStream();
      fields.startWriting(level);
      fields.u8(1);
      fields.since(20).u32(2);
      return [fields.written.length, fields.addedBytes];
    };
    assert.deepEqual([...lengthFor(19), ...lengthFor(20)], [1, 0, 5, 4]);
  });

  it('are ignored at the end of a handshake, where the feature level and others are some themselves', () => {
    for (const handshake of handshakes) {
      const bytes = encodeHandshake(handshake);
      const resized = (length: number) => {
        const other = new Uint8Array(length);
        other.set(bytes.subarray(0, length));
        writeU32(other, 4, length);
        reseal(other, length);
        return only(readAll([other]));
      };
      assert.deepEqual(resized(bytes.length + 9), handshake);
      const { introduction: unclaimed } = resized(bytes.length - 1) as Handshake;
      assert.deepEqual(unclaimed, { ...handshake.introduction, claimsReceiver: false });
      const later = 4 + 2 + 'n1.example'.length + 2 + 2 + 1;
      const { introduction } = resized(bytes.length - later) as Handshake;
      assert.deepEqual(introduction, {
        ...handshake.introduction,
        featureLevel: 1,
        place: null,
        claimsReceiver: false,
      });
    }
  });
});

describe('frames: AppendEntries', () => {
  it('have bytes of their own, although all followers share the encoded entries', () => {
    const entries = [entry(5, 1), entry(6, 3)];
    const shared = new FrameEncoder();
    const first = shared.encode(appendEntries(4, entries));
    const asWritten = first.slice();
    const second = shared.encode({ ...appendEntries(4, entries), to: nodeId(3) });
    // The first frame may still be waiting in a socket.
    second.fill(0);
    assert.deepEqual(first, asWritten);
    second.set(shared.encode({ ...appendEntries(4, entries), to: nodeId(3) }));
    assert.deepEqual(
      second,
      new FrameEncoder().encode({ ...appendEntries(4, entries), to: nodeId(3) }),
    );
    const other = [entry(5, 1), entry(6, 4)];
    assert.deepEqual(
      shared.encode(appendEntries(4, other)),
      new FrameEncoder().encode(appendEntries(4, other)),
    );
  });

  it('have entries that share one copy of the received bytes', () => {
    const bytes = encoder.encode(appendEntries(4, [entry(5, 1), entry(6, 3)]));
    for (const chunks of [[bytes], split(bytes, 50)]) {
      const message = only(readAll(chunks)) as AppendEntries;
      assert.equal(message.entries[0]!.record.buffer, message.entries[1]!.record.buffer);
    }
  });

  it('must continue after prevLogIndex without a gap', () => {
    const gap = 'AppendEntries with entry 6 in the place of 5';
    assert.equal(defectOf(encoder.encode(appendEntries(4, [entry(6, 1)]))), gap);
    assert.match(
      defectOf(encoder.encode(appendEntries(4, [entry(5, 1), entry(7, 1)]))),
      /7 in the/,
    );
    assert.match(
      defectOf(encoder.encode(appendEntries(4, [entry(5, 1), entry(5, 1)]))),
      /5 in the/,
    );
    const end = 2 ** 53 - 1;
    const far = forged(appendEntries(4, [entry(5, 1)]), (bytes) => writeU64(bytes, 28, end));
    assert.match(defectOf(far), /in the place/);
  });

  it('must have terms that never decrease and are not above the leader’s', () => {
    assert.match(defectOf(encoder.encode(appendEntries(4, [entry(5, 3), entry(6, 2)]))), /after 3/);
    assert.match(defectOf(encoder.encode(appendEntries(4, [entry(5, 10)]))), /of term 9/);
    assert.match(defectOf(encoder.encode(appendEntries(4, [entry(5, 0)]))), /after 1/);
    const later = forged(appendEntries(4, []), (bytes) => writeU64(bytes, 36, 10));
    assert.match(defectOf(later), /later term/);
  });

  it('must contain whole, intact entries and nothing else', () => {
    const message = appendEntries(4, [entry(5, 1)]);
    const trailing = forged(message, (bytes) => writeU32(bytes, 4, bytes.length + 3));
    assert.match(defectOf(concatBytes([trailing, new Uint8Array(3)])), /bad entry: short/);
    const shorter = forged(message, (bytes) => writeU32(bytes, 4, bytes.length - 1));
    assert.match(defectOf(shorter), /bad entry: short/);
  });

  it('accept the largest entry, and none larger', () => {
    const limits = { ...defaultLimits, entryBytesMax: 1000, peerFrameBytesMax: 2000 };
    const fits = encoder.encode(appendEntries(4, [entry(5, 1, new Uint8Array(972))]));
    assert.equal(only(readAll([fits], openReader(limits))).kind, 'AppendEntries');
    const larger = encoder.encode(appendEntries(4, [entry(5, 1, new Uint8Array(973))]));
    assert.equal(only(readAll([larger], openReader(limits))).kind, 'Defect');
  });
});

describe('frames: invalid ones', () => {
  it('are rejected if a chunk of a snapshot is damaged, outside the file or of a later term', () => {
    const piece = installSnapshot(700, new Uint8Array(300).fill(7));
    const forgedPiece = (change: (bytes: Uint8Array) => void) => defectOf(forged(piece, change));
    assert.match(
      forgedPiece((bytes) => writeU64(bytes, 60, 701)),
      /beyond the end: 701 \+ 300/,
    );
    assert.match(
      forgedPiece((bytes) => writeU64(bytes, 28, 0)),
      /InstallSnapshot of 0/,
    );
    assert.match(
      forgedPiece((bytes) => writeU64(bytes, 36, 0)),
      /term 0 of 9/,
    );
    assert.match(
      forgedPiece((bytes) => writeU64(bytes, 36, 10)),
      /term 10 of 9/,
    );
    assert.match(
      forgedPiece((bytes) => bytes.fill(255, 44, 52)),
      /bad fields/,
    );
    const harmed = encoder.encode(piece);
    harmed[harmed.length - 1]! ^= 1;
    assert.match(defectOf(harmed), /wrong checksum of its bytes/);
    const limits = { ...defaultLimits, snapshotChunkBytesMax: 299 };
    const [frame] = readAll([encoder.encode(piece)], openReader(limits));
    assert.match((frame as { reason: string }).reason, /InstallSnapshot frame of 373 bytes/);
  });

  it('are rejected if their length is impossible', () => {
    const claim = (type: number, length: number) => {
      const bytes = new Uint8Array(64);
      writeU32(bytes, 4, length);
      bytes[8] = type;
      bytes[9] = 1;
      reseal(bytes, 52);
      return bytes;
    };
    for (const length of [
      0,
      1,
      11,
      51,
      defaultLimits.peerFrameBytesMax + 1,
      2 ** 31,
      2 ** 32 - 1,
    ]) {
      assert.match(defectOf(claim(20, length)), /AppendEntries frame of/, `${length}`);
    }
    for (const length of [0, 11, HANDSHAKE_FRAME_BYTES_MAX + 1, 2 ** 32 - 1]) {
      assert.match(defectOf(claim(1, length)), /Hello frame of/);
    }
    for (const type of [0, 14, 15, 32, 255])
      assert.match(defectOf(claim(type, 64)), /unknown type/);
  });

  it('use no memory before their bytes arrive', () => {
    const reader = openReader();
    const large = { ...appendEntries(4, []) };
    const claims = forged(large, (bytes) => writeU32(bytes, 4, defaultLimits.peerFrameBytesMax));
    assert.deepEqual(readAll([claims], reader), []);
    const kept = () => (reader as unknown as { partial: Uint8Array }).partial.length;
    assert.ok(kept() < 200, `${kept()} bytes`);
    for (let sent = claims.length; sent < 1 << 20; sent += 1000) {
      assert.deepEqual(readAll([new Uint8Array(1000)], reader), []);
      assert.ok(kept() <= 2 * (sent + 1000), `${kept()} bytes for ${sent + 1000}`);
    }
  });

  it('include messages before a handshake', () => {
    for (const { frame, bytes } of images) {
      const { kind } = only(readAll([bytes], new FrameReader(defaultLimits)));
      const early = !messages.includes(frame as ReceivedMessage);
      assert.equal(kind, early ? frame.kind : 'Defect');
    }
  });

  it('have unsafe numbers, flags other than 0 and 1, or names of a wrong length', () => {
    const vote = messages[2]!;
    for (const at of [20, 28, 36]) {
      const unsafe = forged(vote, (bytes) => writeU64(bytes, at, 2 ** 53));
      assert.match(defectOf(unsafe), /bad fields/);
    }
    const flag = forged(vote, (bytes) => {
      bytes[44] = 2;
    });
    assert.match(defectOf(flag), /bad fields/);
    for (const fromName of ['', 'n'.repeat(65)]) {
      const hello = { kind: 'Hello', introduction: { ...introduction, fromName } } as const;
      assert.match(defectOf(encodeHandshake(hello)), /bad fields/);
    }
  });

  it("have a history that doesn't match their number of starts", () => {
    const forge = (starts: number) => {
      const hello = encodeHandshake({ kind: 'Hello', introduction });
      writeU64(hello, 22, starts);
      reseal(hello, hello.length);
      return hello;
    };
    assert.equal(only(readAll([forge(17)])).kind, 'Hello');
    for (const starts of [0, 64, 2 ** 53 - 1]) {
      assert.match(defectOf(forge(starts)), /Hello frame with bad fields/);
    }
    const startHistory = new Uint8Array(8);
    assert.throws(
      () => encodeHandshake({ kind: 'Hello', introduction: { ...introduction, startHistory } }),
      /8 bytes of history/,
    );
  });

  it('never come from long names and histories, which fit into a handshake', () => {
    const names = { fromName: 'n'.repeat(64), toName: 'm'.repeat(64) };
    const startHistory = new Uint8Array(64 * 8).fill(5);
    const many = { incarnation: incarnation(2 ** 53 - 1), startHistory };
    const full = { ...introduction, ...names, ...many };
    const refuse: Handshake = { kind: 'Refuse', introduction: full, code: 'X', text: 'y' };
    const bytes = encodeHandshake(refuse);
    assert.ok(bytes.length < HANDSHAKE_FRAME_BYTES_MAX / 4, `${bytes.length} bytes`);
    assert.deepEqual(only(readAll([bytes])), refuse);
    const talkative: Handshake = { ...refuse, text: 'y'.repeat(4000) };
    assert.throws(() => encodeHandshake(talkative), /a handshake of/);
  });

  it('end the stream: nothing is read after a defect', () => {
    const broken = PING.slice();
    broken[8] = 99;
    assert.equal(only(readAll([concatBytes([broken, PING]), PING])).kind, 'Defect');
  });

  it('never make a reader throw', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 300 }),
        fc.integer({ min: 1, max: 40 }),
        (junk, size) => {
          readAll(split(junk, size));
          // The same bytes after a valid header.
          const bytes = new Uint8Array(12 + junk.length);
          writeU32(bytes, 4, bytes.length);
          bytes[8] = 1 + ((junk[0] ?? 0) % 3);
          bytes[9] = 1;
          bytes.set(junk, 12);
          reseal(bytes, bytes.length);
          readAll(split(bytes, size));
        },
      ),
    );
  });

  it("don't include handshakes to which a later version has added fields", () => {
    const announced = { client: { host: 'outside', port: 1 }, sentinel: null };
    const frame = { kind: 'Hello', introduction: { ...introduction, announced } } as const;
    const hello = encodeHandshake(frame);
    const longer = concatBytes([hello, new Uint8Array([1, 2, 3])]);
    writeU32(longer, 4, longer.length);
    reseal(longer, longer.length);
    assert.deepEqual(only(readAll([longer])), frame);
  });
});

describe('frames: any message', () => {
  const u53 = fc.maxSafeNat();
  const heads = fc.record({ from: fc.nat(2 ** 32 - 1), to: fc.nat(2 ** 32 - 1), term: u53 });

  it('is decoded as it was encoded, in pieces', async () => {
    const any = fc.tuple(heads, u53, u53, u53, fc.boolean(), fc.integer({ min: 1, max: 70 }));
    await fc.assert(
      fc.property(any, ([{ from, to, term: its }, a, b, c, yes, size]) => {
        const its2 = { from: nodeId(from), to: nodeId(to), term: its as Term };
        const response = {
          ...its2,
          incarnation: incarnation(c),
          success: yes,
          matchIndex: a as Index,
          hintIndex: b as Index,
          hintTerm: c as Term,
        };
        const all: ReceivedMessage[] = [
          { kind: 'PreVote', ...its2, lastLogIndex: a as Index, lastLogTerm: b as Term },
          { kind: 'RequestVoteResponse', ...its2, voteGranted: yes, report: NO_REPORT },
          yes
            ? {
                kind: 'AppendEntriesResponse',
                ...response,
                isLoading: false,
                report: NO_REPORT,
              }
            : { kind: 'SuspectResponse', ...response },
        ];
        const bytes = concatBytes(all.map((message) => new FrameEncoder().encode(message)));
        assert.deepEqual(readAll(split(bytes, size)), all);
      }),
    );
  });
});
