import { Queue } from '../../../src/base/queue.ts';
import { BatchWriter } from './batches.ts';
import { ACKNOWLEDGEMENT_BYTES, type Output } from './follower.ts';
import { Log, type LogFile } from './log.ts';
import { RequestReader } from './requests.ts';
import { Store } from './store.ts';

const OK = '+OK\r\n';
const S = 0x53;
const G = 0x47;

interface Client {
  readonly output: Output;
  /** SETs that were applied in this turn, and whose replies are still to be sent. */
  owed: number;
}

interface Proposal {
  readonly batch: Buffer;
  /** The sender of each record. */
  readonly clients: readonly Client[];
}

/** Batches the SETs of one turn of the event loop, and replies when two of three logs have them. */
export class Leader {
  private readonly followers: readonly [Output, Output];
  private readonly log: Log;
  private readonly store = new Store();
  private readonly writer = new BatchWriter();
  /** The senders of the records in the open batch. */
  private senders: Client[] = [];
  private readonly unapplied = new Queue<Proposal>();
  /** The numbers of the newest batches that were sent, applied, and synced by each follower. */
  private sent = 0;
  private applied = 0;
  private readonly acknowledged: [number, number] = [0, 0];
  /** At index N: `+OK`, repeated N times. */
  private readonly replies: Buffer[] = [];
  private isTurnScheduled = false;

  constructor(file: LogFile, followers: readonly [Output, Output]) {
    this.followers = followers;
    this.log = new Log(file, () => this.onSynced());
  }

  /** @returns the function that takes this client's bytes. */
  addClient(output: Output): (chunk: Uint8Array) => void {
    const client: Client = { output, owed: 0 };
    const reader = new RequestReader((bytes, words) => {
      const { starts, lengths } = reader;
      const initial = lengths[0] === 3 ? bytes[starts[0]!] : null;
      if (initial === S && words === 3) {
        this.writer.add(bytes, starts[1]!, lengths[1]!, starts[2]!, lengths[2]!);
        this.senders.push(client);
        this.scheduleTurn();
      } else if (initial === G && words === 2) {
        output.write(this.get(bytes.subarray(starts[1]!, starts[1]! + lengths[1]!)));
      } else output.write(Buffer.from('-ERR the floor knows only SET and GET\r\n'));
    });
    return (chunk) => reader.feed(chunk);
  }

  /** @returns the function that takes this follower's acknowledgements. */
  acknowledgementsOf(follower: 0 | 1): (chunk: Uint8Array) => void {
    const number = Buffer.alloc(ACKNOWLEDGEMENT_BYTES);
    let length = 0;
    return (chunk) => {
      for (let i = 0; i < chunk.length; i++) {
        number[length++] = chunk[i]!;
        if (length < ACKNOWLEDGEMENT_BYTES) continue;
        this.acknowledged[follower] = number.readUInt32LE(0);
        length = 0;
      }
      this.onSynced();
    };
  }

  /** The newest batch that a majority has synced: the median of the three logs. */
  private get commit(): number {
    const first = this.acknowledged[0];
    const second = this.acknowledged[1];
    return Math.max(Math.min(first, second), Math.min(this.log.synced, Math.max(first, second)));
  }

  private onSynced(): void {
    if (this.commit > this.applied) this.scheduleTurn();
  }

  /** The turn runs after all reads that are ready, so that they share a batch. */
  private scheduleTurn(): void {
    if (this.isTurnScheduled) return;
    this.isTurnScheduled = true;
    setImmediate(this.turn);
  }

  private readonly turn = (): void => {
    this.isTurnScheduled = false;
    if (this.senders.length > 0) this.propose();
    if (this.commit > this.applied) this.applyAndReply();
  };

  /** The followers get the batch first, so that all three logs sync at the same time. */
  private propose(): void {
    const batch = this.writer.seal(++this.sent, this.commit);
    for (const follower of this.followers) {
      follower.write(batch);
      follower.flush();
    }
    this.unapplied.push({ batch, clients: this.senders });
    this.senders = [];
    this.log.append(batch);
    this.log.flush();
  }

  /** Each client gets all its replies in one write. */
  private applyAndReply(): void {
    const waiting: Client[] = [];
    for (const { commit } = this; this.applied < commit; this.applied++) {
      const { batch, clients } = this.unapplied.shift()!;
      this.store.apply(batch);
      for (const client of clients) if (client.owed++ === 0) waiting.push(client);
    }
    for (const client of waiting) {
      client.output.write((this.replies[client.owed] ??= Buffer.from(OK.repeat(client.owed))));
      client.owed = 0;
    }
  }

  /** Lets a test see what is stored. The reply doesn't wait for the client's earlier SETs. */
  private get(key: Uint8Array): Buffer {
    const value = this.store.get(Buffer.from(key).toString('latin1'));
    return Buffer.from(value === null ? '$-1\r\n' : `$${value.length}\r\n${value}\r\n`, 'latin1');
  }
}
