import type { Answer } from '../calls/answer.ts';
import type { Client } from '../client.ts';
import type { Argument } from '../requests/argument.ts';
import { textOf } from '../requests/keys.ts';
import { methodOf } from '../requests/method-names.ts';
import { type IsOwn, storedValuesOf } from '../requests/stored-values.ts';

/** Ends a write. @param value what it has stored; null if nothing */
export type EndWrite = (value: Argument | null) => void;

/** The value with which a lost held key returns: the last one that its client has written. */
export class LatestValue {
  private latest: Argument;
  private writes = 0;
  /** The number of the write that has stored `latest`. Writes may end out of order. */
  private latestWrite = 0;
  private readonly pending = new Set<Promise<void>>();

  constructor(value: Argument) {
    this.latest = value;
  }

  get value(): Argument {
    return this.latest;
  }

  /** Resolves when the writes that have begun so far have ended; null if they have. */
  get settled(): Promise<unknown> | null {
    return this.pending.size === 0 ? null : Promise.all(this.pending);
  }

  /** Notes a write at the moment when it takes its place in the order of the key. */
  begin(): EndWrite {
    const write = ++this.writes;
    let resolve: () => void;
    const ended = new Promise<void>((given) => {
      resolve = given;
    });
    this.pending.add(ended);
    return (value) => {
      if (value !== null && write > this.latestWrite)
        [this.latest, this.latestWrite] = [value, write];
      this.pending.delete(ended);
      resolve();
    };
  }
}

/** Tells the holders of a client what it writes to their keys, so that a replaced value never returns. */
export class LatestValues {
  private readonly byKey = new Map<string, Set<LatestValue>>();
  private readonly client: Client;

  constructor(client: Client) {
    this.client = client;
  }

  add(key: string, latest: LatestValue): void {
    this.byKey.set(key, (this.byKey.get(key) ?? new Set<LatestValue>()).add(latest));
  }

  remove(key: string, latest: LatestValue): void {
    const all = this.byKey.get(key);
    if (all?.delete(latest) && all.size === 0) this.byKey.delete(key);
  }

  /** Notes a write for all holders of a key. @returns null if it has none */
  begin(key: string): EndWrite | null {
    const all = this.byKey.get(key);
    if (all === undefined) return null;
    const ends = Array.from(all, (latest) => latest.begin());
    return (value) => {
      for (const end of ends) end(value);
    };
  }

  /** Notes a command that has just been sent. */
  follow(args: readonly Argument[], answer: Promise<Answer>): void {
    // The value of a further holder ends with its release, so the earlier holder keeps its own.
    if (this.byKey.size === 0 || methodOf(args) === 'map.hold') return;
    for (const { key, valueAfter } of storedValuesOf(args)) {
      const end = this.begin(textOf(key));
      if (end === null) continue;
      answer.then(
        ({ isInDoubt, reply }) => {
          const value = reply !== null || isInDoubt ? valueAfter(reply) : null;
          if (typeof value === 'function') this.readBack(key, value).then(end, () => end(null));
          else end(value);
        },
        () => end(null),
      );
    }
  }

  /** Reads what a write has stored. @returns null if the key is gone, or has a different writer's value */
  private async readBack(key: Argument, isOwn: IsOwn): Promise<Argument | null> {
    const { reply } = await this.client.ask(['GET', key], { reads: 'index' });
    return reply?.kind === 'bulk' && isOwn(textOf(reply.bytes))
      ? new Uint8Array(reply.bytes)
      : null;
  }
}
