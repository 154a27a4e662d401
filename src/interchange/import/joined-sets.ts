import type { Argument } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Target } from './importer.ts';

/** An MSET of this size delays other clients by less than a millisecond. */
const KEYS_MAX = 128;
const BYTES_MAX = 32 * 1024;

interface Batch {
  readonly args: Argument[];
  bytes: number;
  /** Null: each key needs a command of its own. */
  readonly reply: Promise<RespValue | null>;
  readonly sent: (reply: Promise<RespValue | null>) => void;
}

/**
 * Joins consecutive SETs without options into an MSET, which costs both sides much less.
 *
 * A refused MSET has set nothing. Then its keys and all later ones are sent singly: so the error names
 * its key, and a user who may only use SET can import.
 */
export class JoinedSets implements Target {
  private readonly target: Target;
  private batch: Batch | null = null;
  private wasRefused = false;

  constructor(target: Target) {
    this.target = target;
  }

  /** `onRepeat` isn't called for a plain SET, whose reply is the same each time. */
  command(args: readonly Argument[], onRepeat?: () => void): Promise<RespValue> {
    const bytes = plainSetBytes(args);
    if (this.wasRefused || bytes > BYTES_MAX) {
      this.send();
      return this.target.command(args, onRepeat);
    }
    if (this.batch === null) {
      const { promise, resolve } = Promise.withResolvers<Promise<RespValue | null>>();
      this.batch = { args: [], bytes: 0, reply: promise.then((reply) => reply), sent: resolve };
      setImmediate(() => this.send());
    }
    const { batch } = this;
    batch.args.push(args[1]!, args[2]!);
    batch.bytes += bytes;
    if (batch.args.length >= 2 * KEYS_MAX || batch.bytes >= BYTES_MAX) this.send();
    return batch.reply.then((reply) => reply ?? this.target.command(args));
  }

  private send(): void {
    const { batch, target } = this;
    if (batch === null) return;
    this.batch = null;
    const { args, sent } = batch;
    sent(args.length === 2 ? target.command(['SET', ...args]) : this.setAll(args));
  }

  private async setAll(args: readonly Argument[]): Promise<RespValue | null> {
    try {
      return await this.target.command(['MSET', ...args]);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.wasRefused = true;
      return null;
    }
  }
}

/** The length of the key and the value of a SET without options; Infinity for any other command. */
function plainSetBytes(args: readonly Argument[]): number {
  const [name, key, value] = args;
  const isPlain = name === 'SET' && args.length === 3;
  return isPlain && key instanceof Uint8Array && value instanceof Uint8Array
    ? key.length + value.length
    : Number.POSITIVE_INFINITY;
}
