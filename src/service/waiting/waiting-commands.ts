import { copyAll, loopStep } from '../../base/long-loops.ts';
import { error, type Reply } from '../../base/replies/reply.ts';
import { type KeyEvents, splitFullName } from '../../kv/changes/awaited-keys.ts';
import type { Supply } from '../../kv/commands/blocking/supply.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import type { Timer } from '../../platform/clock.ts';
import type { RequestingClient, RequestParts, Services } from '../caller/client.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { routeOf } from '../requests/route.ts';
import type { ServiceContext } from '../service-context.ts';
import { demandOf } from './demand.ts';
import { LogTime } from './log-time.ts';
import { hasRoomToWait } from './room.ts';
import { TAKE_MS, Tickets } from './tickets.ts';
import { type Waiter, type WaitQueue, WaitQueues } from './wait-queues.ts';
import { WaitingCommand } from './waiting-command.ts';

/** The shortest wait for a pending entry to become idle. It limits the rate of attempts while the
 *  log's clock stands still. */
const CLAIM_DELAY_MIN_MS = 10;

const NO_ROOM = error(
  "OOM the node's memory for blocked commands is full, and this one would hold the most. Wait for fewer keys",
);

/**
 * Schedules the blocking commands of this node's clients. The commands that wait for the same thing at a
 * key form a queue, oldest first. When the key gets N elements, as many commands are woken as can take
 * them, and each tries that through the log. So waiting causes no log entries, and a change costs nothing
 * for the commands that keep waiting.
 *
 * No element is overlooked: either an attempt began after the element arrived, or the key is
 * checked again when an earlier attempt ends.
 */
export class WaitingCommands {
  readonly tickets: Tickets;
  private readonly context: ServiceContext;
  private readonly queues: WaitQueues;
  private readonly logTime = new LogTime();
  /** The commands without an attempt in flight. */
  private readonly idle = new Set<WaitingCommand>();
  /** The idle commands whose next attempt needs a leader. */
  private readonly dependent = new Set<WaitingCommand>();
  private readonly timers = new Map<WaitingCommand, Timer>();
  /** The queues to look at in this turn, besides those whose keys have changed. */
  private toCheck = new Set<WaitQueue>();
  private due: WaitingCommand[] = [];
  /** The commands whose connections must be resumed, because they have their reply or have begun to
   *  wait. */
  private toProceed: WaitingCommand[] = [];

  constructor(context: ServiceContext) {
    this.context = context;
    const { machine, options } = context;
    const queues = new WaitQueues(machine.awaitedKeys);
    const recheck = (waiter: Waiter) => this.recheck(waiter);
    this.queues = queues;
    this.tickets = new Tickets({ clock: options.clock, machine, queues, recheck });
  }

  /** How many keys clients are waiting for. */
  get keyCount(): number {
    return this.context.machine.awaitedKeys.count;
  }

  /**
   * Starts a blocking command.
   * @param args valid only during this call
   * @param takes false for ONCE WAIT
   * @returns the command, or an error
   */
  begin(
    client: RequestingClient,
    services: Services<RequestParts>,
    spec: ReplicatedCommand,
    args: readonly Uint8Array[],
    inline: boolean,
    takes = true,
  ): WaitingCommand | Reply {
    const { clock } = this.context.options;
    if (!hasRoomToWait(client, args.length)) {
      this.tickets.drop(client);
      return NO_ROOM;
    }
    const kept = copyAll(args);
    const parsed = spec.parse(kept, services.limits);
    if (parsed.kind === 'error') return parsed;
    const demand = demandOf(spec, kept, parsed, client.settings.database);
    const ticket =
      !takes && isGatewayCommandLink(client) ? this.tickets.take(client, demand) : null;
    if (ticket?.unblockedWith) {
      this.tickets.answered(client, ticket, false);
      return ticket.unblockedWith;
    }
    const command = { spec, args: kept, inline, demand, takes, ticket };
    const waits = new WaitingCommand(client, services, this, command);
    const { machine, view } = this.context;
    // If earlier commands wait for all these keys, the keys are empty and those commands are served
    // first. So this command needs no first attempt, unless a key has another type and must cause an
    // error. A node that is still joining has nothing that would wake it.
    const isBehind =
      view.phase !== 'joining' &&
      (view.role === 'leader' || routeOf(client, services) === 'proxy') &&
      demand.wants.every(
        ([key, want]) =>
          want.kind === 'elements' &&
          this.queues.find(key, want) !== undefined &&
          !machine.hasOtherType(...splitFullName(key), want.type),
      );
    if (ticket === null) this.enqueue(waits);
    else ticket.arrive(waits);
    const timeoutMs = spec.waiting!.timeoutMs(kept);
    if (timeoutMs !== null && timeoutMs < Number.POSITIVE_INFINITY) {
      const timer = clock.timer(clock.now() + timeoutMs, () => {
        this.due.push(waits);
        this.context.turns.soon();
      });
      this.timers.set(waits, timer);
    }
    if (isBehind || !takes) {
      this.paused(waits, true);
      this.recheck(waits);
      if (!takes) waits.leaderChanged();
    } else waits.try();
    return waits;
  }

  // The methods that a `WaitingCommand` calls.

  /** Moves a command from its current queues to those for the keys that it waits for. */
  enqueue(waits: WaitingCommand): void {
    this.queues.leaveAll(waits);
    this.queues.joinAll(waits);
  }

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
  recheck({ demand }: Waiter): void {
    // The queues are looked up again, because a command that has ended is in no queue, and its former
    // queues may have been replaced.
    for (const [key, want] of demand.wants) {
      const queue = this.queues.find(key, want);
      if (queue !== undefined) this.toCheck.add(queue);
    }
    this.context.turns.soon();
  }

  /** Called when a client is told to make an attempt, which it may never do. */
  recheckLater(waits: WaitingCommand): void {
    const { clock } = this.context.options;
    clock.timer(clock.now() + TAKE_MS, () => this.recheck(waits));
  }

  /** Called when an attempt through the log has found nothing. */
  foundNothing(): void {
    this.logTime.confirm(this.context.options.clock.now());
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
    this.queues.leaveAll(waits);
    const { ticket } = waits.command;
    if (ticket !== null) this.tickets.answered(waits.client, ticket, waits.mayFind);
  }

  // The methods that the node calls in its turns and on events.

  /** Called when this node has learned of a new leader, or lost the old one. */
  leaderMayHaveChanged(): void {
    for (const waits of this.idle) waits.leaderChanged();
  }

  /** Called when a snapshot has replaced the state, so any key may have changed. */
  stateReplaced(): void {
    for (const queue of this.queues.all) this.toCheck.add(queue);
  }

  /** When a turn is needed, even if nothing happens. */
  get nextDeadlineMs(): number {
    return this.dependent.size === 0 ? Number.POSITIVE_INFINITY : this.context.view.hopefulUntilMs;
  }

  /** Starts an attempt for each command whose key has changed, or whose time is up. */
  run(nowMs: number): void {
    const { machine } = this.context;
    this.logTime.observe(machine.clockMs, nowMs);
    if (machine.awaitedKeys.hasChanged) this.serveChanged(machine.awaitedKeys.take(), nowMs);
    if (this.toCheck.size > 0) {
      const queues = this.toCheck;
      this.toCheck = new Set();
      for (const queue of queues)
        this.serve(queue, machine.supplyOf(...splitFullName(queue.key)).for(queue.want), nowMs);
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

  private serveChanged(events: KeyEvents | 'all', nowMs: number): void {
    if (events === 'all') {
      this.stateReplaced();
      return;
    }
    for (const [key, groups] of events) {
      const supply = this.context.machine.supplyOf(...splitFullName(key));
      for (const queue of this.queues.concernedBy(key, groups))
        this.serve(queue, supply.for(queue.want), nowMs);
    }
  }

  /** Wakes as many commands of a queue as its key can serve. */
  private serve(queue: WaitQueue, { count, claimableAtMs }: Supply, nowMs: number): void {
    loopStep();
    const claimDelayMs = claimableAtMs - this.logTime.estimate(nowMs);
    this.checkAfter(queue, claimDelayMs, nowMs);
    // If a pending entry can be claimed, at least one command is woken. Its claim changes the key, which
    // wakes the next command if more can be claimed.
    let left = claimDelayMs <= 0 ? Math.max(count, 1) : count;
    for (const waiter of queue.waiters) {
      if (left <= 0) return;
      left -= waiter.portion;
      waiter.wake();
    }
  }

  /** Replaces the timer of a queue. It needs one only if a pending entry will become claimable. */
  private checkAfter(queue: WaitQueue, delayMs: number, nowMs: number): void {
    queue.claimTimer?.cancel();
    queue.claimTimer = null;
    if (delayMs <= 0 || delayMs === Number.POSITIVE_INFINITY || queue.waiters.size === 0) return;
    const { options, turns } = this.context;
    queue.claimTimer = options.clock.timer(nowMs + Math.max(delayMs, CLAIM_DELAY_MIN_MS), () => {
      this.toCheck.add(queue);
      turns.soon();
    });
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
