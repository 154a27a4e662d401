import { sha1Hex } from '../../base/bytes/sha1.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Answer, errorSourceOf, shortened } from '../calls/answer.ts';
import { nameOf } from '../checks/arguments.ts';
import type { Client, CommandOptions } from '../client.ts';
import { ReplyError, UnavailableError, withOutcome } from '../errors.ts';
import type { OwnCommandOptions } from '../options.ts';
import type { Argument } from '../requests/argument.ts';
import { keysOf } from '../requests/keys.ts';
import { isPromptWrite } from '../requests/known-commands.ts';
import { methodOf, sentBy } from '../requests/method-names.ts';
import { repliesOf, transactionRequest } from '../requests/transaction.ts';
import type { CancelSignal } from '../transport.ts';
import { Activity } from './activity.ts';
import type { AsyncContext } from './async-context.ts';
import type { Write } from './json-values.ts';
import { KeyedMutex } from './keyed-mutex.ts';
import { LatestValues } from './latest-values.ts';
import { PendingWork, Task } from './pending-work.ts';
import { type PlainReply, plainReply } from './plain-reply.ts';
import { Releases } from './releases.ts';
import { isPromise } from './schema.ts';
import { Timers } from './timers.ts';
import { UnsentCalls } from './unsent-calls.ts';

/** What a `Database` needs from its host, besides a `Transport`. */
export interface DatabaseHost {
  /** A name for one holder of a lock. It names this process, and no two calls return the same. */
  newOwner(): string;
  /** A monotonic clock that keeps running while the process is paused or the machine suspended, because
   *  locks expire during that time, too. */
  readonly leaseClock: Pick<Clock, 'now' | 'timer'>;
  /** A real-time timer. It exists only if the client's clock is simulated, and so may stop while the
   *  program runs. */
  readonly realTimer?: ((ms: number, callback: () => void) => Timer) | undefined;
  /** The client's cluster, if it is simulated. Simulated clusters with one seed have the same id. */
  readonly cluster?: object;
  /** A signal that the platform's functions accept, such as `fetch`. */
  newAbort(): AbortHandle;
  newAsyncContext(): AsyncContext;
  /** Keeps the process running until the returned function is called. */
  keepRunning(): () => void;
  /** Tells the developer of a problem that no caller waits for. */
  warn(message: string): void;
}

export interface AbortHandle {
  readonly signal: HostSignal;
  abort(reason: unknown): void;
}

/** The type `AbortSignal`, if the program's TypeScript libraries declare it. */
export type HostSignal = typeof globalThis extends { AbortSignal: { prototype: infer Signal } }
  ? Signal
  : CancelSignal;

/** How long the function of an update may block the other updates of its key. */
const UPDATE_MS_MAX = 1000;
const INNER_ERRORS_MAX = 10;

export const CLOSED = 'the client is closed';

/** The state that all parts of a `Database` share. They send all their commands through it. */
export class Caller {
  readonly client: Client;
  readonly host: DatabaseHost;
  /** The time limit of a call. */
  readonly timeoutMs: number;
  readonly activity: Activity = new Activity();
  readonly timers: Timers;
  readonly releases: Releases;
  /** The updates and transactions that wait for each other. */
  readonly writers: KeyedMutex;
  readonly work: PendingWork;
  readonly unsent: UnsentCalls;
  readonly latestValues: LatestValues;
  /** The prefix of the ids that this client creates; empty until the first id is needed. */
  private idPrefix = '';
  private ids = 0;
  private readonly answered = (): void => this.activity.finish('command');

  constructor(client: Client, host: DatabaseHost, timeoutMs: number) {
    this.client = client;
    this.host = host;
    this.timeoutMs = timeoutMs;
    this.timers = new Timers(client.transport, host);
    this.work = new PendingWork(this.timers, () => this.nowMs, host.newAsyncContext());
    this.releases = new Releases(this);
    this.writers = new KeyedMutex(this, UPDATE_MS_MAX);
    this.unsent = new UnsentCalls(this);
    this.latestValues = new LatestValues(client, this.timers);
  }

  get nowMs(): number {
    return this.client.transport.clock.now();
  }

  /**
   * Sends one command. Its reply is read with functions such as `countIn`, which throw as
   * `Client.command` does.
   * @param check a schema check that must succeed before the command is sent
   */
  ask(
    args: readonly Argument[],
    options?: OwnCommandOptions,
    check?: Promise<unknown>,
  ): Promise<Answer> {
    // `check` may reject before anything awaits it, which must not be an unhandled rejection.
    check?.catch(() => {});
    if (!this.activity.accepts('command') && !this.client.isClosed) {
      return Promise.reject(Object.assign(new UnavailableError(CLOSED), errorSourceOf(args, null)));
    }
    const isFree = check === undefined && this.unsent.isEmpty;
    const task = isFree ? null : new Task();
    const answer =
      task === null
        ? this.latestValues.send(args, options)
        : this.askInOrder(args, options, check, task);
    this.activity.begin('command');
    answer.then(this.answered, this.answered);
    if (!options?.isOfLock && isPromptWrite(args)) {
      // A call that is held back may be waiting for the schema of an earlier one.
      if (task === null || !this.unsent.awaitsProgram) this.work.addWrite(answer);
      else this.work.addTask(task, answer, () => this.unsent.awaitsProgram);
    }
    return answer;
  }

  /** Sends a command of a lease. It never waits for `unsent`. */
  async askDirectly(args: readonly Argument[], options?: OwnCommandOptions): Promise<RespValue> {
    const answer = await this.activity.during('command', () => this.client.ask(args, options));
    return answer.take().value;
  }

  private async askInOrder(
    args: readonly Argument[],
    options: CommandOptions | undefined,
    check: Promise<unknown> | undefined,
    task: Task,
  ): Promise<Answer> {
    // Commands with a schema check are this library's own, so their keys are known. For any other
    // command, every argument is treated as a key.
    const name = String(args[0]).toLowerCase();
    const keys = (check === undefined ? args.slice(1) : keysOf(name, args)).map(nameOf);
    const { nowMs, unsent } = this;
    if (check === undefined && !keys.some((key) => unsent.has(key)))
      return await this.latestValues.send(args, options);
    const copy = { ...options };
    const sending = unsent.exclusively(keys, check, async () => {
      for (const sent of unsent.changesOf(keys)) await sent;
      task.check();
      const leftMs = unsent.timeLeftMs(nowMs, copy.deadlineMs);
      if (leftMs !== undefined) copy.deadlineMs = leftMs;
      // The next command on these keys may go once this one is sent, without waiting for its reply.
      return { answer: this.latestValues.send(args, copy) };
    });
    // A pending schema may itself wait for a release.
    if (!unsent.awaitsProgram) this.releases.follow(sending, false);
    return await (await sending).answer;
  }

  /** Sends one command, and returns its reply. */
  async command(args: readonly Argument[], options?: OwnCommandOptions): Promise<RespValue> {
    return (await this.ask(args, options)).take().value;
  }

  /** Sends one command, and returns its reply as plain values. Their type isn't checked. */
  async call<R = PlainReply>(args: readonly Argument[], options?: CommandOptions): Promise<R> {
    return plainReply((await this.ask(args, options)).take().value) as R;
  }

  /** Sends a write once its schema check has succeeded, and returns its reply as plain values. */
  async write<R = PlainReply>({ command, check }: Write): Promise<R> {
    return plainReply((await this.ask(command, undefined, check)).take().value) as R;
  }

  /** An id that no client has used. The ids of one client sort in the order of their creation. */
  newId(): string {
    this.idPrefix ||= sha1Hex(utf8Encode(this.host.newOwner())).slice(0, 16);
    return `${this.idPrefix}-${(++this.ids).toString(36).padStart(8, '0')}`;
  }

  /** Runs the loop of a worker or schedule. It keeps the process running, and `end` waits for it. */
  inForeground(loop: () => Promise<void>): Promise<void> {
    const { activity, timers } = this;
    const release = timers.keepRunning();
    // A function that never returns must not keep the process running after `end` or `close`.
    activity.ending.addEventListener('abort', release);
    return activity.during('lock', loop).finally(() => {
      activity.ending.removeEventListener('abort', release);
      release();
    });
  }

  /** Runs several commands in one step. Throws if one of them fails. */
  async atOnce(
    method: string,
    commands: readonly (readonly Argument[])[],
  ): Promise<readonly RespValue[]> {
    const replies =
      repliesOf(await this.command(sentBy(method, transactionRequest(commands)))) ?? [];
    checkReplies(commands, replies);
    return replies;
  }

  /** Runs a transaction or an update, unless the client is ending. */
  async transaction<T>(run: () => Promise<T>): Promise<T> {
    const { activity, client } = this;
    if (!activity.accepts('transaction') && !client.isClosed) throw new UnavailableError(CLOSED);
    return await activity.during('transaction', run);
  }

  /**
   * Reports a background problem to the program. Never throws.
   * @param listener the program's callback; without one, the problem becomes a warning
   */
  report(subject: string, problem: unknown, listener?: (error: Error) => void): void {
    const error = errorFrom(problem);
    const warn = (thrown: unknown) => this.host.warn(`${subject}: ${String(thrown)}`);
    try {
      if (listener === undefined) warn(describe(error));
      else catchRejection(listener(error), warn);
    } catch (thrown) {
      warn(thrown);
    }
  }

  /** Tells a new worker, schedule or election if it will never run. The report comes after the call has
   *  returned, because a listener may use its result. */
  reportIfClosed(report: (problem: Error) => void): void {
    if (!this.activity.ending.aborted) return;
    void Promise.resolve(new UnavailableError(`it was not started, because ${CLOSED}`)).then(
      report,
    );
  }

  /** Runs a call that also waits between its commands, and lets a simulated clock advance meanwhile. */
  async whileWaiting<T>(run: () => Promise<T>): Promise<T> {
    const { transport } = this.client;
    transport.callsChanged?.(1);
    try {
      return await run();
    } finally {
      transport.callsChanged?.(-1);
    }
  }
}

/** Handles the rejection of an async listener, which would otherwise end the process. */
export function catchRejection(returned: unknown, onError: (error: unknown) => void): void {
  if (isPromise(returned)) returned.then(undefined, onError);
}

/** Whether a value is an error. Unlike `instanceof`, it also recognises errors of another realm, as in
 *  Jest. */
const isError = (value: unknown): value is Error =>
  typeof (value as Partial<Error> | null)?.message === 'string';

/** What a function of the program has thrown, as an error. Never throws. */
export function errorFrom(thrown: unknown): Error {
  try {
    return isError(thrown) ? thrown : new Error(String(thrown));
  } catch {
    return new Error("a value was thrown that can't be shown as text");
  }
}

/** The message of an error. An `AggregateError`, as from a refused connection, often has none, so those
 *  of its errors are added. @param depth limits the nesting, which may be a circle */
export function describe(error: Error, depth = 3): string {
  const { errors, message, name } = error as AggregateError;
  const isAggregate = Array.isArray(errors) && (name === 'AggregateError' || message === '');
  const inner = isAggregate && depth > 0 ? errors.slice(0, INNER_ERRORS_MAX) : [];
  const details = inner.map((one) => describe(errorFrom(one), depth - 1)).join('; ');
  return [message, details].filter(Boolean).join(': ') || String(name ?? 'Error');
}

/** The reply of a command that returns a number. */
export function countIn(answer: Answer): number {
  const { value: reply } = answer.take();
  if (reply.kind === 'integer') return Number(reply.value);
  throw unexpected(answer.args, reply);
}

/** The reply of a command that returns a value, or null. */
export function bytesIn(answer: Answer): Uint8Array | null {
  const { value: reply } = answer.take();
  if (reply.kind === 'null') return null;
  if (reply.kind === 'bulk') return reply.bytes;
  throw unexpected(answer.args, reply);
}

/** The reply of a command that returns a list. */
export function listIn(answer: Answer): readonly RespValue[] {
  const { value: reply } = answer.take();
  if (reply.kind === 'array') return reply.items;
  throw unexpected(answer.args, reply);
}

/** Checks the replies to the commands of a transaction. @throws ReplyError for the first failure */
export function checkReplies(
  commands: readonly (readonly Argument[])[],
  replies: readonly RespValue[],
): void {
  for (const [i, reply] of replies.entries())
    if (reply.kind === 'error') throw commandError(commands[i]!, reply.text, '');
}

/** The error of one command in a transaction. */
export function commandError(
  command: readonly Argument[],
  text: string,
  remark: string,
): ReplyError {
  const place = errorSourceOf(command, null);
  const subject = `${methodOf(command) ?? place.command} ${shortened(place.key ?? '')}`.trim();
  return Object.assign(new ReplyError(`${text} (${subject}${remark})`), place);
}

export const unexpected = ([name]: readonly Argument[], reply: RespValue): ReplyError =>
  withOutcome('unknown', new ReplyError(`ERR ${String(name)} answered ${reply.kind}`));
