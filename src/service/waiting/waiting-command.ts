import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { unpack } from '../../base/replies/packed-reply.ts';
import { integer, NULL, NULL_ARRAY, type Reply } from '../../base/replies/reply.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { PAGE_BYTES_MIN, roughReplyBytes } from '../../kv/commands/reply-size.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { commandSlot } from '../../protocol/commands/command-table.ts';
import type { ErrorReply } from '../../protocol/errors.ts';
import type { RequestingClient, RequestParts, Services } from '../caller/client.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import { HEAP } from '../requests/heap-use.ts';
import { newRequest } from '../requests/new-request.ts';
import { readLevelOf } from '../requests/read-level.ts';
import { redirectFormOf } from '../requests/redirects.ts';
import { noLeader } from '../requests/refusals.ts';
import { type Request, type Requester, withdrawn } from '../requests/request.ts';
import { routeOf } from '../requests/route.ts';
import { type Demand, demandOf } from './demand.ts';
import type { Ticket } from './tickets.ts';
import type { Waiter, WaitQueue } from './wait-queues.ts';
import type { WaitingCommands } from './waiting-commands.ts';

/** A blocking command as the client has sent it. */
export interface BlockingCommand {
  readonly spec: ReplicatedCommand;
  readonly args: readonly Uint8Array[];
  readonly inline: boolean;
  readonly demand: Demand;
  /** False in ONCE WAIT: the client makes the attempts itself. */
  readonly takes: boolean;
  /** For a gateway's ONCE WAIT, the ticket that represents it in the queues; otherwise null. */
  readonly ticket: Ticket | null;
}

/** The replies of ONCE WAIT. */
export const MAY_FIND = integer(1);
const TIMED_OUT = integer(0);

/**
 * A `$` among the arguments of XREAD, and its stream. It stands for the ID that was the last one
 * when the command arrived.
 */
interface LastId {
  readonly at: number;
  readonly key: Uint8Array;
}

function lastIdsIn({ args, spec }: BlockingCommand): readonly LastId[] {
  const places = spec.name === 'xread' ? keyPlaces(spec.keys, args) : [];
  return places
    .map((at) => ({ at: at + places.length, key: args[at]! }))
    .filter(({ at }) => byteString(args[at]!) === '$');
}

/** The arguments of an XREAD that returns only the last entry of each stream with a `$`. */
function lastEntries(
  { args, spec }: BlockingCommand,
  lastIds: readonly LastId[],
): readonly Uint8Array[] {
  const asking = [...args];
  const places = keyPlaces(spec.keys, args);
  for (const at of places) asking[at + places.length] = bytesOf('$');
  for (const { at } of lastIds) asking[at] = bytesOf('+');
  return asking;
}

function firstOf(reply: Reply | undefined): Reply | undefined {
  const list = reply && unpack(reply);
  return list?.kind === 'array' ? list.items[0] : undefined;
}

/** The ID of the last entry of each stream in the reply to XREAD, by key. */
function lastIdsFound(reply: Reply): ReadonlyMap<string, string> {
  const streams = unpack(reply);
  const ids = new Map<string, string>();
  for (const [key, entries] of streams.kind === 'by-key' ? streams.entries : []) {
    const id = firstOf(firstOf(entries));
    if (key.kind === 'bulk' && id?.kind === 'bulk') ids.set(key.bytes, id.bytes);
  }
  return ids;
}

/** The queue of a consumer group has the group's name twice. */
const heapBytesOf = ([key, want]: Demand['wants'][number]): number =>
  HEAP.awaitedKey + key.length + ('group' in want ? HEAP.awaitedKey + 2 * want.group.length : 0);

/**
 * - `untried`: no attempt has found the keys empty yet, so a timeout can't be answered with "nothing".
 * - `blocked`: an attempt has found nothing.
 * - `over`: the command has its reply, or its client is gone. An attempt may still be in flight.
 */
type WaitState = 'untried' | 'blocked' | 'over';

/**
 * A blocking command, such as BLPOP, from its arrival to its reply. The log holds only the
 * non-blocking form. This node submits that form as an *attempt*, like any other request. If it
 * finds nothing, the command waits here until `WaitingCommands` sees one of its keys change, and
 * tries again.
 */
export class WaitingCommand implements Deferred, Requester, Waiter {
  readonly isWork = false;
  readonly isBlocking = true;
  readonly wakeAtMs = Number.POSITIVE_INFINITY;
  readonly bytes: number;
  readonly heapBytes: number;
  readonly client: RequestingClient;
  command: BlockingCommand;
  queues: readonly WaitQueue[] = [];
  lastWriteIndex: Index = INDEX_ZERO;
  /** The `$` arguments whose IDs aren't known yet. */
  private lastIds: readonly LastId[];
  /** The attempt in flight; null if there is none. */
  private attempt: Request | null = null;
  /** A key has changed since the attempt began. */
  private hasEvents = false;
  private state: WaitState = 'untried';
  /** Why the wait ends after the current attempt: it has timed out, or the client has half-closed the
   *  connection and may be gone. Null if the wait continues. */
  private ending: 'timeout' | 'input-ended' | null = null;
  /** The reply if the command times out. */
  private nothing: Reply = NULL_ARRAY;
  private reply: Reply | null = null;
  private readonly services: Services<RequestParts>;
  private readonly others: WaitingCommands;

  constructor(
    client: RequestingClient,
    services: Services<RequestParts>,
    others: WaitingCommands,
    command: BlockingCommand,
  ) {
    this.client = client;
    this.services = services;
    this.others = others;
    this.command = command;
    this.lastIds = lastIdsIn(command);
    if (!command.takes) {
      this.state = command.ticket?.hasFoundNothing === false ? 'untried' : 'blocked';
      this.nothing = TIMED_OUT;
    }
    this.bytes = command.args.reduce((sum, { length }) => sum + length, 0);
    this.heapBytes = command.demand.wants.reduce((sum, want) => sum + heapBytesOf(want), 0);
  }

  get demand(): Demand {
    return this.command.demand;
  }

  get portion(): number {
    return this.command.demand.portion;
  }

  /** Whether ONCE WAIT has told its client to make an attempt. */
  get mayFind(): boolean {
    return this.reply === MAY_FIND;
  }

  get isTrying(): boolean {
    return this.attempt !== null;
  }

  private get isOver(): boolean {
    return this.state === 'over';
  }

  get isFirstTry(): boolean {
    return this.isTrying && this.state === 'untried';
  }

  get pop(): 'waits' | 'took' | null {
    const { command, reply } = this;
    if (command.spec.isRead || !command.takes || this.isTrying) return null;
    if (reply === null) return 'waits';
    return reply === this.nothing || reply.kind === 'error' ? null : 'took';
  }

  get hasWaitedInVain(): boolean {
    return this.reply === this.nothing;
  }

  wake(): void {
    if (this.isTrying) this.hasEvents = true;
    else this.try();
  }

  try(): void {
    if (this.isTrying || this.isOver) {
      this.violated('a blocking command would take a second element');
      return;
    }
    const { client, services } = this;
    const { inline, spec, args: given, ticket } = this.command;
    this.hasEvents = false;
    // The user may have lost the permission during the wait.
    const refusal = client.identity.refusalTo(spec, given);
    if (refusal === null && !this.command.takes) {
      if (ticket === null) this.others.recheckLater(this);
      else ticket.isDue = this.ending === 'timeout' && !ticket.hasFoundNothing;
      this.end(services.view.leader === null ? noLeader(services.view) : MAY_FIND);
      return;
    }
    const args = this.lastIds.length === 0 ? given : lastEntries(this.command, this.lastIds);
    const request = refusal ?? newRequest(client, services, spec, args, inline, null, this);
    if ('kind' in request) {
      // This command fails, but may have been woken for an element. Let another waiting command take that
      // element.
      this.others.recheck(this);
      this.end(request);
      return;
    }
    this.attempt = request;
    this.others.began(this);
    services.router.submit(request, spec, args);
  }

  /** Called with the reply to the attempt. */
  answered(request: Request): void {
    this.services.router.answered(request);
    this.attempt = null;
    const reply = request.isWithdrawn && request.reply === withdrawn ? NULL : request.reply!;
    if (this.lastIds.length > 0 && reply.kind !== 'error' && !this.isOver) {
      this.learnLastIds(reply);
      if (this.ending === 'input-ended') this.end(this.nothing);
      else this.try();
      return;
    }
    const isNothing = reply.kind === 'null' || reply.kind === 'null-array';
    // Check the keys again if one of them may still have an element for which no other waiting command
    // was woken.
    const mayBeLeft =
      this.hasEvents || request.isWithdrawn || (!isNothing && this.demand.wants.length > 1);
    if (mayBeLeft || reply.kind === 'error') this.others.recheck(this);
    if (this.isOver) return;
    if (isNothing) {
      this.state = 'blocked';
      if (!this.command.spec.isRead) this.others.foundNothing();
      if (this.ending !== null) this.end(this.nothing);
      else this.others.paused(this, request.level !== 'stale');
      return;
    }
    const isUndone = clusterErrorCode(reply) === 'NOTAPPLIED';
    if (isUndone && this.ending !== 'input-ended') this.try();
    else this.end(reply);
  }

  /**
   * Replaces each `$` by the ID that an attempt has found.
   * @param found a null reply if the streams are empty
   */
  private learnLastIds(found: Reply): void {
    const { command, lastIds, services } = this;
    const args = [...command.args];
    // A reply of about a full page may lack the last streams, which are then asked again.
    const isCut = roughReplyBytes(found) > PAGE_BYTES_MIN / 2;
    const ids = lastIdsFound(found);
    this.lastIds = lastIds.filter(({ at, key }) => {
      const id = ids.get(byteString(key));
      if (id === undefined && isCut) return true;
      args[at] = bytesOf(id ?? '0-0');
      return false;
    });
    const parsed = command.spec.parse(args, services.limits);
    if (parsed.kind === 'error') return;
    const demand = demandOf(command.spec, args, parsed, this.client.settings.database);
    this.command = { ...command, args, demand };
    this.others.enqueue(this);
  }

  /** Called at the timeout. The null reply is only correct after an attempt has found nothing, so a
   *  command that has made no attempt makes one first. */
  expire(): void {
    this.ending ??= 'timeout';
    if (this.isTrying || this.isOver) return;
    if (this.state === 'blocked') this.end(this.nothing);
    else this.try();
  }

  /**
   * Called when the leader may have changed. Redirects the client if this node can't serve it any
   * more.
   */
  leaderChanged(): void {
    const { client, command, services } = this;
    if (routeOf(client, services) === 'proxy') return;
    // A read that needs no log entry isn't redirected, because this node answers it whichever node leads.
    if (command.spec.isRead && readLevelOf(client, services, null) !== 'log') return;
    const slot = commandSlot(command.spec, command.args);
    const elsewhere = services.router.redirectTo(redirectFormOf(client, command.inline), slot);
    if (elsewhere !== null) this.end(elsewhere);
  }

  private end(reply: Reply): void {
    if (this.isOver) return;
    this.state = 'over';
    this.reply = reply;
    if (reply === MAY_FIND && this.command.ticket !== null)
      this.client.activity.sent.expectAttempt();
    this.others.ended(this);
  }

  // The methods of `Deferred`, which the client's connection calls.

  /** There is nothing to do: `WaitingCommands` has scheduled the command since `begin`. */
  schedule(): void {}

  proceed(): Reply | null {
    return this.reply;
  }

  endWait(instead: ErrorReply | null = null): void {
    if (instead !== null || !this.command.takes) this.nothing = instead ?? NULL_ARRAY;
    if (!this.command.takes) this.end(this.nothing);
    this.expire();
  }

  /**
   * The client has closed its side and may not read its reply, so no further element is taken for
   * it. An attempt that is already in the log still counts.
   */
  endInput(): void {
    this.ending = 'input-ended';
    if (this.attempt === null) this.end(this.nothing);
    else this.attempt.withdraw();
  }

  /** The connection is closed, so no element may be taken for this command. */
  abandon(): void {
    if (this.isOver) return;
    this.state = 'over';
    this.attempt?.withdraw();
    this.others.left(this);
  }

  // The methods of `Requester`, which this command's attempts call.

  get lastIndex(): Index {
    return this.client.requester.lastIndex;
  }

  set lastIndex(index: Index) {
    this.client.requester.lastIndex = index;
  }

  get origin(): Requester['origin'] {
    return this.client.requester.origin;
  }

  get sender(): Requester['sender'] {
    return this.client.requester.sender;
  }

  get needsOutcome(): Requester['needsOutcome'] {
    return this.client.requester.needsOutcome;
  }

  get counts(): Requester['counts'] {
    return this.client.requester.counts;
  }

  violated(invariant: string): void {
    this.client.requester.violated(invariant);
  }

  fallbackOf(request: Request, refusal: ErrorReply): ErrorReply {
    return this.client.requester.fallbackOf(request, refusal);
  }
}
