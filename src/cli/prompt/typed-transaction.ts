import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { Argument, Client, CommandOptions } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import { type Guard, repliesOf, transactionRequest } from '../../client/requests/transaction.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import { transactionAborted } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

type Sender = Pick<Client, 'command'>;

const OK: RespValue = { kind: 'simple', text: 'OK' };
const QUEUED: RespValue = { kind: 'simple', text: 'QUEUED' };

/** The commands that matter outside a transaction, too. */
const STARTERS: ReadonlySet<string> = new Set([
  'multi',
  'discard',
  'exec',
  'watch',
  'unwatch',
  'select',
]);

/**
 * A transaction that is typed line by line. The client library shares its connections, so the commands
 * are queued here, and EXEC sends them as one.
 */
export class TypedTransaction {
  /** The commands queued since MULTI; null outside a transaction. */
  private queue: (readonly Argument[])[] | null = null;
  private guards: Guard[] = [];
  /** Whether a WATCH was refused. The transaction that it should have guarded must then not run. */
  private hasLostWatch = false;
  private isAborted = false;

  get isOpen(): boolean {
    return this.queue !== null;
  }

  /**
   * Handles a command that belongs to a transaction. Only WATCH changes the state after this call.
   * @returns the reply; null if the command has nothing to do with a transaction
   * @throws as `Client.command` does
   */
  take(
    client: Sender,
    request: readonly Argument[],
    options: CommandOptions,
  ): Promise<RespValue> | RespValue | null {
    const name = String(request[0]).toLowerCase();
    if (this.queue === null && !STARTERS.has(name)) return null;
    const spec = resolveCommand(
      request.map((arg) => (typeof arg === 'string' ? utf8Encode(arg) : arg)),
    );
    if ('kind' in spec) {
      if (name === 'watch') this.hasLostWatch = true;
      return this.queue === null ? null : this.refuse(spec.text);
    }
    switch (name) {
      case 'multi':
        if (this.queue !== null) throw new ReplyError('ERR MULTI calls can not be nested');
        this.queue = [];
        return OK;
      case 'discard':
        if (this.queue === null) throw new ReplyError('ERR DISCARD without MULTI');
        this.end();
        return OK;
      case 'exec':
        return this.exec(client, options);
      case 'watch':
        if (this.queue !== null) this.refuse('ERR WATCH inside MULTI is not allowed');
        return this.watch(client, request.slice(1), options).then(() => OK);
      case 'unwatch':
        if (this.queue === null) this.end();
        return OK;
      default:
        if (name === 'select' && this.queue === null && this.guards.length > 0) {
          this.refuse("ERR SELECT can't follow WATCH here: select the database first");
        }
        if (this.queue === null) return null;
        if (spec.where === 'connection') {
          return this.refuse(`ERR ${name.toUpperCase()} can't be in a transaction here`);
        }
        this.queue.push(request);
        return QUEUED;
    }
  }

  private async watch(client: Sender, keys: readonly Argument[], options: CommandOptions) {
    const couldWatch = !this.hasLostWatch;
    this.hasLostWatch = true; // until it has succeeded
    const reply = await client.command(['KEYREV', ...keys], options);
    const revisions = reply.kind === 'array' ? reply.items : [];
    for (const [i, revision] of revisions.entries()) {
      if (revision.kind !== 'integer') throw new ReplyError(`ERR KEYREV answered ${revision.kind}`);
      this.guards.push({ key: keys[i]!, revision: Number(revision.value) });
    }
    this.hasLostWatch = !couldWatch;
  }

  private async exec(client: Sender, options: CommandOptions): Promise<RespValue> {
    const { queue, guards } = this;
    const isAborted = this.isAborted || this.hasLostWatch;
    if (queue === null) throw new ReplyError('ERR EXEC without MULTI');
    this.end();
    if (isAborted) throw new ReplyError(transactionAborted.text);
    if (queue.length + guards.length === 0) return { kind: 'array', items: [] };
    const items = repliesOf(await client.command(transactionRequest(queue, guards), options));
    return items === null ? { kind: 'null' } : { kind: 'array', items };
  }

  /** Makes the EXEC of a transaction that has begun fail. */
  abort(): void {
    this.isAborted = this.queue !== null || this.guards.length > 0;
  }

  /** Refuses a command, and aborts the transaction. */
  refuse(text: string): never {
    this.abort();
    throw new ReplyError(text);
  }

  private end(): void {
    this.queue = null;
    this.guards = [];
    this.hasLostWatch = false;
    this.isAborted = false;
  }
}
