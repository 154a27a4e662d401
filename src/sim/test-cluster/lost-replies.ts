import { Answer, type PendingCall } from '../../client/calls/answer.ts';
import type { Client, ClientOptions } from '../../client/client.ts';
import type { AsyncContext } from '../../client/context/async-context.ts';
import { queueOfKey } from '../../client/jobs/queue-layout.ts';
import { FINISH, HELD_BY, PUT_BACK, RENEW, TAKE } from '../../client/jobs/queue-scripts.ts';
import { SCHEDULE_SCRIPTS } from '../../client/jobs/schedule.ts';
import type { OwnCommandOptions } from '../../client/options.ts';
import type { Argument } from '../../client/requests/argument.ts';
import { lowerCase, partsOfTransaction } from '../../client/requests/keys.ts';
import { kindOf } from '../../client/requests/known-commands.ts';
import { methodOf } from '../../client/requests/method-names.ts';
import type { Transport } from '../../client/transport.ts';
import { CountedClient, isLockValue, type PendingCalls } from './pending-calls.ts';

/*
 * `loseReply` picks its commands by their async context, because all calls of a client share a
 * connection. A reply is withheld after it has arrived, so the write has certainly taken effect.
 *
 * The function may also cause its write indirectly, as by a request to the program's HTTP server. So until
 * it sends a command itself, any command counts that isn't background work of the library.
 */

/** The context of handlers, and of the timers of all clients. */
const BACKGROUND = Symbol('background');
const WORKER_SCRIPTS: ReadonlySet<Argument> = new Set(
  [TAKE, RENEW, FINISH, PUT_BACK, HELD_BY, ...SCHEDULE_SCRIPTS].map(({ source }) => source),
);

/** A reply that has arrived, but not been passed on. */
interface Withheld {
  readonly client: Client;
  deliver(): void;
  fail(): void;
}

/** One call of `loseReply`. */
class Loss {
  /** Whose commands lose their replies. */
  target: 'any call' | 'the function' | 'none' = 'any call';
  hasWritten = false;
  readonly withheld = new Set<Withheld>();

  narrowTo(target: Loss['target']): void {
    if (target === this.target) return;
    this.target = target;
    this.hasWritten = false;
    for (const one of this.withheld) one.deliver();
  }
}

/** A command that a client is about to send. */
interface Command {
  readonly client: Client;
  readonly args: readonly Argument[];
  readonly options: OwnCommandOptions;
  readonly timeoutMs: number;
  send(): Promise<Answer>;
}

export class LostReplies {
  private readonly context: AsyncContext;
  readonly pending: PendingCalls;
  private readonly losses = new Set<Loss>();

  constructor(context: AsyncContext, pending: PendingCalls) {
    this.context = context;
    this.pending = pending;
  }

  /** Loses the reply to the first write of a function, and to its later commands. */
  async during<T>(write: () => Promise<T>): Promise<T> {
    const loss = new Loss();
    this.losses.add(loss);
    try {
      return await this.context.run(loss, write);
    } finally {
      this.losses.delete(loss);
      loss.narrowTo('none');
      // An enabled context slows down all promises of the process.
      if (this.losses.size === 0) this.context.disable();
    }
  }

  /** Runs code whose commands keep their replies. */
  inBackground<T>(call: () => T): T {
    return this.losses.size === 0 ? call() : this.context.run(BACKGROUND, call);
  }

  /** Fails the withheld calls of a client that was closed. */
  closed(client: Client): void {
    for (const { withheld } of this.losses)
      for (const one of withheld) if (one.client === client) one.fail();
  }

  ask(command: Command): Promise<Answer> {
    const loss = this.losses.size === 0 ? undefined : this.lossOf(command);
    return loss === undefined ? command.send() : this.askDuring(loss, command);
  }

  private lossOf({ args, options }: Command): Loss | undefined {
    const store = this.context.getStore();
    // A wait without a limit would never end. So in `withLock`, the function's write loses its reply.
    if (store === BACKGROUND || options.isPersistent || isMaintenance(args)) return undefined;
    if (store instanceof Loss && this.losses.has(store)) {
      store.narrowTo('the function');
      return store;
    }
    if (options.hasPriority || options.isPoll || args.some(isLockValue)) return undefined;
    return [...this.losses].find(({ target }) => target === 'any call');
  }

  private async askDuring(loss: Loss, command: Command): Promise<Answer> {
    const { args, client, options, send, timeoutMs } = command;
    const { target } = loss;
    const untilMs = client.transport.clock.now() + (options.deadlineMs ?? timeoutMs);
    const answer = await send();
    if (loss.target !== target || answer.reply === null || client.isClosed) return answer;
    // After a conflict, the library tries again.
    const isConflict =
      answer.reply.kind === 'null' && args[0] === 'TRANSACTION' && methodOf(args) !== undefined;
    loss.hasWritten ||= isWrite(args) && !isConflict;
    return loss.hasWritten ? await this.withhold(loss, command, answer, untilMs) : answer;
  }

  /** Ends a call as if its reply hadn't come by `untilMs`, unless the loss ends first. */
  private withhold(loss: Loss, command: Command, answer: Answer, untilMs: number): Promise<Answer> {
    const { args, client, options } = command;
    const { detailedErrors, transport } = client;
    const count = (change: 1 | -1) => {
      this.pending.ordinary += change;
      transport.callsChanged?.(change);
    };
    return new Promise((resolve) => {
      const end = (result: Answer) => {
        if (!loss.withheld.delete(withheld)) return;
        timer.cancel();
        options.signal?.removeEventListener('abort', fail);
        options.onPending?.(null);
        count(-1);
        resolve(result);
      };
      const host = { detailedErrors, transport, answered: () => {} };
      const failure = new Answer(host, args, options.signal, end);
      const kind = isWrite(args) ? 'unknown' : 'unavailable';
      const fail = () => failure.ended({ kind, reason: 'the reply was lost' });
      const call: PendingCall = {
        node: answer.call?.node ?? null,
        mayBeApplied: true,
        giveUp: fail,
      };
      const withheld = { client, deliver: () => end(answer), fail };
      const timer = transport.clock.timer(Math.max(untilMs, transport.clock.now()), fail);
      failure.call = call;
      loss.withheld.add(withheld);
      options.signal?.addEventListener('abort', fail);
      options.onPending?.(call);
      count(1);
    });
  }
}

/** A client of a test cluster, whose replies can be lost. */
export class LossyClient extends CountedClient {
  private readonly lost: LostReplies;
  private readonly timeoutMs: number;

  constructor(
    lost: LostReplies,
    transport: Transport,
    options: ClientOptions & { readonly deadlineMs: number },
  ) {
    super(lost.pending, transport, options);
    this.lost = lost;
    this.timeoutMs = options.deadlineMs;
  }

  override ask(...call: Parameters<Client['ask']>): Promise<Answer> {
    const [args, options = {}] = call;
    const send = () => super.ask(...call);
    return this.lost.ask({ client: this, args, options, timeoutMs: this.timeoutMs, send });
  }

  override close(): void {
    super.close();
    this.lost.closed(this);
  }
}

/** The commands that write, although the client sends them without a session. */
const ADMINISTRATION = /^(acl (setuser|deluser)|config set|script (load|flush))$/;

function isWrite(args: readonly Argument[]): boolean {
  const name = lowerCase(args[0]);
  if (name === 'transaction') return partsOfTransaction(args).commands.some(isWrite);
  return kindOf(name) === 'write' || ADMINISTRATION.test(`${name} ${lowerCase(args[1])}`);
}

/** Whether a worker, a schedule or a lease sends this command by itself. */
const isMaintenance = (args: readonly Argument[]): boolean =>
  /\b(renewal|return)s?\b/.test(methodOf(args) ?? '') ||
  queueOfKey(String(args[1]))?.part === 'wake' ||
  args.some((arg) => WORKER_SCRIPTS.has(arg));
