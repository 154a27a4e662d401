import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { archiveFile, clusterTag } from '../../../src/backup/archive/file-names.ts';
import { encodeBlock } from '../../../src/backup/archive/log-blocks.ts';
import { configurationOf } from '../../../src/backup/snapshot/backup-input.ts';
import { concatBytes } from '../../../src/base/bytes/bytes.ts';
import { type Entry, EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel, FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { SnapshotEncoder } from '../../../src/storage/snapshot/snapshot-encoder.ts';
import { SNAPSHOT_BLOCK_BYTES_MAX } from '../../../src/storage/snapshot/snapshot-file.ts';
import { nextEntry } from '../../kv/entry-lines.ts';
import { takeAll } from '../../kv/snapshots.ts';
import { clusterOf, logOf } from '../member-directory.ts';

installNodeNative();

const configuration = clusterOf(1);
const { clusterId } = configurationOf({ configuration });
const cluster = clusterTag(clusterId);

const msAt = (seconds: number): number => Date.UTC(2020, 0, 1) + 1000 * seconds;
/** Entry N has the time `timeAt(N)`. */
export const timeAt = (seconds: number): string => new Date(msAt(seconds)).toISOString();
export const newFolder = (): string => mkdtempSync(join(tmpdir(), 'dkvs-past-'));

/** The log of a cluster, from which tests make archives. Its commands begin with entry 3. */
export class ArchivedLog {
  readonly machine = new StateMachine();
  readonly entries: Entry[] = [];

  constructor(...lines: readonly string[]) {
    this.append(logOf(configuration)[0]!);
    this.raiseTo(FEATURE_LEVEL);
    for (const line of lines) this.send(line);
  }

  raiseTo(level: number): this {
    const record = unsealedRecord(encodeFeatureLevel(level));
    this.append(sealEntry(record, EntryType.FeatureLevel, term(1), index(this.entries.length + 1)));
    return this;
  }

  send(line: string, envelope: Parameters<typeof nextEntry>[2] = {}): this {
    this.append(
      nextEntry(this.machine, line, { ...envelope, timeMs: msAt(this.entries.length + 1) }),
    );
    return this;
  }

  /**
   * Writes an archive. It covers half a second of idle time after each range.
   * @param ranges each is a snapshot's index, or 0, and the last entry after it; by default the whole log
   */
  archive(...ranges: readonly (readonly [number, number])[]): string {
    const folder = newFolder();
    const write = (
      kind: 'log' | 'snapshot',
      after: number,
      last: number,
      timeMs: number,
      chunks: Uint8Array[],
    ) => {
      const { name } = archiveFile({
        kind,
        cluster,
        after: index(after),
        last: index(last),
        timeMs,
      });
      writeFileSync(join(folder, name), concatBytes(chunks));
    };
    for (const [after, last] of ranges.length > 0 ? ranges : [[0, this.entries.length] as const]) {
      if (after > 0) write('snapshot', after, after, msAt(after), this.snapshotAt(after));
      const records = concatBytes(this.entries.slice(after, last).map(({ record }) => record));
      const untilMs = msAt(last + 0.5);
      write(
        'log',
        after,
        last,
        untilMs,
        encodeBlock({ clusterId, after: index(after), last: index(last), untilMs, records }),
      );
    }
    return folder;
  }

  private snapshotAt(last: number): Uint8Array[] {
    const machine = new StateMachine();
    for (const entry of this.entries.slice(0, last)) machine.apply(entry);
    const chunks: Uint8Array[] = [];
    const meta = { index: index(last), term: term(1), id: last, configuration };
    const encoder = new SnapshotEncoder(meta, SNAPSHOT_BLOCK_BYTES_MAX, (chunk) =>
      chunks.push(chunk.slice()),
    );
    for (const part of takeAll(machine.beginSnapshot())) encoder.write(part);
    encoder.end();
    return chunks;
  }

  private append(entry: Entry): void {
    this.entries.push(entry);
    this.machine.apply(entry);
  }
}
