import { settlable } from '../../base/settlable.ts';
import type { Caller } from '../context/caller.ts';
import type { Condition, Written } from './revision-key.ts';

/** A value as JSON, with its schema check if that is still pending. */
export interface Encoded {
  readonly text: string;
  readonly check: Promise<unknown> | undefined;
}

/** A held key that hasn't been released. Its calls take effect in their order. */
export interface Holder {
  written(): Written | null;
  /** @returns false if the condition doesn't hold, or would have to be checked against another's value */
  replace(value: Encoded, allows: Condition | null): Promise<boolean>;
  /** @param ready the deletion waits until it has settled @returns false if the key was lost */
  release(ready: Promise<unknown>): Promise<boolean>;
}

/** The ordinary write, for a key that turns out to be another's. It must use `Caller.askDirectly`. */
type Otherwise = () => Promise<boolean>;

const ofClients = new WeakMap<Caller, Holders>();

/**
 * The held keys of a client, by their names. Maps write these keys through their holders, because an
 * ordinary write would take the key from its holder, as another client's does.
 */
export class Holders {
  private readonly caller: Caller;
  /** A program may call `hold` for one key several times. */
  private readonly byKey = new Map<string, Set<Holder>>();

  private constructor(caller: Caller) {
    this.caller = caller;
  }

  static of(caller: Caller): Holders {
    if (!ofClients.has(caller)) ofClients.set(caller, new Holders(caller));
    return ofClients.get(caller)!;
  }

  add(key: string, holder: Holder): void {
    this.byKey.set(key, (this.byKey.get(key) ?? new Set<Holder>()).add(holder));
  }

  remove(key: string, holder: Holder): void {
    const holders = this.byKey.get(key);
    if (holders?.delete(holder) && holders.size === 0) this.byKey.delete(key);
  }

  has(key: string): boolean {
    return this.byKey.has(key);
  }

  /** Writes a key that `has` a holder. @returns whether it was written */
  set(
    key: string,
    { check, text }: Encoded,
    allows: Condition | null,
    otherwise: Otherwise,
  ): Promise<boolean> {
    const write = (ready: Promise<void>) =>
      this.latest(key).replace({ text, check: ready }, allows);
    const written = this.inOrder(key, check, write, otherwise);
    // An asynchronous schema may itself wait for a release.
    if (check === undefined) this.caller.releases.follow(written);
    return written;
  }

  /** Releases all holders of a key, so that none brings it back. @returns whether it was deleted */
  release(key: string, otherwise: Otherwise = async () => false): Promise<boolean> {
    const holders = [...(this.byKey.get(key) ?? [])];
    const release = async (ready: Promise<void>) =>
      (await Promise.all(holders.map((holder) => holder.release(ready)))).includes(true);
    return this.inOrder(key, undefined, release, otherwise);
  }

  /** Runs a deletion with a condition, and releases the holders only if it succeeds. */
  async releaseIf(key: string, deletion: () => Promise<boolean>): Promise<boolean> {
    const isDeleted = await deletion();
    // The key is gone, even if the cluster can't confirm that again.
    if (isDeleted && this.has(key)) await this.release(key).catch(() => false);
    return isDeleted;
  }

  /**
   * Commits an update of a key that `has` a holder. It compares values, because each renewal changes the
   * revision. Null stands for an absent key.
   * @param commit the ordinary commit
   * @returns false after a conflict
   */
  async update(
    key: string,
    old: string | null,
    text: string | null,
    commit: () => Promise<boolean>,
  ): Promise<boolean> {
    if (text === null) return await this.releaseIf(key, commit);
    const isUnchanged: Condition = (present) => (present?.text ?? null) === old;
    const value = { text, check: undefined };
    return (await this.set(key, value, isUnchanged, async () => false)) || (await commit());
  }

  /** The holder that has written the key last. */
  private latest(key: string): Holder {
    const revisionOf = (holder: Holder) => holder.written()?.revision ?? 0;
    return [...this.byKey.get(key)!].reduce((a, b) => (revisionOf(a) > revisionOf(b) ? a : b));
  }

  /** Gives a write its position both among the holder's calls, and among the client's on that key. */
  private inOrder(
    key: string,
    check: Promise<unknown> | undefined,
    write: (ready: Promise<void>) => Promise<boolean>,
    otherwise: Otherwise,
  ): Promise<boolean> {
    const started = settlable();
    const result: Promise<boolean> = this.caller.exclusively(key, check, async () => {
      started.resolve();
      await started.promise;
      return (await written) || (await otherwise());
    });
    // If the task never starts, as for an invalid value, the write gets its error.
    const ready = Promise.race([started.promise, result.then(() => {})]);
    ready.catch(() => {});
    const written = write(ready);
    written.catch(() => {});
    return result;
  }
}
