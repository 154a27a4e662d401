import type { Reply } from '../../base/replies/reply.ts';
import { hasTooMany } from '../../kv/commands/command-info.ts';
import type { ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import { type CommandSpec, resolveCommand } from '../../protocol/commands/command-table.ts';
import type { ConnectionCommand } from '../../protocol/commands/connection.ts';
import { isExecOnce } from '../../protocol/commands/once.ts';
import { hasShortReply } from '../../protocol/commands/short-replies.ts';
import { type ErrorReply, wrongArity } from '../../protocol/errors.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import type { OuterCommand, RequestEntrance } from '../caller/client.ts';
import { catchUpWith, changesChecks, readsState } from '../caller/own-writes.ts';
import { hashPasswords, hasPasswords, maySetUsers } from '../commands/access/hash-passwords.ts';
import { connectionHandlers } from '../commands/handlers.ts';
import { typedHelp } from '../commands/help.ts';
import { redirectWhileQueueing } from '../commands/transactions/transaction-commands.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { addOwnReceivers } from '../messages/receivers.ts';
import { refusalInSubscribedMode } from '../messages/subscribed-mode.ts';
import { type Deferred, isDeferred } from '../requests/deferred-reply.ts';
import { HEAP } from '../requests/heap-use.ts';
import { newRequest } from '../requests/new-request.ts';
import { redirectFormOf } from '../requests/redirects.ts';
import type { Request } from '../requests/request.ts';
import { routeOf } from '../requests/route.ts';
import type { ClientConnection } from './client-connection.ts';
import type { NodeServices } from './node-services.ts';
import { deferUntilAclApplied } from './waits/await-acl.ts';
import { delayOf } from './waits/delays.ts';
import { blocks, Holds } from './waits/holds.ts';
import { type Args, NextCommand } from './waits/next-command.ts';

/** The extra cost of a slow command in the budget of a turn, where every command costs 1. A slow command
 *  takes about a hundred microseconds, and most commands take one. */
const SLOW_COMMAND_COST = 15;

/**
 * Takes the parsed commands of one connection through four stages. Any stage may answer it:
 *
 * 1. **Check**: does the command exist, and may this client use it now? If not, it gets an error.
 * 2. **Order**: could it overtake an earlier command of this client? Then it is *held*. If the node
 *    can't take it yet, it is *delayed*. Either way, it starts again at stage 1 (README.md).
 * 3. **Prepare**: passwords are replaced by their hashes, and after MULTI the command is queued.
 * 4. **Route**: a connection command runs here, a blocking command begins to wait, and every other one
 *    becomes a `Request` for the router (requests/router.ts).
 */
export class Dispatcher implements RequestEntrance {
  readonly next: NextCommand;
  private readonly holds: Holds;
  private readonly connection: ClientConnection;
  private readonly node: NodeServices;
  /** The command that is being dispatched, as the client has sent it; null between two commands. */
  private current: Args | null = null;
  /** An earlier command may change the users or the databases, so the next one can't be checked yet. */
  private hasChangedChecks = false;
  /** The current command has waited for the client's forwarded writes, perhaps in vain. */
  private hasAwaitedWrites = false;
  /** The number of arguments of the command that was dispatched last. */
  private lastArguments = 0;
  /** Whether that command was typed as a line. */
  wasInline = false;
  /** The sum of `heapBytes` of the unanswered requests. */
  private requestsHeapBytes = 0;

  constructor(connection: ClientConnection, node: NodeServices) {
    this.connection = connection;
    this.node = node;
    this.next = new NextCommand(connection, node);
    this.holds = new Holds(connection, node);
  }

  /** What the unanswered commands keep on the JavaScript heap. Only the last one can be held, delayed
   *  or deferred, and then it may keep its arguments. */
  get heapBytes(): number {
    const { deferred } = this.connection.socket;
    if (deferred === null && !this.next.exists) return this.requestsHeapBytes;
    return this.requestsHeapBytes + this.lastArguments * HEAP.argument + (deferred?.heapBytes ?? 0);
  }

  /**
   * Takes one parsed command through all stages.
   * @param args valid only during this call
   * @param inline the command was typed as a line
   */
  dispatch(args: Args, inline: boolean): void {
    this.current = args;
    this.wasInline = inline;
    this.lastArguments = args.length;
    const spec = this.hasChangedChecks && this.awaitsChange(args) ? null : this.check(args);
    if (spec !== null && this.order(spec, args) && this.prepare(spec, args)) {
      this.route(spec, args, inline);
    }
    if (!this.next.exists) this.hasAwaitedWrites = false;
    this.current = null;
  }

  /** Dispatches the held command. @returns false if there is none */
  resume(): boolean {
    if (this.next.state !== 'held') return false;
    this.dispatch(this.next.take(), this.wasInline);
    return true;
  }

  // Stage 1: check that the command exists and is allowed.

  /** Holds the command until this node has applied the change. @returns false if it needn't wait */
  private awaitsChange(args: Args): boolean {
    const { capabilities, transaction } = this.connection;
    // A queued change takes effect with EXEC, and a follower holds the commands of its clients itself.
    if (transaction.isQueueing || capabilities.nowait) return false;
    this.hasChangedChecks = this.hold(args) || this.awaitsWrites(args);
    return this.hasChangedChecks;
  }

  /**
   * Finds the command and checks that the client may use it.
   * @returns null if the command was rejected or held
   */
  private check(args: Args): CommandSpec | null {
    const { connection } = this;
    if (connection.rejectedModes.isActive && this.answerInRejectedMode(args)) return null;
    const spec = resolveCommand(args);
    if ('kind' in spec) {
      if (!this.answerHelp(args)) this.rejectRequest(args, spec);
      return null;
    }
    const forbidden = connection.identity.refusalTo(spec, args);
    if (forbidden !== null) {
      // An earlier command may still grant the permission.
      if (this.hold(args)) return null;
      this.countRejected(spec);
      this.rejectRequest(args, forbidden);
      return null;
    }
    const refusal =
      connection.profile.refusal?.(spec, args) ?? refusalInSubscribedMode(connection, spec);
    if (refusal !== null) {
      connection.requester.reply(connection.transaction.reject(args[0]!, refusal));
      return null;
    }
    connection.activity.accepted(spec);
    return spec;
  }

  private countRejected(spec: CommandSpec): void {
    if (!this.connection.activity.sent.isRepeat) this.node.stats.commands.rejected(spec);
  }

  /** Answers a typed HELP outside a transaction. @returns false for any other command */
  private answerHelp(args: Args): boolean {
    const { requester, transaction } = this.connection;
    const help = this.wasInline && !transaction.isQueueing ? typedHelp(args) : null;
    if (help === null) return false;
    this.node.turns.budget.spend(SLOW_COMMAND_COST);
    requester.reply(help);
    return true;
  }

  /**
   * Answers a command that depends on an earlier rejected one, such as MULTI.
   * @returns false if it depends on none
   */
  private answerInRejectedMode(args: Args): boolean {
    const { rejectedModes, transaction } = this.connection;
    const wasInTransaction = rejectedModes.isInTransaction;
    const answer = isWord(args[0]!, 'gateway') ? null : rejectedModes.answerTo(this.asSent(args));
    if (answer === null) return false;
    if (transaction.isQueueing) transaction.abort();
    else if (wasInTransaction && !rejectedModes.isInTransaction) transaction.end();
    this.connection.requester.reply(answer);
    return true;
  }

  /** EXEC without the ONCE that a gateway has added, or else the same arguments. */
  private asSent(args: Args): Args {
    return isGatewayCommandLink(this.connection) && isExecOnce(args) ? args.slice(-1) : args;
  }

  rejectUnknown(args: Args, why: ErrorReply): void {
    if (!this.answerInRejectedMode(args)) this.rejectRequest(args, why);
  }

  /** Answers a command that can't run. Between MULTI and EXEC, that makes EXEC fail.
   *  @param args at least the command's name */
  rejectRequest(args: Args, why: ErrorReply): void {
    this.reject(args, this.connection.transaction.reject(this.asSent(args)[0]!, why));
  }

  private reject(args: Args, why: ErrorReply): void {
    const { connection } = this;
    if (!connection.transaction.isQueueing) connection.rejectedModes.add(args, why);
    connection.requester.reply(why);
  }

  // Stage 2: keep the client's commands in order.

  /**
   * Holds or delays a command that can't start yet.
   * @returns false if it has to wait
   */
  private order(spec: CommandSpec, args: Args): boolean {
    const { connection, node } = this;
    if (this.holds.appliesTo(spec, args) && this.hold(args)) return false;
    if (readsState(spec) && !connection.requester.owesReplies && this.awaitsWrites(args))
      return false;
    const mustWait = delayOf(connection, node, spec, args);
    if (mustWait !== null) this.next.delay(args, mustWait);
    return mustWait === null;
  }

  /** Delays the command until this node has applied the client's writes. @returns false if it has */
  private awaitsWrites(args: Args): boolean {
    const catchUp = this.hasAwaitedWrites
      ? null
      : catchUpWith(this.connection.requester, this.node);
    this.hasAwaitedWrites = true;
    if (catchUp !== null) this.next.delay(args, catchUp.mustWait);
    return catchUp !== null;
  }

  hold(args: Args): boolean {
    return this.next.hold(args);
  }

  // Stage 3: hash passwords, and queue the commands of a transaction.

  /**
   * Prepares a command for routing.
   * @returns false if the command is queued, rejected, or waits for its hashes
   */
  private prepare(spec: CommandSpec, args: Args): boolean {
    if (maySetUsers(spec, args) && hasPasswords(args)) {
      this.hashPasswords(spec, args);
      return false;
    }
    return !(this.connection.transaction.isQueueing && this.queue(spec, args));
  }

  /** Hashes the passwords in a command, which is then dispatched again. A node that would redirect the
   *  command skips the hashing. */
  private hashPasswords(spec: CommandSpec, args: Args): void {
    const { connection, node } = this;
    const name = args[0]!.slice();
    const route = routeOf(connection, node, () => spec.where !== 'connection');
    const mayRedirect = route === 'redirect' && !connection.transaction.isQueueing;
    const elsewhere = mayRedirect ? node.router.redirectTo(redirectFormOf(connection)) : null;
    this.next.beginDelay([]);
    const wrong =
      elsewhere ??
      hashPasswords(node, args, (hashed) => {
        if (connection.socket.isClosed) return;
        if ('kind' in hashed) {
          this.next.take();
          this.rejectRequest([name], hashed);
          node.turns.resumeLater(connection.socket);
        } else this.next.endDelay(hashed);
      });
    if (wrong === null) return;
    this.next.take();
    this.rejectRequest(args, wrong);
  }

  /** Takes a command after MULTI. @returns false if it runs at once, as EXEC does */
  private queue(spec: CommandSpec, args: Args): boolean {
    const { connection, node } = this;
    const elsewhere = redirectWhileQueueing(connection, node, spec, args);
    if (elsewhere !== null) {
      this.rejectRequest(args, elsewhere);
      return true;
    }
    this.hasChangedChecks ||= changesChecks(spec);
    const answer = connection.transaction.add(spec, args, node, connection.profile);
    if (answer?.kind === 'error') this.countRejected(spec);
    else if (answer !== null && spec.where !== 'connection') {
      connection.activity.countCommand();
      if (!connection.activity.sent.isRepeat) node.stats.commands.called(spec);
    }
    if (answer !== null) connection.requester.reply(answer);
    return answer !== null;
  }

  // Stage 4: run the command here, or route it to the log.

  private route(spec: CommandSpec, args: Args, inline: boolean): void {
    const { connection, node } = this;
    connection.socket.charge.spoke();
    if (spec.where === 'connection') {
      const answer = this.run(spec, args);
      if (answer === null) return;
      if (!isDeferred(answer) && answer.kind === 'error') this.reject(args, answer);
      else connection.socket.answerWith(answer);
      return;
    }
    connection.activity.countCommand();
    if (blocks(connection, spec, args)) {
      node.stats.commands.called(spec);
      connection.socket.answerWith(node.waiting.begin(connection, node, spec, args, inline));
      if (connection.socket.hasInputEnded) connection.socket.deferred?.endInput?.();
    } else this.replicate(spec, args, inline, null);
  }

  run(spec: ConnectionCommand, args: Args): Reply | Deferred | null {
    const { connection, node } = this;
    // No statistics count what a gateway asks for itself.
    if (spec.name === 'gateway') return this.handle(spec, args);
    connection.activity.countCommand();
    if (hasTooMany(spec, args.length)) return wrongArity(spec.name);
    const waits = deferUntilAclApplied(spec, node, args, (kept) => {
      const refusal = connection.identity.refusalTo(spec, kept);
      return refusal ?? this.handle(spec, kept);
    });
    if (waits !== null) return waits;
    if (!spec.flags.includes('fast')) node.turns.budget.spend(SLOW_COMMAND_COST);
    const startedMs = node.measurements.isActive ? node.clock.now() : null;
    const answer = this.handle(spec, args);
    if (answer === null) return null;
    if (startedMs !== null) node.measurements.answered(connection, spec, args, answer, startedMs);
    if (connection.activity.sent.isRepeat) return answer;
    if (isDeferred(answer)) node.stats.commands.called(spec);
    else node.stats.commands.answered(spec, answer, node.now());
    return answer;
  }

  private handle({ name }: ConnectionCommand, args: Args): Reply | Deferred | null {
    const answer = connectionHandlers[name](this.connection, this.node, args);
    this.connection.chooseProfile();
    return answer;
  }

  replicate(
    spec: ReplicatedCommand,
    args: Args,
    inline: boolean,
    outer: OuterCommand | null,
  ): void {
    const request = newRequest(this.connection, this.node, spec, args, inline, outer);
    if ('kind' in request) {
      this.node.stats.commands.answered(spec, request, this.node.now());
      this.connection.requester.reply(request);
    } else this.submit(request, spec, args);
  }

  submit(request: Request, spec: ReplicatedCommand, args: Args): void {
    const { connection } = this;
    if (this.holds.appliesToRequest(request) && this.hold(this.current!)) {
      connection.activity.uncountCommand();
      return;
    }
    this.holds.submitted(request);
    this.hasChangedChecks ||= changesChecks(spec);
    // WATCH and EXEC go through the log as other commands (KEYREV and TRANSACTION), but the statistics
    // count them under their own names.
    const sent = connection.activity.lastCommand;
    const counted = sent?.name === 'watch' || sent?.name === 'exec' ? sent : spec;
    request.countAs(counted, connection.activity.sent.current);
    this.requestsHeapBytes += request.traits.heapBytes;
    connection.requester.expect(request);
    if (connection.requester.isFull && hasShortReply(spec.name, args))
      connection.requester.widenByOne();
    if (addOwnReceivers(request, this.node)) {
      const patterns = this.node.subscriptions.audiences.count('pattern');
      this.node.turns.budget.spend(Math.min(patterns, SLOW_COMMAND_COST));
    }
    this.node.router.submit(request, spec, args);
  }

  /** Called when a request has its reply. */
  answered(request: Request): void {
    this.holds.answered(request);
    this.requestsHeapBytes -= request.traits.heapBytes;
    const { countedAs, reply, arrivedMs } = request;
    if (
      request.level === 'log' &&
      isGatewayCommandLink(this.connection) &&
      !request.traits.isPlainRead
    )
      this.node.clients.sessionQueue.answered(this.connection, countedAs?.name ?? '', reply!);
    if (countedAs !== null && (request.sent?.copy ?? Copy.First) === Copy.First)
      this.node.stats.commands.answered(countedAs, reply!, arrivedMs);
  }
}
