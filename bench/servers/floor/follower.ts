import { Queue } from '../../../src/base/queue.ts';
import type { Stream } from '../../../src/platform/network.ts';
import { BatchReader, commitOf, numberOf } from './batches.ts';
import { Log, type LogFile } from './log.ts';
import { Store } from './store.ts';

/** What the floor needs of a connection. */
export type Output = Pick<Stream, 'write' | 'flush'>;

/** An acknowledgement is the number of the newest batch that the follower has synced. */
export const ACKNOWLEDGEMENT_BYTES = 4;

/** Checks, syncs and acknowledges the leader's batches, and applies those that are committed. */
export class Follower {
  readonly store: Store = new Store();
  private readonly leader: Output;
  private readonly log: Log;
  private readonly reader = new BatchReader();
  private readonly unapplied = new Queue<Buffer>();

  constructor(file: LogFile, leader: Output) {
    this.leader = leader;
    this.log = new Log(file, () => this.acknowledge());
  }

  onBytes(chunk: Uint8Array): void {
    const { log, reader, unapplied } = this;
    let commit = 0;
    reader.feed(chunk);
    for (let batch = reader.next(); batch !== null; batch = reader.next()) {
      commit = commitOf(batch);
      log.append(batch);
      unapplied.push(batch);
    }
    log.flush();
    while (unapplied.length > 0 && numberOf(unapplied.peek()!) <= commit) {
      this.store.apply(unapplied.shift()!);
    }
  }

  private acknowledge(): void {
    const bytes = Buffer.allocUnsafe(ACKNOWLEDGEMENT_BYTES);
    bytes.writeUInt32LE(this.log.synced);
    this.leader.write(bytes);
    this.leader.flush();
  }
}
