import { defaultLimits } from '../../src/base/limits.ts';
import { type Entry, EntryType, unsealedRecord } from '../../src/base/log/entry.ts';
import { FIRST_FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { INDEX_ZERO, incarnation, NOBODY, type NodeId, TERM_ZERO } from '../../src/base/log/ids.ts';
import type { HardState } from '../../src/base/log/persist.ts';
import { LOG_START } from '../../src/base/log/snapshot.ts';
import { Prng } from '../../src/base/prng.ts';
import type { Message } from '../../src/raft/messages.ts';
import { Raft } from '../../src/raft/raft.ts';
import { defaultTiming } from '../../src/raft/timing.ts';

// The guide to the core (src/raft/README.md) ends with the rest of this file.

export function counterHost(id: NodeId, voters: NodeId[], send: (message: Message) => void) {
  const hardState: HardState = { currentTerm: TERM_ZERO, votedFor: NOBODY, suspect: false };
  const disk = { hardState, log: [] as Entry[] };
  const counter = { value: 0 };
  const raft = new Raft({
    id,
    voters,
    // What the disk has. This is the node's first start, so it has nothing.
    incarnation: incarnation(1),
    hardState,
    log: {
      base: LOG_START,
      lastIndex: INDEX_ZERO,
      termRuns: [], // The terms of its entries.
      levelRises: [], // The entries that began to use a newer version.
      configurations: [],
    },
    snapshot: null,
    commitIndex: INDEX_ZERO,
    // The members and their version never change.
    firstConfiguration: null,
    featureLevel: FIRST_FEATURE_LEVEL,
    oldestLevel: FIRST_FEATURE_LEVEL,
    levelSteps: (level) => [level],
    timing: defaultTiming,
    onlyVoterDelayMs: 0,
    limits: defaultLimits,
    random: new Prng(id),
    trace: null,
    nowMs: 0,
  });

  function turn(nowMs: number, arrived: Message[]): void {
    for (const message of arrived) raft.step(nowMs, message);
    raft.tick(nowMs);
    const effects = raft.takeEffects(nowMs);
    if (effects === null) return;
    const { messages, persist, promises, reads, commitIndex } = effects;
    for (const message of messages) send(message);
    if (persist !== null) {
      disk.hardState = persist.hardState ?? disk.hardState;
      if (persist.truncateFrom > 0) disk.log.length = persist.truncateFrom - 1;
      disk.log.push(...persist.entries);
      raft.persisted(nowMs, persist.sequence); // A real disk says this later, after its sync.
    }
    for (const message of promises) send(message); // Never before that sync.
    // Old entries that a follower lacks are no longer in memory.
    for (const read of reads) raft.entriesRead(read, disk.log.slice(read.from - 1, read.to));
    for (const { type, payload } of disk.log.slice(raft.status.appliedIndex, commitIndex)) {
      if (type === EntryType.Command) counter.value += payload[0]!;
    }
    raft.applied(commitIndex);
  }

  const add = (n: number) => raft.propose(EntryType.Command, unsealedRecord(Uint8Array.of(n)));
  return { counter, add, turn };
}
