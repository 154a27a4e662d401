import { byteString } from '../../base/bytes/bytes.ts';
import { type ByteInput, MalformedInput, type Reading } from './byte-input.ts';

/** Reads replies in RESP2. */

const LF = 0x0a;
const LINE_BYTES_MAX = 64 * 1024;

/** A reply of the server. A bulk string is represented as bytes, and a status reply as a string. */
export type ServerReply = string | number | null | Uint8Array | ServerError | ServerReply[];

export class ServerError {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** The start of a reply: its type, and a length, number or text. */
export interface ReplyHead {
  readonly type: string;
  readonly text: string;
}

export function* readHead(input: ByteInput): Reading<ReplyHead> {
  const bytes: number[] = [];
  for (let byte = yield* input.byte(); byte !== LF; byte = yield* input.byte()) {
    bytes.push(byte);
    if (bytes.length > LINE_BYTES_MAX) throw new MalformedInput('it is not a reply of Redis');
  }
  const line = byteString(Uint8Array.from(bytes));
  return { type: line[0] ?? '', text: line.slice(1, -1) };
}

export function* readReply(input: ByteInput): Reading<ServerReply> {
  const head = yield* readHead(input);
  return yield* readRest(input, head);
}

export function* readRest(input: ByteInput, { type, text }: ReplyHead): Reading<ServerReply> {
  if (type === '+') return text;
  if (type === '-') return new ServerError(text);
  const number = Number(text);
  if (!Number.isInteger(number) || !':$*'.includes(type)) {
    throw new MalformedInput('it is not a reply of Redis');
  }
  if (type === ':') return number;
  if (number < 0) return null;
  if (type === '$') {
    const bytes = yield* input.take(number);
    yield* input.skip(2);
    return bytes;
  }
  const items: ServerReply[] = [];
  for (let left = number; left > 0; left--) items.push(yield* readReply(input));
  return items;
}
