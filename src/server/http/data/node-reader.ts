import type { Client } from '../../../client/client.ts';
import { ReplyError } from '../../../client/errors.ts';
import type { Bytes, Command } from '../../../page/data/messages.ts';
import type { RespValue } from '../../../protocol/resp/reply-reader.ts';
import { dataCosts } from './limits.ts';

/** A reply with byte strings instead of bytes. Numbers are their digits. */
export type Plain = Bytes | null | readonly Plain[];

export const argumentsOf = (command: Command): readonly Uint8Array[] =>
  command.map((word) => Buffer.from(word, 'latin1'));

export function plainOf(reply: RespValue): Plain {
  if ('bytes' in reply) {
    const { buffer, byteOffset, length } = reply.bytes;
    return Buffer.from(buffer, byteOffset, length).toString('latin1');
  }
  if ('items' in reply) return reply.items.map(plainOf);
  if ('entries' in reply) return reply.entries.flat().map(plainOf);
  if ('text' in reply) return reply.text;
  return 'value' in reply ? String(reply.value) : null;
}

/** The length of all texts in a reply. */
export const sizeOf = (reply: Plain): number =>
  typeof reply === 'string' ? reply.length : (reply?.reduce(addSize, 0) ?? 0);
const addSize = (sum: number, reply: Plain): number => sum + sizeOf(reply);

const itemsIn = (reply: Plain): number =>
  typeof reply === 'string' || reply === null ? 1 : reply.reduce(addItems, 0);
const addItems = (sum: number, reply: Plain): number => sum + itemsIn(reply);

/**
 * Sends the reads of one request of the data page, and adds up their cost. The client has the visitor's
 * login, so the nodes check each read. Reads have the level `index`: they see every acknowledged write,
 * and add nothing to the log.
 */
export class NodeReader {
  /** The cost of the reads so far, as the time by which they delay the next request (`dataCosts`). */
  costMs = 0;
  private readonly client: Client;

  constructor(client: Client) {
    this.client = client;
  }

  /**
   * Sends one read, and adds its cost.
   * @throws as `Client.command` does
   */
  async read<Reply extends Plain = Bytes>(...command: Command): Promise<Reply> {
    this.costMs += command[0]!.endsWith('SCAN') ? dataCosts.scanMs : dataCosts.commandMs;
    const reply = plainOf(await this.client.command(['READS', 'INDEX', ...argumentsOf(command)]));
    this.costMs += itemsIn(reply) * dataCosts.itemMs + sizeOf(reply) * dataCosts.byteMs;
    return reply as Reply;
  }

  /** A read that the page can do without. @returns null if the user may not run it */
  optional<Reply extends Plain = Bytes>(...command: Command): Promise<Reply | null> {
    return this.read<Reply>(...command).catch((error) => {
      if (hasCode(error, 'NOPERM')) return null;
      throw error;
    });
  }
}

export const hasCode = (error: unknown, code: string): boolean =>
  error instanceof ReplyError && error.replyCode === code;

export const numberOrNull = (digits: Plain | undefined): number | null =>
  typeof digits === 'string' ? Number(digits) : null;

/** Splits a flat list into pairs. */
export function pairsOf<T>(items: readonly T[]): (readonly [T, T])[] {
  return Array.from({ length: items.length / 2 }, (_, i) => [items[2 * i]!, items[2 * i + 1]!]);
}
