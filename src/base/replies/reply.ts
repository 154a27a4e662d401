/** The reply to a command. protocol/resp/reply-writer.ts encodes it. */
export type Reply =
  | { readonly kind: 'simple'; readonly text: string }
  /** `text` starts with the error's code: "ERR …", "WRONGTYPE …". No CR or LF. `details` is a
   *  JSON object with the same facts. Only clients that have sent `CLIENT CAPA details` get it. */
  | {
      readonly kind: 'error';
      readonly text: string;
      readonly details?: object;
      /** This node rejects the command because of its limits or settings. Redis has no such errors. */
      readonly isRefusal?: true;
      /** The name of a limit of DKVS that the command has reached, where Redis would have run it. Such an
       *  error undoes a transaction. Neither sessions nor clients get this field. */
      readonly limit?: string;
      /** The command ran, and this is its own error. A script can choose any text, so the code says
       *  nothing about the cluster (protocol/cluster-error.ts). */
      readonly isResult?: true;
    }
  /** A signed 64-bit integer; a bigint where a number would be inexact. With `isBoolean` it is 0 or 1,
   *  which RESP3 clients get as false or true. */
  | { readonly kind: 'integer'; readonly value: number | bigint; readonly isBoolean?: true }
  /** A floating-point number. RESP2 clients get its digits as a bulk string. */
  | { readonly kind: 'double'; readonly value: number }
  /** A bulk string, held as a JavaScript string with one character per byte (base/bytes/native.ts). */
  | { readonly kind: 'bulk'; readonly bytes: string }
  /** A bulk that is too long to convert or copy. The bytes must not change. */
  | { readonly kind: 'blob'; readonly bytes: Uint8Array }
  | { readonly kind: 'null' }
  /** The reply to EXEC after a watched key has changed. RESP2 tells a null array from a null string. */
  | { readonly kind: 'null-array' }
  | { readonly kind: 'array'; readonly items: readonly Reply[] }
  // RESP3 only: RESP2 clients get arrays for maps and sets, and a bulk for verbatim text.
  | { readonly kind: 'map'; readonly entries: readonly (readonly [Reply, Reply])[] }
  | { readonly kind: 'set'; readonly items: readonly Reply[] }
  /** Elements with their values or scores. In RESP2 an array like that of a map, in RESP3 an array of
   *  pairs. */
  | { readonly kind: 'pairs'; readonly entries: readonly (readonly [Reply, Reply])[] }
  /** A result for each of several keys. In RESP2 an array of pairs, in RESP3 a map. */
  | { readonly kind: 'by-key'; readonly entries: readonly (readonly [Reply, Reply])[] }
  /** Text to show to a person as it is. */
  | { readonly kind: 'verbatim'; readonly bytes: string }
  /** Messages of subscriptions; arrays in RESP2. SUBSCRIBE replies with one for each channel. */
  | { readonly kind: 'push'; readonly messages: readonly (readonly Reply[])[] }
  /** A long array, set, map, list of pairs or `by-key`, encoded as bytes (packed-reply.ts). The bytes
   *  must not change. */
  | { readonly kind: 'packed'; readonly bytes: Uint8Array };

export type ErrorReply = Extract<Reply, { readonly kind: 'error' }>;
export type PackedReply = Extract<Reply, { readonly kind: 'packed' }>;

export const OK: Reply = { kind: 'simple', text: 'OK' };
export const PONG: Reply = { kind: 'simple', text: 'PONG' };
export const NULL: Reply = { kind: 'null' };
export const NULL_ARRAY: Reply = { kind: 'null-array' };

export const simple = (text: string): Reply => ({ kind: 'simple', text });
export const error = (text: string, details?: object): ErrorReply =>
  details === undefined ? { kind: 'error', text } : { kind: 'error', text, details };
export const limitError = (limit: string, text: string): ErrorReply => ({
  kind: 'error',
  text,
  limit,
});
/** Marks an error as the result of a command that ran (`isResult`). Other replies stay as they are. */
export const asResult = (reply: Reply): Reply =>
  reply.kind === 'error' ? { kind: 'error', text: reply.text, isResult: true } : reply;
export const integer = (value: number | bigint): Reply => ({ kind: 'integer', value });
export const boolean = (isTrue: boolean): Reply => ({
  kind: 'integer',
  value: isTrue ? 1 : 0,
  isBoolean: true,
});
export const double = (value: number): Reply => ({ kind: 'double', value });
export const bulk = (bytes: string): Reply => ({ kind: 'bulk', bytes });
export const blob = (bytes: Uint8Array): Reply => ({ kind: 'blob', bytes });
export const verbatim = (bytes: string): Reply => ({ kind: 'verbatim', bytes });
export const set = (items: readonly Reply[]): Reply => ({ kind: 'set', items });
export const map = (entries: readonly (readonly [Reply, Reply])[]): Reply => ({
  kind: 'map',
  entries,
});
export const pairs = (entries: readonly (readonly [Reply, Reply])[]): Reply => ({
  kind: 'pairs',
  entries,
});
export const byKey = (entries: readonly (readonly [Reply, Reply])[]): Reply => ({
  kind: 'by-key',
  entries,
});
export const push = (messages: readonly (readonly Reply[])[]): Reply => ({
  kind: 'push',
  messages,
});
export const array = (items: readonly Reply[]): Reply => ({ kind: 'array', items });
