import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { index, nodeId } from '../../../src/base/log/ids.ts';
import { encodeCommand } from '../../../src/kv/commands/command.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { Quorum } from '../../../src/raft/quorum.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import type { DiskHeadroom } from '../../../src/replica/space/disk-headroom.ts';
import { GrowthLimit } from '../../../src/replica/space/growth-limit.ts';

const [n1, n2, n3] = [nodeId(1), nodeId(2), nodeId(3)];
const voters = [n1, n2, n3];
const record = encodeCommandOf('SET', 'key', 'value');
/** The disks have space for so many of these records. */
const ROOM = 10;

let machine: { lastApplied: ReturnType<typeof index>; dataBytes: number; clockMs: number };
let leader: { uncommittedBytes: number };
/** How many records are committed, but not applied. */
let waiting: number;
let limit: GrowthLimit;

function encodeCommandOf(...words: readonly string[]): Uint8Array {
  const args = words.map(bytesOf);
  const spec = resolveCommand(args);
  if ('kind' in spec || spec.where === 'connection') throw new Error(`no command: ${words[0]}`);
  const command = spec.parse(args, defaultLimits);
  if (command.kind === 'error') throw new Error(command.text);
  return encodeCommand(command);
}

beforeEach(() => {
  machine = { lastApplied: index(1), dataBytes: 0, clockMs: 0 };
  const quorum = new Quorum({ voters, outgoing: [], learners: [] }, n1);
  const raftState = {
    id: n1,
    quorum,
    membership: { voters, outgoing: [] },
    asLeader: { uncommittedBytes: 0 },
    role: 'leader',
    get commitIndex() {
      return machine.lastApplied + waiting;
    },
    log: { entriesInMemory: () => Array(waiting).fill({ record }) },
  };
  leader = raftState.asLeader;
  const headroom = { usableBytes: ROOM * record.length, growthOn: (bytes: number) => bytes };
  waiting = 0;
  const raft = { status: raftState };
  limit = new GrowthLimit(raft as unknown as Raft, headroom as unknown as DiskHeadroom, machine);
  hear(n2, ROOM * record.length);
  hear(n3, 0);
});

const hear = (from: typeof n1, diskBytes: number, nowMs = 0): void =>
  limit.heard(from, diskBytes, nowMs);

/** Appends commands until one is refused. @returns how many there were, and who lacks space */
function fill(nowMs = 0): readonly [number, readonly number[]] {
  for (let appended = 0; ; appended++) {
    const lacking = limit.lackSpaceFor(record, nowMs);
    if (lacking.length > 0 || appended > 2 * ROOM) return [appended, lacking];
    leader.uncommittedBytes += record.length;
  }
}

test('the leader appends as much before the next entry is applied as a majority can store', () => {
  assert.deepEqual(fill(), [ROOM, [n1, n2, n3]]);
  assert.deepEqual(limit.lackSpaceFor(encodeCommandOf('DEL', 'key'), 0), []);
});

test('applied entries change what has room', () => {
  assert.deepEqual(limit.lackSpaceFor(record, 0), []);
  leader.uncommittedBytes = (ROOM - 1) * record.length;
  machine.lastApplied = index(2);
  assert.deepEqual(fill(), [1, [n1, n2, n3]]);
  leader.uncommittedBytes = 0;
  assert.deepEqual(fill(), [ROOM, [n1, n2, n3]]);
});

test('committed entries count until they are applied', () => {
  waiting = 4;
  assert.deepEqual(fill(), [ROOM - 4, [n1, n2, n3]]);
});

test('a member whose disk has filled up counts at once, and one that is silent soon', () => {
  assert.deepEqual(limit.lackSpaceFor(record, 0), []);
  hear(n2, 0);
  assert.deepEqual(limit.lackSpaceFor(record, 0), [n2, n3]);
  hear(n2, ROOM * record.length);
  assert.deepEqual(limit.lackSpaceFor(record, 0), []);
  const laterMs = 60_000;
  hear(n3, 0, laterMs);
  assert.deepEqual(limit.lackSpaceFor(record, laterMs), [n3]);
});
