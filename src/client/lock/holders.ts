import { nameOf } from '../checks/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { UNREAD } from '../context/latest-values.ts';
import { UnknownOutcomeError } from '../errors.ts';
import { textOf } from '../requests/keys.ts';
import type { Condition, RevisionKey } from './revision-key.ts';

/** A value as JSON, with its schema check if that is still pending. */
export interface Encoded {
  readonly text: string;
  readonly check: Promise<unknown> | undefined;
}

/** A held key that the program hasn't released. It stays during `end`, when handlers may write it. */
export interface Holder {
  readonly key: RevisionKey;
  /** Resolves when the holder's own calls have passed their schema; undefined if they have. */
  checked: Promise<unknown> | undefined;
  /** Notes a change at its call, so that the release follows it. @returns its result */
  track(change: Promise<boolean>): Promise<boolean>;
  /** Whether a map has deleted the key. Changes that were called after that find no holder. */
  isDeleted: boolean;
  /** Whether a map has ever tried to write the key with a longer TTL. */
  isOutlasted: boolean;
  /** Tells that a map has deleted the key, or may have. Resolves when the holder has left. */
  deleted(): Promise<void>;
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

  /** The holder that has written the key last; null if there is none, or the client refuses calls. */
  find(key: string): Holder | null {
    const holders = this.byKey.get(key);
    if (holders === undefined || !this.caller.activity.accepts('command')) return null;
    const revisionOf = (holder: Holder) => holder.key.written?.revision ?? 0;
    return [...holders].reduce((a, b) => (revisionOf(a) > revisionOf(b) ? a : b));
  }

  /** The value that `end` has deleted, for an update that stores a result with this TTL; else null. */
  textBeforeEnd(key: string, ttlMs: number): string | null {
    const holder = this.caller.activity.ending.aborted ? this.find(key) : null;
    if (holder === null || ttlMs <= holder.key.ttlMs) return null;
    const { value } = holder.key.latest;
    return value === UNREAD ? null : textOf(value);
  }

  /** Writes a key that has a holder, as `RevisionKey.replace` does. @returns whether it was written */
  set(
    key: string,
    { check, text }: Encoded,
    allows: Condition | null,
    otherwise: Otherwise,
    ttlMs = 0,
  ): Promise<boolean> {
    const { nowMs } = this.caller;
    const holder = this.find(key)!;
    const forAllHolders = async (store: () => Promise<boolean>) => {
      const end = this.caller.latestValues.begin(key);
      let isStored = false;
      try {
        isStored = await store();
        return isStored;
      } finally {
        end?.(isStored ? text : null);
      }
    };
    const replace = () => holder.key.replace(text, nowMs, allows, ttlMs);
    const write = async () =>
      (!holder.isDeleted && (await forAllHolders(replace))) || forAllHolders(otherwise);
    return this.start(key, holder, allows === null ? 'set' : 'conditional', check, write);
  }

  /** Deletes a held key, and releases it unless that is refused. @returns whether it existed */
  delete(key: string, otherwise: Otherwise): Promise<boolean> {
    const { client, nowMs, releases } = this.caller;
    const [holder, all] = [this.find(key)!, [...this.byKey.get(key)!]];
    const after = allOf(releases.afterValues(), client.pendingWrite);
    return this.start(key, holder, 'delete', undefined, async () => {
      if (holder.isDeleted) return await otherwise();
      try {
        const existed = await holder.key.delete(nowMs, after);
        for (const one of all) void one.deleted();
        return existed;
      } catch (error) {
        if (error instanceof UnknownOutcomeError) for (const one of all) void one.deleted();
        throw error;
      }
    });
  }

  /**
   * Starts a change after the earlier calls on its key. If it can't be sent immediately, later releases
   * wait for it, unless a schema is pending: that may itself wait for a release.
   */
  start(
    key: string,
    holder: Holder,
    kind: 'set' | 'conditional' | 'delete',
    check: Encoded['check'],
    run: () => Promise<boolean>,
  ): Promise<boolean> {
    const { releases, unsent } = this.caller;
    const [name, checked] = [nameOf(key), allOf(check, holder.checked)];
    const isHeldBack = kind === 'conditional' || unsent.has(name);
    const change =
      kind === 'set' ? unsent.inTurn(name, checked, run) : unsent.exclusively([name], checked, run);
    if (isHeldBack && !unsent.awaitsProgram) releases.follow(change, kind !== 'delete');
    return holder.track(change);
  }

  /** Runs a deletion with a condition, and releases the holders only if it succeeds. */
  async releaseIf(key: string, deletion: () => Promise<boolean>): Promise<boolean> {
    const isDeleted = await deletion();
    if (isDeleted) await Promise.all([...(this.byKey.get(key) ?? [])].map((one) => one.deleted()));
    return isDeleted;
  }

  /**
   * Commits an update of a key that has a holder. It compares values, because each renewal changes the
   * revision. Null stands for an absent key.
   * @param commit the ordinary commit
   * @returns false after a conflict
   */
  async update(
    key: string,
    old: string | null,
    text: string | null,
    ttlMs: number,
    commit: () => Promise<boolean>,
  ): Promise<boolean> {
    if (text === null) return await this.releaseIf(key, commit);
    const isUnchanged: Condition = (present) => (present?.text ?? null) === old;
    const value = { text, check: undefined };
    return (await this.set(key, value, isUnchanged, async () => false, ttlMs)) || (await commit());
  }
}

/** Waits for these promises; undefined if there is none. */
export const allOf = (...all: readonly unknown[]): Promise<unknown> | undefined =>
  all.some(Boolean) ? Promise.all(all) : undefined;
