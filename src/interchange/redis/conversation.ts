import { byteString } from '../../base/bytes/bytes.ts';
import { encodeRequests, type RequestWords } from '../../protocol/resp/request-writer.ts';
import { ImportError } from '../error.ts';
import { ByteInput, type Reading } from './byte-input.ts';
import { readReply, ServerError, type ServerReply } from './replies.ts';

/** Sends requests to one Redis server, and reads its replies. */
export class Conversation {
  readonly input = new ByteInput();
  private readonly write: (bytes: Uint8Array) => void;

  constructor(write: (bytes: Uint8Array) => void) {
    this.write = write;
  }

  send(requests: readonly RequestWords[]): void {
    if (requests.length > 0) this.write(encodeRequests(requests));
  }

  /** Sends several requests at once. @returns a reply for each request, which may be an error */
  *askAll(requests: readonly RequestWords[]): Reading<ServerReply[]> {
    this.send(requests);
    const replies: ServerReply[] = [];
    while (replies.length < requests.length) replies.push(yield* readReply(this.input));
    return replies;
  }

  *ask(...words: RequestWords): Reading<ServerReply> {
    return (yield* this.askAll([words]))[0]!;
  }
}

/** Returns a reply that isn't an error. @throws ImportError if it is one */
export function accepted(reply: ServerReply): ServerReply {
  if (!(reply instanceof ServerError)) return reply;
  const hint = reply.text.startsWith('NOAUTH')
    ? 'write USER:PASSWORD@ before the host in --from, or set REDISCLI_AUTH'
    : '';
  throw new ImportError(`the Redis server refused: ${reply.text}`, hint);
}

/** Whether the user lacks the permission for the command. */
export const isDenied = (reply: ServerReply): boolean =>
  reply instanceof ServerError && reply.text.startsWith('NOPERM');

/** The text of a reply as a byte string; empty if it is not text. */
export const textIn = (reply: ServerReply | undefined): string =>
  reply instanceof Uint8Array ? byteString(reply) : '';

/** Looks up a field in a reply that consists of names and values, and returns its text. */
export function fieldIn(reply: ServerReply, name: string): string {
  if (!Array.isArray(reply)) return '';
  const at = reply.findIndex((item, i) => i % 2 === 0 && textIn(item) === name);
  return at < 0 ? '' : textIn(reply[at + 1]);
}
