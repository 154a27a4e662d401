import { nameOf } from '../context/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { UnknownOutcomeError } from '../errors.ts';
import type { Condition, RevisionKey } from './revision-key.ts';

/** A value as JSON, with its schema check if that is still pending. */
export interface Encoded {
  readonly text: string;
  readonly check: Promise<unknown> | undefined;
}

/** A held key that hasn't been released. */
export interface Holder {
  readonly key: RevisionKey;
  /** Resolves when the holder's own calls have passed their schema; undefined if they have. */
  checked(): Promise<unknown> | undefined;
  /** Notes a change at its call, so that the release follows it. @returns its result */
  track(change: Promise<boolean>): Promise<boolean>;
  /** Whether a map has deleted the key. Changes that were called after that find no holder. */
  isDeleted(): boolean;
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

  has(key: string): boolean {
    return this.byKey.has(key);
  }

  /** The TTL of a key that `has` a holder. */
  ttlMsOf(key: string): number {
    return this.latest(key).key.ttlMs;
  }

  /** Writes a key that `has` a holder. @returns whether it was written */
  set(
    key: string,
    { check, text }: Encoded,
    allows: Condition | null,
    otherwise: Otherwise,
  ): Promise<boolean> {
    const { nowMs, unsent } = this.caller;
    const holder = this.latest(key);
    const checked = allOf(check, holder.checked());
    const write = async () => {
      if (holder.isDeleted()) return await otherwise();
      return (await holder.key.replace(text, nowMs, allows)) || (await otherwise());
    };
    return holder.track(
      this.beforeReleases(key, allows === null ? 'set' : 'conditional', () =>
        allows === null
          ? unsent.inTurn(nameOf(key), checked, write)
          : unsent.exclusively([nameOf(key)], checked, write),
      ),
    );
  }

  /** Deletes a key that `has` a holder, and releases it unless that is refused. @returns whether it existed */
  delete(key: string, otherwise: Otherwise): Promise<boolean> {
    const { client, nowMs, releases, unsent } = this.caller;
    const [holder, all] = [this.latest(key), [...this.byKey.get(key)!]];
    const checked = holder.checked();
    const after = allOf(releases.pendingValues, client.pendingWrite);
    const deletion = async () => {
      if (holder.isDeleted()) return await otherwise();
      try {
        const existed = await holder.key.delete(nowMs, after);
        for (const one of all) void one.deleted();
        return existed;
      } catch (error) {
        if (error instanceof UnknownOutcomeError) for (const one of all) void one.deleted();
        throw error;
      }
    };
    return holder.track(
      this.beforeReleases(key, 'delete', () =>
        unsent.exclusively([nameOf(key)], checked, deletion),
      ),
    );
  }

  /**
   * Starts a change. If it can't be sent at once, later releases wait for it, unless a schema is pending:
   * that may itself wait for a release.
   */
  beforeReleases(
    key: string,
    kind: 'set' | 'conditional' | 'delete',
    start: () => Promise<boolean>,
  ): Promise<boolean> {
    const { releases, unsent } = this.caller;
    const isHeldBack = unsent.has(nameOf(key));
    const change = start();
    if ((kind === 'conditional' || isHeldBack) && !unsent.awaitsProgram)
      releases.follow(change, kind !== 'delete');
    return change;
  }

  /** Runs a deletion with a condition, and releases the holders only if it succeeds. */
  async releaseIf(key: string, deletion: () => Promise<boolean>): Promise<boolean> {
    const isDeleted = await deletion();
    if (isDeleted) await Promise.all([...(this.byKey.get(key) ?? [])].map((one) => one.deleted()));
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
    const revisionOf = (holder: Holder) => holder.key.written?.revision ?? 0;
    return [...this.byKey.get(key)!].reduce((a, b) => (revisionOf(a) > revisionOf(b) ? a : b));
  }
}

/** Waits for these promises; undefined if there is none. */
function allOf(...all: (Promise<unknown> | null | undefined)[]): Promise<unknown> | undefined {
  return all.some(Boolean) ? Promise.all(all) : undefined;
}
