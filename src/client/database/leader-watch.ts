import { limitArguments } from '../checks/argument-counts.ts';
import { textKeyOf } from '../checks/arguments.ts';
import { checkedOptions, listener, type OptionRules } from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import { type Leader, leaderIn } from '../lock/leader.ts';
import { Mirror } from './mirror.ts';

/** The options of `db.watchLeader`. */
export interface WatchLeaderOptions<T> {
  /** Called after each change: with the new leader, or with null if there is none. */
  readonly onChange?: (leader: Leader<T> | null) => void;
  /** Called if `onChange` has failed, or the cluster can't be followed. The watch goes on by itself.
   *  Default: a process warning. */
  readonly onProblem?: (error: Error) => void;
  /** Called when `isCurrent` has become true again, as after an outage. */
  readonly onCurrent?: () => void;
}

const OPTIONS: OptionRules<WatchLeaderOptions<unknown>> = {
  onChange: listener,
  onProblem: listener,
  onCurrent: listener,
};

/** Follows the leader of an election, as a mirror of the one key of its lock. */
export class LeaderWatch<T = unknown> {
  private mirror: Mirror<string> | null = null;
  private leader: Leader<T> | null = null;
  /** The value of the lock's key while there is a leader. It differs for each term. */
  private term: string | null = null;

  static async open<T>(
    caller: Caller,
    name: string,
    given: WatchLeaderOptions<T>,
  ): Promise<LeaderWatch<T>> {
    const prefix = textKeyOf(name, 'the name of the election');
    const { onChange, ...options } = checkedOptions('watchLeader', given, OPTIONS);
    const watch = new LeaderWatch<T>();
    watch.mirror = await Mirror.open<string>(
      { caller, prefix, isOneKey: true, parse: (text) => text },
      {
        ...options,
        onChange: ({ value }) => (watch.note(value) ? onChange?.(watch.leader) : null),
      },
    );
    watch.note(watch.mirror.get('') ?? null);
    return watch;
  }

  private constructor() {}

  /** The leader as of the last change that has arrived; null if there is none. */
  get current(): Leader<T> | null {
    return this.leader;
  }

  /** Whether the watch follows the cluster, as for a mirror. */
  get isCurrent(): boolean {
    return this.mirror?.isCurrent ?? false;
  }

  /** Stops following the election. */
  close(): void {
    this.mirror?.close();
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /** @returns whether the leader has changed. A renewal writes the same text again. */
  private note(text: string | null): boolean {
    const leader = leaderIn<T>(text);
    const term = leader === null ? null : text;
    if (term === this.term) return false;
    [this.leader, this.term] = [leader, term];
    return true;
  }
}

limitArguments('leaderWatch', LeaderWatch.prototype, { close: 0 });
