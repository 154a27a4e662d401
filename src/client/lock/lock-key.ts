import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { UnknownOutcomeError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { announcement, WITHOUT_TOKEN } from './leader.ts';

/** Sends the commands of a lock, as `Client` does. */
export interface Sender {
  command(args: readonly Argument[], options?: { deadlineMs: number }): Promise<RespValue>;
  /** Sends a renewal. Default: `command`. */
  renew?(args: readonly Argument[]): Promise<RespValue>;
}

/**
 * A lock as the cluster stores it: a key that expires, with a value that names the holder.
 *
 * Each attempt to take it writes a value of its own. Otherwise, a late write of an earlier attempt
 * could make a lock that was lost look as if it were still held.
 */
export class LockKey {
  private readonly client: Sender;
  private readonly key: Argument;
  private readonly ttl: string;
  private readonly owner: string;
  private readonly json: string | undefined;
  private attempts = 0;
  /** The value of the attempt that took the lock, or may have; empty if there is none. */
  private value = '';
  /** Whether a write has failed so that the key may have the value of another attempt than the last. */
  private isValueUnsure = false;

  /**
   * @param owner a name that no other holder has
   * @param json the value of a candidate in an election (leader.ts)
   */
  constructor(client: Sender, key: Argument, ttlMs: number, owner: string, json?: string) {
    this.json = json;
    this.client = client;
    this.owner = `${owner}:`;
    this.key = key;
    this.ttl = String(Math.ceil(ttlMs));
  }

  /** Tries once to take the lock. @returns null on success, otherwise the value of the key */
  async take(): Promise<Uint8Array | null> {
    const value = `${this.owner}${++this.attempts}${this.json === undefined ? '' : WITHOUT_TOKEN}`;
    const earlier = this.value;
    this.value = value;
    let found: RespValue;
    try {
      found = await this.set(this.value, 'NX', 'GET');
    } catch (error) {
      if (error instanceof UnknownOutcomeError) this.isValueUnsure = true;
      else this.value = earlier;
      throw error;
    }
    if (found.kind === 'null') return null;
    this.value = '';
    const holder = found.kind === 'bulk' ? found.bytes : new Uint8Array(0);
    const text = utf8Decode(holder);
    if (!text.startsWith(this.owner)) return holder;
    // An earlier attempt took the lock. Its release may still be in flight, so the value has to change.
    this.value = value;
    const swapped = await this.set(value, 'IFEQ', text).catch((error: unknown) => {
      this.isValueUnsure = true;
      throw error;
    });
    return swapped.kind === 'null' ? await this.take() : null;
  }

  /**
   * The revision of the key, which each renewal raises. The first one after `take` is the fencing
   * token. @returns null if the lock is lost.
   */
  async revision(): Promise<number | null> {
    const found = await this.command('GETREV');
    const [value, revision] = found.kind === 'array' ? found.items : [];
    if (value?.kind !== 'bulk' || utf8Decode(value.bytes) !== this.value) return null;
    return revision?.kind === 'integer' ? Number(revision.value) : null;
  }

  /** Adds the token and the candidate's value to the key, if it has one. @returns false if the lock is lost */
  async announce(token: number): Promise<boolean> {
    if (this.json === undefined) return true;
    const value = `${this.owner}${this.attempts}${announcement(token, this.json)}`;
    try {
      const swapped = await this.set(value, 'IFEQ', this.value);
      this.value = value;
      return swapped.kind !== 'null';
    } catch (error) {
      this.isValueUnsure = true;
      throw error;
    }
  }

  /** Whether an attempt of this client has written this value. */
  isOwn(value: Uint8Array): boolean {
    return utf8Decode(value).startsWith(this.owner);
  }

  /** Extends the lock's TTL. @returns false if the lock is lost */
  async renew(): Promise<boolean> {
    const { client, key, ttl, value } = this;
    const args = ['SET', key, value, 'IFEQ', value, 'PX', ttl];
    return (await (client.renew?.(args) ?? client.command(args))).kind !== 'null';
  }

  /** The key, and the value that it has while this client holds the lock. */
  get holder(): { readonly key: Argument; readonly value: string } {
    return { key: this.key, value: this.value };
  }

  /** Whether the key may have a value of this client, as far as the replies tell. */
  get mayBeTaken(): boolean {
    return this.value !== '';
  }

  /** Releases the lock, whichever attempt has taken it. @returns false if this client didn't hold it */
  async release(deadlineMs?: number): Promise<boolean> {
    if (!this.isValueUnsure)
      return this.mayBeTaken && (await this.deleteIf(this.value, deadlineMs));
    // The write comes before the read. Once it is applied, the client's session refuses an earlier one
    // that is still on its way.
    if (await this.deleteIf(this.value || this.owner, deadlineMs)) return true;
    const found = await this.command('GET');
    const text = found.kind === 'bulk' ? utf8Decode(found.bytes) : '';
    if (text.startsWith(this.owner)) await this.deleteIf(text);
    return false;
  }

  private async deleteIf(value: string, deadlineMs?: number): Promise<boolean> {
    const options = deadlineMs === undefined ? undefined : { deadlineMs };
    const deleted = await this.client.command(['DELEX', this.key, 'IFEQ', value], options);
    return deleted.kind === 'integer' && deleted.value === 1;
  }

  private set(...args: readonly string[]): Promise<RespValue> {
    return this.command('SET', ...args, 'PX', this.ttl, 'LEASE');
  }

  private command(name: string, ...args: readonly string[]): Promise<RespValue> {
    return this.client.command([name, this.key, ...args]);
  }
}
