import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { type Entry, EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { incarnation, index, nodeId, term } from '../../src/base/log/ids.ts';
import type { Persist } from '../../src/base/log/persist.ts';
import { encodeCommand } from '../../src/kv/commands/command.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { decodeConfiguration, encodeConfiguration } from '../../src/raft/configuration.ts';
import { Storage } from '../../src/storage/storage.ts';
import { setCommand } from '../kv/commands.ts';
import { compact, snapshotLimits } from '../storage/snapshots.ts';
import { emptyWorld, open, type Run } from '../storage/world.ts';
import { streamOf } from './backup-file.ts';

/** The members of a cluster: n1, n2, … */
export function clusterOf(size: number, clusterId = 'the only cluster'): Uint8Array {
  const members = Array.from({ length: size }, (_, i) => {
    const port = 7001 + i;
    return {
      id: nodeId(i + 1),
      name: `n${i + 1}`,
      host: '10.0.0.9',
      port,
      peerPort: port + 10_000,
    };
  });
  return encodeConfiguration({ clusterId: bytesOf(clusterId), members });
}

/** The same cluster with these voters, as in `145`, while it changes from others or afterwards. */
export function votersIn(ids: string, outgoing = ''): Uint8Array {
  const { clusterId, members } = decodeConfiguration(clusterOf(7))!;
  const numbers = (digits: string) => [...digits].map((digit) => nodeId(Number(digit)));
  const present = members.filter(({ id }) => (ids + outgoing).includes(`${id}`));
  const roles = { voters: numbers(ids), outgoing: numbers(outgoing) };
  return encodeConfiguration({ clusterId, members: present, ...roles });
}

/**
 * A log with the configuration and then a SET for each word: `1:a=x` sets a to x in term 1. Other parts are
 * later configurations, in the term before them, or more words.
 */
export function logOf(
  configuration: Uint8Array,
  ...parts: readonly (string | Uint8Array)[]
): readonly Entry[] {
  const entries: Entry[] = [];
  const add = (record: Uint8Array, type: EntryType, inTerm: number) =>
    entries.push(sealEntry(record, type, term(inTerm), index(entries.length + 1)));
  add(unsealedRecord(configuration), EntryType.Configuration, 1);
  for (const part of parts) {
    if (typeof part !== 'string') {
      add(unsealedRecord(part), EntryType.Configuration, entries.at(-1)!.term);
      continue;
    }
    for (const word of part.split(' ').filter((text) => text !== '')) {
      const [, inTerm, key, value] = /^(\d+):(\w+)=(.*)$/.exec(word)!;
      add(encodeCommand(setCommand(key!, value!)), EntryType.Command, Number(inTerm));
    }
  }
  return entries;
}

/** Builds the data directory of a member. */
export class MemberDirectory {
  run: Run;
  private readonly world = emptyWorld();

  /** @param id of the member. Member 1 is named n1. */
  constructor(id: number) {
    Storage.create(this.world.disk, snapshotLimits, {
      nodeId: nodeId(id),
      name: `n${id}`,
      directoryId: new Uint8Array(16).fill(id),
      membersImage: new Uint8Array(0),
    });
    this.run = open(this.world, snapshotLimits);
  }

  /** @param committed the commit index that the member knows. */
  write(entries: readonly Entry[], committed = 0, more: Partial<Persist> = {}): this {
    this.run.persistNow({ entries, commitIndex: index(committed), ...more });
    return this;
  }

  /** Replaces these entries, the first of the log, by a snapshot. */
  snapshot(entries: readonly Entry[], configuration: Uint8Array): this {
    const machine = new StateMachine();
    for (const entry of entries) machine.apply(entry);
    const last = entries.at(-1)!;
    const meta = { index: last.index, term: last.term, id: 4711, configuration };
    const writer = this.run.storage.snapshots.begin(meta);
    for (const part of streamOf(machine)) writer.write(part);
    writer.finish(() => {});
    this.run.later.run();
    compact(this.run, last.index);
    return this;
  }

  /** Makes the member remember so many starts of another one. */
  knows(id: number, starts: number): this {
    const [directoryId, startId] = [new Uint8Array(16).fill(id), new Uint8Array(8).fill(77)];
    const binding = { nodeId: nodeId(id), directoryId, incarnation: incarnation(starts), startId };
    this.run.storage.saveIdentity({ bindings: [binding] }, () => {});
    this.run.later.run();
    return this;
  }

  restart(): this {
    this.run.close();
    this.run = open(this.world, snapshotLimits);
    return this;
  }

  /** Writes the files. @returns the directory. */
  saveBelow(parent: string, name: string): string {
    this.run.close();
    return this.copyBelow(parent, name);
  }

  /** Writes the files as they are. @returns the directory. */
  copyBelow(parent: string, name: string): string {
    const directory = join(parent, name);
    mkdirSync(directory, { recursive: true });
    for (const [file, bytes] of this.world.disk.image())
      writeFileSync(join(directory, file), bytes);
    return directory;
  }
}
