import { unreachable } from '../../base/assert.ts';
import { byteString } from '../../base/bytes/bytes.ts';
import { ChurnMap } from '../../base/churn-map.ts';
import { loopStep } from '../../base/long-loops.ts';
import type { AwaitedKeys } from '../../kv/changes/awaited-keys.ts';
import type { Want } from '../../kv/commands/blocking/supply.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Demand } from './demand.ts';

/** A blocking command, or the ticket of a gateway's client. */
export interface Waiter {
  readonly demand: Demand;
  /** How many of a key's elements are reserved for this waiter when it is woken. */
  readonly portion: number;
  /** The queues that it has joined. `WaitQueues` sets them. */
  queues: readonly WaitQueue[];
  /** Called when one of its keys may have an element for it. */
  wake(): void;
}

/** The blocking commands that wait for the same thing at one key. One check of the key serves all of
 *  them. */
export interface WaitQueue {
  readonly key: string;
  readonly want: Want;
  /** Oldest first. A queue is removed when it becomes empty. */
  readonly waiters: Set<Waiter>;
  /** Fires when a pending entry has been idle long enough for XREADGROUP … CLAIM. */
  claimTimer: Timer | null;
}

interface KeyQueues {
  readonly byWant: Map<string, WaitQueue>;
  /** The queues of each consumer group; null until there is one. */
  byGroup: Map<string, Set<WaitQueue>> | null;
}

/** Encodes what a command waits for as a text, so that commands that wait for the same thing share a
 *  queue. */
function nameOf(want: Want): string {
  switch (want.kind) {
    case 'elements':
      return `elements ${want.type}`;
    case 'entries':
      return `entries ${want.after}`;
    case 'deliveries':
      return `deliveries ${byteString(want.group)}`;
    case 'claims':
      return `claims ${want.minIdleMs} ${byteString(want.group)}`;
    default:
      return unreachable(want);
  }
}

/** All queues of a node, by key. It tells the state machine which keys are awaited. */
export class WaitQueues {
  private readonly byKey = new ChurnMap<string, KeyQueues>();
  private readonly queues = new Set<WaitQueue>();
  private readonly awaitedKeys: AwaitedKeys;

  constructor(awaitedKeys: AwaitedKeys) {
    this.awaitedKeys = awaitedKeys;
  }

  get all(): Iterable<WaitQueue> {
    return this.queues;
  }

  find(key: string, want: Want): WaitQueue | undefined {
    loopStep();
    return this.byKey.get(key)?.byWant.get(nameOf(want));
  }

  /**
   * The queues that must be checked after a change of a key.
   * @param groups the consumer groups that the change affects, as in `KeyEvents`
   */
  concernedBy(key: string, groups: ReadonlySet<string> | 'all'): readonly WaitQueue[] {
    const own = this.byKey.get(key);
    if (own === undefined) return [];
    if (groups === 'all') return [...own.byWant.values()];
    return [...groups].flatMap((group) => [...(own.byGroup?.get(group) ?? [])]);
  }

  areSame({ wants }: Demand, { wants: others }: Demand): boolean {
    const isSame = ([key, want]: Demand['wants'][number], at: number) =>
      key === others[at]![0] && nameOf(want) === nameOf(others[at]![1]);
    return wants.length === others.length && wants.every(isSame);
  }

  /** Puts a waiter at the end of the queues for its keys. */
  joinAll(waiter: Waiter): void {
    waiter.queues = waiter.demand.wants.map(([key, want]) => this.join(key, want, waiter));
  }

  leaveAll(waiter: Waiter): void {
    for (const queue of waiter.queues) this.leave(queue, waiter);
    waiter.queues = [];
  }

  private join(key: string, want: Want, waiter: Waiter): WaitQueue {
    loopStep();
    let own = this.byKey.get(key);
    if (own === undefined) {
      own = { byWant: new Map(), byGroup: null };
      this.byKey.set(key, own);
      this.awaitedKeys.add(key);
    }
    const name = nameOf(want);
    let queue = own.byWant.get(name);
    if (queue === undefined) {
      queue = { key, want, waiters: new Set(), claimTimer: null };
      own.byWant.set(name, queue);
      this.queues.add(queue);
      if ('group' in want) {
        const group = byteString(want.group);
        own.byGroup ??= new Map();
        own.byGroup.set(group, (own.byGroup.get(group) ?? new Set<WaitQueue>()).add(queue));
      }
    }
    queue.waiters.add(waiter);
    return queue;
  }

  private leave(queue: WaitQueue, waiter: Waiter): void {
    const { key, waiters, want } = queue;
    if (!waiters.delete(waiter) || waiters.size > 0) return;
    queue.claimTimer?.cancel();
    this.queues.delete(queue);
    loopStep();
    const { byGroup, byWant } = this.byKey.get(key)!;
    byWant.delete(nameOf(want));
    if ('group' in want) {
      const group = byteString(want.group);
      const ofGroup = byGroup!.get(group)!;
      ofGroup.delete(queue);
      if (ofGroup.size === 0) byGroup!.delete(group);
    }
    if (byWant.size > 0) return;
    this.byKey.delete(key);
    this.awaitedKeys.delete(key);
  }
}
