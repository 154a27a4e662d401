import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Decode, utf8Encode } from '../../base/bytes/utf8.ts';
import type { Argument, Client, CommandOptions } from '../../client/client.ts';
import { type ClusterTarget, securityOfUrl } from '../../client/cluster-url.ts';
import { ReplyError } from '../../client/errors.ts';
import { DEFAULT_USER, SecretLogin } from '../../client/nodes/login.ts';
import { BlockingRequest } from '../../client/requests/blocking.ts';
import { kindOf } from '../../client/requests/known-commands.ts';
import { flushAfterRefusedSelect } from '../../kv/commands/errors.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { hasShortReply } from '../../protocol/commands/short-replies.ts';
import { isUnknownCommand, notAnInteger } from '../../protocol/errors.ts';
import { parseReadLevel, type ReadLevel } from '../../protocol/read-level.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { argumentText } from '../arguments/arguments.ts';
import { commandHint } from '../command-hint.ts';
import { requiredTls, type Security, secureClient } from '../connect.ts';
import { findLeader, isAboutPrograms } from '../monitor/at-leader.ts';
import { asCliError } from '../output/client-errors.ts';
import type { OutputFormat } from '../output/reply-format.ts';
import { SubscriberCounts } from '../subscriber-counts.ts';
import { commandNames } from './completion.ts';
import { Pipeline } from './pipeline.ts';
import { TypedTransaction } from './typed-transaction.ts';

/** A read that doesn't wait, or a write with a short reply. */
type PlainKind = 'read' | 'write';

/** The state of a prompt: the connection to a cluster, and the format of replies. */
export class Session {
  client: Client;
  nodes: readonly string[];
  readonly timeoutMs: number;
  private security: Security;
  format: OutputFormat;
  /** The read level of this prompt; undefined uses the default of the nodes. */
  reads: ReadLevel | undefined;
  private transaction = new TypedTransaction();
  private subscribers: SubscriberCounts;
  private pipeline: Pipeline;
  isTimed = false;
  /** The last SELECT was refused, so FLUSHDB would empty a database that the user didn't mean. */
  private isSelectRefused = false;

  /** Creates the client of the prompt. @throws UsageError unless `nodes` are all `host:port`. */
  constructor(
    nodes: readonly string[],
    timeoutMs: number,
    format: OutputFormat,
    security: Security = { tls: false, login: null },
    database = 0,
  ) {
    this.nodes = nodes;
    this.timeoutMs = timeoutMs;
    this.format = format;
    this.security = security;
    this.client = this.connected(nodes, security, database);
    this.subscribers = new SubscriberCounts(this.client, timeoutMs);
    this.pipeline = new Pipeline(this.client, timeoutMs);
  }

  /** Whether commands are being queued for EXEC. */
  get isInTransaction(): boolean {
    return this.transaction.isOpen;
  }

  /** Called for a line that can't be read, without which a transaction must not run. */
  abortTransaction(): void {
    this.transaction.abort();
  }

  /** Connects to another cluster, with the present login and database unless a URL has them.
   *  @throws UsageError or CliError, and keeps the present connection. */
  connectTo(target: ClusterTarget): void {
    if (this.isInTransaction)
      throw usageError('a transaction is open', 'end it with EXEC or DISCARD');
    const { database, nodes } = target;
    const { password, tls, user } = securityOfUrl(target, false);
    if (user !== undefined && password === undefined) {
      throw usageError('the URL has a user but no password', 'add it, or log in with AUTH');
    }
    const present = this.security;
    const security: Security = {
      tls: tls ? requiredTls(present.tls) : present.tls,
      login:
        password === undefined ? present.login : new SecretLogin(user ?? DEFAULT_USER, password),
    };
    this.replaceClient(this.connected(nodes, security, database));
    this.security = security;
    this.nodes = nodes;
    this.transaction = new TypedTransaction();
  }

  /** The kind of a command that may run together with others; null if it must run alone. */
  pipelinedKindOf(words: readonly Uint8Array[]): PlainKind | null {
    if (this.isTimed) return null;
    const kind = this.plainKindOf(utf8Decode(words[0]!).toLowerCase(), words);
    return kind === 'read' && this.reads === 'stale' ? null : kind;
  }

  /** @param name in lower case */
  private plainKindOf(name: string, words: readonly Uint8Array[]): PlainKind | null {
    // PUBLISH first asks for the number of subscribers.
    if (kindOf(name) !== 'read')
      return name !== 'publish' && hasShortReply(name, words) ? 'write' : null;
    return BlockingRequest.of(name, words, this.client.transport.clock) === null ? 'read' : null;
  }

  /**
   * Runs one command.
   * @throws CliError that says whether the command may have been applied.
   */
  async run(words: readonly Uint8Array[], signal?: AbortSignal): Promise<RespValue> {
    const name = utf8Decode(words[0]!);
    const request: readonly Argument[] = [name, ...words.slice(1)];
    try {
      const options = signal === undefined ? {} : { signal };
      const lower = name.toLowerCase();
      if (lower === 'select') this.isSelectRefused = true; // until `select` knows better
      if (this.isSelectRefused && mayFlush(words.map((word) => byteString(word))))
        this.transaction.refuse(flushAfterRefusedSelect.text);
      const answer = this.transaction.take(this.client, request, options);
      if (answer !== null) return await answer;
      if (this.plainKindOf(lower, words) !== null)
        return await this.pipeline.command(request, { ...options, reads: this.reads });
      const isLogin = lower === 'auth' && [2, 3].includes(request.length);
      if (isLogin) return await this.logIn(request, options);
      if (lower === 'select' && words.length === 2)
        return await this.select(utf8Decode(words[1]!), options);
      if (lower === 'reads' && words.length === 2) return this.setReads(words[1]!);
      const isForLeader = isAboutPrograms(request) && this.nodes.length > 1;
      const leader = isForLeader ? await findLeader(this.client, this.nodes, this.timeoutMs) : null;
      if (leader !== null) return await this.client.commandTo(leader, request, options);
      const send = () => this.client.command(request, { ...options, reads: this.reads });
      const reply = await this.subscribers.answer(request, send);
      return lower === 'reads' && words.length === 1 ? this.withLevel(reply) : reply;
    } catch (error) {
      if (signal?.aborted && error === signal.reason) {
        throw new CliError(ExitCode.Unavailable, 'interrupted; nothing was applied');
      }
      throw withSuggestion(error, name);
    }
  }

  /** Handles `READS level` in the prompt itself, because the client's connections are shared. */
  private setReads(word: Uint8Array): RespValue {
    const level = parseReadLevel(word);
    if (typeof level !== 'string') throw new ReplyError(level.text);
    this.reads = level;
    return { kind: 'simple', text: 'OK' };
  }

  /** Puts this prompt's read level into the reply to READS, in place of the connection's level. */
  private withLevel(reply: RespValue): RespValue {
    if (this.reads === undefined || reply.kind !== 'array') return reply;
    const level: RespValue = { kind: 'bulk', bytes: utf8Encode(this.reads) };
    return { kind: 'array', items: [level, ...reply.items.slice(1)] };
  }

  /** Handles `AUTH [user] password`. All later connections log in as this user. */
  private async logIn(request: readonly Argument[], options: CommandOptions): Promise<RespValue> {
    const [, first = '', second] = request;
    const user = second === undefined ? DEFAULT_USER : argumentText(first);
    const security = { ...this.security, login: new SecretLogin(user, second ?? first) };
    return await this.reconnect(security, this.client.database, request, options);
  }

  /** Handles `SELECT index`. All later connections select this database. */
  private async select(word: string, options: CommandOptions): Promise<RespValue> {
    if (!/^-?\d{1,9}$/.test(word)) throw new ReplyError(notAnInteger.text);
    const database = Number(word);
    this.isSelectRefused = false;
    try {
      return await this.reconnect(this.security, database, ['SELECT', `${database}`], options);
    } catch (error) {
      if (error instanceof ReplyError) this.isSelectRefused = true;
      // Lines that were pasted run even after a timeout, and must not change the previous database.
      else this.replaceClient(this.connected(this.nodes, this.security, database));
      throw error;
    }
  }

  /** Changes to a new client, if `request` succeeds there. The client sets its connections up by itself,
   *  so the request only serves to show the node's exact reply. */
  private async reconnect(
    security: Security,
    database: number,
    request: readonly Argument[],
    options: CommandOptions,
  ): Promise<RespValue> {
    const client = this.connected(this.nodes, security, database);
    try {
      const reply = await client.command(request, options);
      this.security = security;
      this.replaceClient(client);
      return reply;
    } catch (error) {
      client.close();
      throw error;
    }
  }

  private connected(
    nodes: readonly string[],
    security: Security,
    database: number = this.client.database,
  ): Client {
    return secureClient(
      security,
      { nodes, deadlineMs: this.timeoutMs, exactlyOnce: true },
      database,
    );
  }

  private replaceClient(client: Client): void {
    this.client.close();
    this.client = client;
    this.subscribers = new SubscriberCounts(client, this.timeoutMs);
    this.pipeline = new Pipeline(client, this.timeoutMs);
  }

  close(): void {
    this.client.close();
  }
}

/** Whether a command names FLUSHDB, or a stored script that might. The node can't refuse it, because the
 *  prompt tries each SELECT on a new connection. */
const mayFlush = (words: readonly string[]): boolean =>
  /^(?:flushdb|eval|evalsha|explain|once|transaction)$/i.test(words[0]!) &&
  words.some((word) => /\bflushdb\b|^evalsha$/i.test(word));

/** Like `asCliError`, with a hint if the command doesn't exist. */
export function withSuggestion(error: unknown, name: string): unknown {
  const cliError = asCliError(error);
  const isUnknown = error instanceof ReplyError && isUnknownCommand(error.message);
  if (!isUnknown || !(cliError instanceof CliError)) return cliError;
  // After a prefix such as EXPLAIN, only the reply says which word is unknown.
  const hint = commandHint(/'(\w+)'/.exec(error.message)?.[1] ?? name, commandNames);
  return new CliError(cliError.exitCode, cliError.message, hint);
}
