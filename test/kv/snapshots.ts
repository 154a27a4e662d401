import { byteString } from '../../src/base/bytes/bytes.ts';
import type { StateLimits } from '../../src/base/limits.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import type { Command } from '../../src/kv/commands/command.ts';
import { StateItemReader } from '../../src/kv/snapshot/state-item-reader.ts';
import { type RestoredState, StateRestorer } from '../../src/kv/snapshot/state-restorer.ts';
import type { StateSnapshot } from '../../src/kv/snapshot/state-snapshot.ts';
import { MalformedState } from '../../src/kv/snapshot/state-stream.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { entryAt } from './commands.ts';
import { contextOf } from './context-of.ts';

export const OTHER_HASH_KEY = { low: 77, high: -78 };

export function applyTo(machine: StateMachine, command: Command, timeMs = 0): Reply {
  return machine.apply(entryAt(machine.lastApplied + 1, command, timeMs));
}

/** A machine of feature level 2, whose snapshots can have TTLs. */
export const machineOfLevel2 = (): StateMachine => machineOfLevel(2);

export function machineOfLevel(level: number): StateMachine {
  const machine = new StateMachine();
  raiseLevel(machine, level);
  return machine;
}

export function raiseLevel(machine: StateMachine, level: number): void {
  const record = unsealedRecord(encodeFeatureLevel(level));
  const at = index(machine.lastApplied + 1);
  machine.apply(sealEntry(record, EntryType.FeatureLevel, term(1), at));
}

/** The complete state of a machine, item by item. */
export function contentOf(machine: StateMachine): unknown {
  const { keyspace } = contextOf(machine);
  const items = [...keyspace.createdBefore(Number.POSITIVE_INFINITY)];
  return {
    revision: machine.revision,
    keysCreated: keyspace.keysCreated,
    hash: machine.hash(),
    size: machine.size,
    keys: [...machine.keysFrom('')],
    items: items.map((item) => ({
      key: item.key,
      value: item.value,
      found: keyspace.value(Uint8Array.from(item.key, (char) => char.charCodeAt(0))),
      modRevision: item.modRevision,
      serial: item.serial,
      expiresAtMs: item.expiresAtMs,
    })),
  };
}

/** Reads the rest of a snapshot. */
export function takeAll(snapshot: StateSnapshot, bytesMax = 64 * 1024): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let chunk = snapshot.next(bytesMax); chunk !== null; chunk = snapshot.next(bytesMax)) {
    chunks.push(chunk.slice());
  }
  return chunks;
}

/** @throws MalformedState */
export function restoreState(chunks: Iterable<Uint8Array>, workMax = 1e9): RestoredState {
  const restorer = new StateRestorer(OTHER_HASH_KEY);
  for (const chunk of chunks) restorer.add(chunk);
  for (;;) {
    const state = restorer.finish(workMax);
    if (state !== null) return state;
  }
}

/** A new machine with the state of a snapshot. */
export function restoreMachine(
  chunks: Iterable<Uint8Array>,
  lastApplied = 1000,
  limits?: StateLimits,
): StateMachine {
  const machine = new StateMachine(OTHER_HASH_KEY, limits);
  machine.restore(restoreState(chunks), index(lastApplied));
  return machine;
}

/** Joins the chunks to one stream, as in a file. */
export function streamOf(chunks: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(chunks.flatMap((chunk) => [...chunk]));
}

export const keyOf = (bytes: Uint8Array): string => byteString(bytes);

/** An item as an object, with copies of key and value. */
interface StateItem {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly modRevision: number;
  readonly serial: number;
  /** 0 for none. */
  readonly expiresAtMs: number;
}

/**
 * The items of a state, read from chunks of its stream that can be cut anywhere. They are in order
 * of creation, except for items that changed while the snapshot was written. Large collections have only
 * their summaries.
 * @throws MalformedState if the stream is malformed or incomplete.
 */
export function* stateItems(chunks: Iterable<Uint8Array>): Generator<StateItem, void> {
  const reader = new StateItemReader();
  for (const chunk of chunks) {
    reader.push(chunk);
    while (reader.next()) {
      const { bytes, keyFrom, keyTo, valueTo, modRevision, serial, expiresAtMs } = reader;
      if (!reader.isChunk)
        yield {
          key: bytes.slice(keyFrom, keyTo),
          value: bytes.slice(keyTo, valueTo),
          modRevision,
          serial,
          expiresAtMs,
        };
    }
  }
  if (!reader.ended) throw new MalformedState('it ends early');
}
