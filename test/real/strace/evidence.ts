import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { defaultLimits } from '../../../src/base/limits.ts';
import { decodeEntry, type Entry } from '../../../src/base/log/entry.ts';
import { FrameReader } from '../../../src/protocol/peer/frame-reader.ts';
import type { Message } from '../../../src/raft/messages.ts';
import { BATCH_HEADER_BYTES } from '../../../src/storage/log/batch.ts';
import { decodeSlot, SLOT_NAMES, type StateImage } from '../../../src/storage/state/hard-state.ts';
import type { Syscall } from './strace.ts';

/** Something that was durable at `sinceUs`, when its sync had returned. */
export interface Durable<T> {
  readonly what: T;
  readonly sinceUs: number;
}

/** Something that was sent, not before `atUs`. */
export interface Said<T> {
  readonly what: T;
  readonly atUs: number;
}

/** What one process synced and sent, according to its system calls. */
export class Evidence {
  /** The entries in its log. */
  readonly entries: readonly Durable<Entry>[];
  /** Its messages to peers, without handshakes. */
  readonly messages: readonly Said<Message>[];
  /** The hard states written to each of the two slots. */
  private readonly hardStates: readonly (readonly Durable<StateImage>[])[];
  private readonly calls: readonly Syscall[];

  /** @param peerPorts of all members, to distinguish peers from clients. */
  constructor(calls: readonly Syscall[], peerPorts: readonly number[]) {
    this.calls = calls;
    const batches = this.durableWrites((file) => /^wal-\d+$/.test(file));
    this.entries = batches.flatMap(({ what, sinceUs }) =>
      entriesOf(what).map((entry) => ({ what: entry, sinceUs })),
    );
    this.hardStates = SLOT_NAMES.map((slot) =>
      this.durableWrites((file) => file === slot).map(({ what, sinceUs }) => {
        const image = decodeSlot(what);
        assert.ok(typeof image === 'object', `${slot}: ${image}`);
        return { what: image, sinceUs };
      }),
    );
    this.messages = this.readMessages(peerPorts);
  }

  /** When both slots durably held a matching hard state; Infinity if never. */
  hardStateSinceUs(isLike: (image: StateImage) => boolean): number {
    const since = this.hardStates.map((slot) => {
      return slot.find(({ what }) => isLike(what))?.sinceUs ?? Number.POSITIVE_INFINITY;
    });
    return Math.max(...since);
  }

  /** What it sent to the client on this port, by write. */
  repliesTo(clientPort: number): Said<string>[] {
    return this.calls
      .filter(({ target }) => target.endsWith(`:${clientPort}]`))
      .map(({ bytes, startedUs }) => ({ what: bytes.toString('latin1'), atUs: startedUs }));
  }

  get failedSyncs(): readonly Syscall[] {
    return this.calls.filter(({ name, result }) => isSync(name) && result < 0);
  }

  /** Writes and syncs of the log and the hard state that began after this. */
  diskUseAfter(us: number): readonly Syscall[] {
    return this.calls.filter(({ target, startedUs }) => {
      return startedUs > us && /\/(wal-|state\.)[^/]*$/.test(target);
    });
  }

  private readMessages(peerPorts: readonly number[]): Said<Message>[] {
    const readers = new Map<string, FrameReader>();
    const said: Said<Message>[] = [];
    for (const { target, bytes, startedUs } of this.calls) {
      if (!peerPorts.some((port) => hasPort(target, port))) continue;
      const reader = readers.get(target) ?? new FrameReader(defaultLimits);
      readers.set(target, reader);
      reader.allowMessages();
      reader.feed(bytes);
      for (let frame = reader.next(); frame !== null; frame = reader.next()) {
        assert.ok(frame.kind !== 'Defect', `${target}: ${JSON.stringify(frame)}`);
        if ('from' in frame) said.push({ what: frame, atUs: startedUs });
      }
    }
    return said;
  }

  /** Each write to a file with this prefix. It is durable after the first sync that began later. */
  private durableWrites(isFile: (name: string) => boolean): Durable<Buffer>[] {
    const writes = this.calls.filter(({ name, target }) => {
      return name.startsWith('pwrite') && isFile(basename(target));
    });
    return writes.map((write) => {
      const sync = this.calls.find(({ name, target, result, startedUs }) => {
        const isGood = isSync(name) && result === 0 && target === write.target;
        return isGood && startedUs >= write.returnedUs;
      });
      return { what: write.bytes, sinceUs: sync?.returnedUs ?? Number.POSITIVE_INFINITY };
    });
  }
}

const isSync = (name: string) => name === 'fdatasync' || name === 'fsync';

/** The entries of a batch, up to the first record that isn't an entry. */
function entriesOf(batch: Buffer): Entry[] {
  const entries: Entry[] = [];
  for (let at = BATCH_HEADER_BYTES; at < batch.length;) {
    const entry = decodeEntry(batch, at, batch.length, defaultLimits.entryBytesMax);
    if (typeof entry === 'string') break;
    entries.push(entry);
    at += entry.record.length;
  }
  return entries;
}

/** Whether this is a TCP connection with this port on either side. */
function hasPort(target: string, port: number): boolean {
  return target.includes(`:${port}->`) || target.endsWith(`:${port}]`);
}
