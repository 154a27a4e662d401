import { present } from '../../../base/assert.ts';
import { Queue } from '../../../base/queue.ts';
import { NULL, type Reply } from '../../../base/replies/reply.ts';
import { REPLY_BYTES_PER_TURN, WORK_PER_TURN } from '../../../base/shares.ts';
import { roughReplyBytes } from '../../../kv/commands/reply-size.ts';
import type { Holder, Ledger } from '../../../ledger/ledger.ts';
import { Line } from '../../../ledger/line.ts';
import { CHECK_MS } from '../../../ledger/rules.ts';
import type { Services } from '../../caller/client.ts';
import type { Request } from '../../requests/request.ts';

/*
 * A short read can have a reply of megabytes, and its length is unknown until it has run. So a node
 * *postpones* a read if its client hasn't taken the earlier replies, or if memory is scarce, even if the
 * read is in the log already. The entry is then skipped, as on a follower.
 *
 * A postponed read runs later, on the state of that time. That is linearizable, like a read of level
 * `index`: the state has every entry up to the read's own, and only committed ones. The client's order
 * holds too, because all its unanswered commands are such reads, and no further one starts meanwhile.
 *
 * A long reply waits for memory, and so does the read after it in its pipeline. The ledger decides when
 * there is room. The reads of a client that is gone never run.
 */

/** A pipeline of ordinary replies stays below this multiple of `clientPauseOutputBytes`. */
const BEHIND_FACTOR = 2;

type Node = Services<'router' | 'slowLog'> & { readonly turns: { soon(): void } };

interface Connection extends Holder {
  readonly output: { exceeds(bytes: number): boolean };
  readonly requester: { hasPostponed: boolean };
  readonly socket: {
    readonly isOrphaned: boolean;
    readonly isStalled: boolean;
    readonly isOutputFull: boolean;
    readonly source: unknown;
  };
}

/** The postponed reads of one client, oldest first. */
interface Backlog {
  readonly connection: Connection;
  readonly requests: Queue<Request>;
  awaits: 'turn' | 'client' | 'memory';
  /** The expected length of the next reply, from a first try or the last reply; 0 unless it is long. */
  longBytes: number;
}

/** Keeps the postponed reads of all clients, and runs them. */
export class ReplyRoom {
  private readonly node: Node;
  private readonly ledger: Pick<
    Ledger<Connection>,
    'began' | 'hasStuck' | 'isScarce' | 'mayBegin'
  > & {
    computed(bytes: number): void;
  };
  private readonly backlogs = new Map<Connection, Backlog>();
  /** The backlogs that await a turn of the node. */
  private readonly ready = new Set<Backlog>();
  /** Those that await memory. */
  private readonly waiting = new Line<Backlog>();
  private checkAtMs = Number.POSITIVE_INFINITY;
  /** What this turn may still spend. */
  private bytesLeft = 0;
  private workMax = 0;
  /** The long replies that were written since `run`. */
  private writtenBytes = 0;

  constructor(node: Node, ledger: ReplyRoom['ledger']) {
    this.node = node;
    this.ledger = ledger;
  }

  /** The number of clients with postponed reads. */
  get size(): number {
    return this.backlogs.size;
  }

  /** Whether the client's reads go on only when it takes its replies. */
  awaitsClient(connection: Connection): boolean {
    return this.backlogs.get(connection)?.awaits === 'client';
  }

  /** Whether the client's next reply, if it is long, couldn't be sent now, or would delay later
   *  entries. */
  isShortFor({ output, socket }: Connection): boolean {
    const behindBytes = BEHIND_FACTOR * this.node.limits.clientPauseOutputBytes;
    const isClientBehind = output.exceeds(behindBytes) || socket.isStalled || socket.isOrphaned;
    if (isClientBehind || this.writtenBytes > REPLY_BYTES_PER_TURN) return true;
    return this.waiting.size > 0 || this.ledger.isScarce;
  }

  wroteLong(connection: Connection, bytes: number): void {
    this.writtenBytes += bytes;
    this.ledger.began(connection, connection.socket.source);
    this.ledger.computed(bytes);
  }

  private readonly fits = ({ connection, longBytes }: Backlog): boolean =>
    this.ledger.mayBegin(connection.socket.source, longBytes);

  postpone(connection: Connection, request: Request): void {
    let backlog = this.backlogs.get(connection);
    if (backlog === undefined) {
      backlog = { connection, requests: new Queue(), awaits: 'turn', longBytes: 0 };
      this.backlogs.set(connection, backlog);
      connection.requester.hasPostponed = true;
      this.ready.add(backlog);
    }
    backlog.requests.push(request);
    this.node.router.setAside(request);
  }

  /** Called when the client may have taken its replies. */
  drained(connection: Connection): void {
    const backlog = this.backlogs.size === 0 ? undefined : this.backlogs.get(connection);
    if (backlog?.awaits === 'client' && !isBehind(backlog)) this.await(backlog, 'turn');
    if (this.ready.size + this.waiting.size > 0) this.node.turns.soon();
  }

  /** Answers the client's postponed reads with an error, without running them. */
  refuse(connection: Connection, refusal: Reply): void {
    const backlog = this.backlogs.get(connection);
    while (backlog !== undefined && backlog.requests.length > 0) this.take(backlog).answer(refusal);
  }

  refuseAll(refusal: Reply): void {
    for (const connection of this.backlogs.keys()) this.refuse(connection, refusal);
  }

  /** When `run` has something to do next, unless a client reads. */
  get wakeAtMs(): number {
    return this.waiting.size === 0 ? Number.POSITIVE_INFINITY : this.checkAtMs;
  }

  /** Runs the reads whose replies can be sent, up to the limits of one turn. */
  run(nowMs: number): void {
    const { node, ready, waiting } = this;
    this.writtenBytes = 0;
    if (ready.size + waiting.size === 0) return;
    this.checkAtMs = nowMs + CHECK_MS;
    node.slowLog.begin(false);
    this.renewBudget();
    for (const backlog of ready) if (this.hasBudget) this.serve(backlog, nowMs, false);
    // Each kind has a budget of its own, so that neither starves the other.
    this.renewBudget();
    while (this.hasBudget) {
      const next = waiting.take(this.fits, this.ledger.hasStuck);
      if (next === null) break;
      this.serve(next, nowMs, true);
    }
    if (ready.size > 0 || (waiting.size > 0 && !this.hasBudget)) node.turns.soon();
  }

  private renewBudget(): void {
    this.bytesLeft = REPLY_BYTES_PER_TURN;
    this.workMax = this.node.machine.work + WORK_PER_TURN;
  }

  private get hasBudget(): boolean {
    return this.bytesLeft > 0 && this.node.machine.work <= this.workMax;
  }

  /** Runs a client's reads until one has to wait. @param isNext whether it may have one long reply */
  private serve(backlog: Backlog, nowMs: number, isNext: boolean): void {
    const { reads } = this.node.router;
    let hasTurn = isNext;
    const obstacle = (): Backlog['awaits'] | null => {
      if (isBehind(backlog)) return 'client';
      if (backlog.longBytes === 0) return null;
      return (hasTurn || this.waiting.size === 0) && this.fits(backlog) ? null : 'memory';
    };
    while (backlog.requests.length > 0) {
      if (backlog.connection.socket.isOrphaned) {
        this.take(backlog).answer(NULL);
        continue;
      }
      const request = backlog.requests.at(0);
      let reply: Reply | null = null;
      if (!reads.mustFollowToLog(request)) {
        let awaits = obstacle() ?? (this.hasBudget ? null : 'turn');
        if (awaits === null) {
          reply = reads.evaluate(request, reads.presentMs(nowMs));
          const bytes = reply === null ? 0 : roughReplyBytes(reply);
          this.bytesLeft -= bytes;
          backlog.longBytes = bytes > longReplyBytes(this.node) ? bytes : 0;
          awaits = obstacle();
        }
        if (awaits !== null) {
          if (reply !== null) {
            // So that a collection can free it.
            reply = null;
            this.ledger.computed(backlog.longBytes);
          }
          this.await(backlog, awaits);
          return;
        }
      }
      hasTurn &&= backlog.longBytes === 0;
      reads.conclude(this.take(backlog), reply);
    }
  }

  private take(backlog: Backlog): Request {
    const request = present(backlog.requests.shift(), 'a postponed read');
    if (backlog.requests.length === 0) {
      this.stopWaiting(backlog);
      this.backlogs.delete(backlog.connection);
      backlog.connection.requester.hasPostponed = false;
    }
    this.node.router.takeBack(request);
    return request;
  }

  /** Puts the backlog at the end of the queue for what it needs. */
  private await(backlog: Backlog, awaits: Backlog['awaits']): void {
    this.stopWaiting(backlog);
    backlog.awaits = awaits;
    if (awaits === 'turn') this.ready.add(backlog);
    else if (awaits === 'memory') this.waiting.join(backlog, backlog.connection.socket.source);
  }

  private stopWaiting(backlog: Backlog): void {
    this.ready.delete(backlog);
    this.waiting.leave(backlog);
  }
}

/** A longer reply waits while memory is scarce. */
export const longReplyBytes = ({ limits }: Services): number => limits.clientPauseOutputBytes / 16;

/** Whether the client has to read before its next reply is computed. A gateway stalls a link briefly in
 *  every long pipeline, so that delays only long replies. */
const isBehind = ({ connection: { socket }, longBytes }: Backlog): boolean =>
  socket.isOutputFull || (longBytes > 0 && socket.isStalled);
