import { byteString, bytesOf } from '../../base/bytes.ts';
import type { Reply } from '../../base/reply.ts';
import { ValueType } from '../../kv/collections/value-type.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import type { Timer } from '../../platform/clock.ts';
import type { RequestingClient, RequestParts, Services } from '../clients/client.ts';
import { routeOf } from '../requests/route.ts';
import type { ServiceContext } from '../service-context.ts';
import { WaitingCommand } from './waiting-command.ts';

/**
 * Schedules the blocking commands of this node's clients. Each key has a queue of the commands that
 * wait for it, oldest first. When a key gets N elements, the first N commands are woken, and each
 * tries to take one through the log. So waiting causes no log entries.
 *
 * No element is overlooked: either an attempt began after the element arrived, or the key is
 * checked again when an earlier attempt ends.
 */
export class WaitingCommands {
  private readonly context: ServiceContext;
  /** The waiting commands of each key, oldest first. */
  private readonly queues = new Map<string, Set<WaitingCommand>>();
  /** The commands without an attempt in flight. */
  private readonly idle = new Set<WaitingCommand>();
  /** The idle commands whose next attempt needs a leader. */
  private readonly dependent = new Set<WaitingCommand>();
  private readonly timers = new Map<WaitingCommand, Timer>();
  /** The keys to look at in this turn, besides those that have changed. */
  private toCheck = new Set<string>();
  private due: WaitingCommand[] = [];
  /** The commands whose clients have to act: they have their reply, or have begun to wait. */
  private toProceed: WaitingCommand[] = [];

  constructor(context: ServiceContext) {
    this.context = context;
  }

  /** How many keys clients are waiting for. */
  get keyCount(): number {
    return this.queues.size;
  }

  /**
   * Starts a blocking command.
   * @param args valid only during this call
   * @returns the command, or an error about its arguments
   */
  begin(
    client: RequestingClient,
    services: Services<RequestParts>,
    spec: ReplicatedCommand,
    args: readonly Uint8Array[],
    inline: boolean,
  ): WaitingCommand | Reply {
    const { clock } = this.context.options;
    const kept = args.map((arg) => arg.slice());
    const parsed = spec.parse(kept, services.limits);
    if (parsed.kind === 'error') return parsed;
    const { keysMax, type } = spec.waiting!;
    const places = keyPlaces(spec.keys, kept).slice(0, keysMax);
    const keys = [...new Set(places.map((at) => byteString(kept[at]!)))];
    const command = { spec, args: kept, parsed, inline, keys, type };
    const waits = new WaitingCommand(client, services, this, command);
    const { machine, view } = this.context;
    // Earlier commands wait for all these keys, so the keys are empty and those commands are served
    // first. Only a key of another type needs an attempt, to get its error.
    const isBehind =
      type !== ValueType.Stream &&
      (view.role === 'leader' || routeOf(client, services) === 'proxy') &&
      keys.every((key) => this.queues.has(key) && !machine.hasOtherType(bytesOf(key), type));
    for (const key of keys) this.enqueue(key, waits);
    const timeoutMs = spec.waiting!.timeoutMs(kept);
    if (timeoutMs !== null && timeoutMs < Number.POSITIVE_INFINITY) {
      const timer = clock.timer(clock.now() + timeoutMs, () => {
        this.due.push(waits);
        this.context.turns.soon();
      });
      this.timers.set(waits, timer);
    }
    if (isBehind) {
      this.paused(waits, true);
      this.recheck(waits);
    } else waits.try();
    return waits;
  }

  private enqueue(key: string, waits: WaitingCommand): void {
    const queue = this.queues.get(key);
    if (queue !== undefined) queue.add(waits);
    else {
      this.queues.set(key, new Set([waits]));
      this.context.machine.awaitedKeys.names.add(key);
    }
  }

  // The methods that a `WaitingCommand` calls.

  began(waits: WaitingCommand): void {
    this.idle.delete(waits);
    this.dependent.delete(waits);
  }

  paused(waits: WaitingCommand, needsLeader: boolean): void {
    this.idle.add(waits);
    if (needsLeader) this.dependent.add(waits);
    this.toProceed.push(waits);
  }

  /**
   * Checks the command's keys again in this turn, because another command may find an element
   * there.
   */
  recheck({ command }: WaitingCommand): void {
    for (const key of command.keys) this.toCheck.add(key);
    this.context.turns.soon();
  }

  ended(waits: WaitingCommand): void {
    this.left(waits);
    this.toProceed.push(waits);
    this.context.turns.soon();
  }

  left(waits: WaitingCommand): void {
    this.began(waits);
    this.timers.get(waits)?.cancel();
    this.timers.delete(waits);
    for (const key of waits.command.keys) {
      const queue = this.queues.get(key);
      if (queue?.delete(waits) !== true || queue.size > 0) continue;
      this.queues.delete(key);
      this.context.machine.awaitedKeys.names.delete(key);
    }
  }

  // The methods that the node calls in its turns and on events.

  /** Called when this node has learned of a new leader, or lost the old one. */
  leaderMayHaveChanged(): void {
    for (const waits of this.idle) waits.leaderChanged();
  }

  /** Called when a snapshot has replaced the state, so any key may have changed. */
  stateReplaced(): void {
    for (const key of this.queues.keys()) this.toCheck.add(key);
  }

  /** When a turn is needed, even if nothing happens. */
  get nextDeadlineMs(): number {
    return this.dependent.size === 0 ? Number.POSITIVE_INFINITY : this.context.view.hopefulUntilMs;
  }

  /** Starts an attempt for each command whose key has changed, or whose time is up. */
  run(nowMs: number): void {
    const { awaitedKeys } = this.context.machine;
    if (awaitedKeys.hasChanged) for (const key of awaitedKeys.take()) this.serve(key);
    if (this.toCheck.size > 0) {
      const keys = this.toCheck;
      this.toCheck = new Set();
      for (const key of keys) this.serve(key);
    }
    if (this.due.length > 0) {
      const { due } = this;
      this.due = [];
      for (const waits of due) waits.expire();
    }
    // The wait for a leader has timed out. Each command makes an attempt, which fails with the error for
    // its client.
    if (nowMs >= this.nextDeadlineMs) for (const waits of this.dependent) waits.try();
  }

  /** Wakes as many commands as the key has elements, or those for which a stream has entries. */
  private serve(key: string): void {
    const queue = this.queues.get(key);
    if (queue === undefined) return;
    const { machine } = this.context;
    const found = machine.elementsOf(bytesOf(key));
    let left = found.count;
    const groups = new Set<string>();
    for (const waits of queue) {
      const { parsed, type } = waits.command;
      if (type === ValueType.Stream) {
        if (!machine.finds(parsed)) continue;
        // Each stream entry goes to only one consumer of a group, so only one is woken.
        const group = parsed.kind === 'xreadgroup' ? byteString(parsed.group) : null;
        if (group !== null && groups.has(group)) continue;
        if (group !== null) groups.add(group);
        waits.wake();
      } else if (left === 0) return;
      else if (type === found.type) {
        left--;
        waits.wake();
      }
    }
  }

  /** Gives the clients their replies. A connection whose command waits reads its input again. */
  answer(nowMs: number): void {
    while (this.toProceed.length > 0) {
      const { toProceed } = this;
      this.toProceed = [];
      for (const { client } of toProceed) client.proceed(nowMs);
    }
  }
}
