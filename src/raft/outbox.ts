import type { SnapshotInfo } from '../base/log/snapshot.ts';
import type {
  FreeMessage,
  PromiseMessage,
  ReadEntries,
  ReadSnapshot,
  ReceivedChunk,
} from './effects.ts';
import type { AppendEntriesResponse, SuspectResponse } from './messages.ts';

/** A read that the host has been asked for. It gets one at a time, and always answers. */
export class PendingRead<Request> {
  private request: Request | null = null;

  get isPending(): boolean {
    return this.request !== null;
  }

  begin(request: Request): Request {
    this.request = request;
    return request;
  }

  /** @returns whether this was the pending request */
  end(request: Request): boolean {
    if (this.request !== request) return false;
    this.request = null;
    return true;
  }
}

/** The effects of the current turn. Messages that must wait for the disk and those that needn't
 *  have separate lists of different types, so they can't be confused. */
export class Outbox {
  messages: FreeMessage[] = [];
  promises: PromiseMessage[] = [];
  reads: ReadEntries[] = [];
  snapshotReads: ReadSnapshot[] = [];
  chunks: ReceivedChunk[] = [];
  install: SnapshotInfo | null = null;

  get isEmpty(): boolean {
    return this.messages.length === 0 && this.hasOnlyMessages;
  }

  /** Whether the only effects are messages that can be sent at once. */
  get hasOnlyMessages(): boolean {
    return (
      this.promises.length === 0 &&
      this.reads.length === 0 &&
      this.snapshotReads.length === 0 &&
      this.chunks.length === 0 &&
      this.install === null
    );
  }

  /** Sends the message at once. */
  send(message: FreeMessage): void {
    this.messages.push(message);
  }

  /** Sends the message when everything that was handed to the disk up to the end of this turn is
   *  durable. */
  promise(message: PromiseMessage): void {
    this.promises.push(message);
  }

  /** Sends an acknowledgement once the writes of this turn are durable. It replaces an earlier one to the
   *  same leader in this turn. */
  promiseAcknowledgement(message: AppendEntriesResponse | SuspectResponse): void {
    const last = this.promises.at(-1);
    const covered =
      last !== undefined &&
      (last.kind === 'AppendEntriesResponse' || last.kind === 'SuspectResponse') &&
      last.kind === message.kind &&
      last.success &&
      last.to === message.to &&
      last.term === message.term &&
      last.matchIndex <= message.matchIndex;
    if (covered) this.promises.pop();
    this.promises.push(message);
  }

  restore(snapshot: SnapshotInfo): void {
    this.install = snapshot;
  }

  clear(): void {
    if (this.messages.length > 0) this.messages = [];
    if (this.promises.length > 0) this.promises = [];
    if (this.reads.length > 0) this.reads = [];
    if (this.snapshotReads.length > 0) this.snapshotReads = [];
    if (this.chunks.length > 0) this.chunks = [];
    this.install = null;
  }
}
