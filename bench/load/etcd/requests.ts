import { Flag, FrameType, frame, HEAD_BYTES } from './frames.ts';
import { requestHeaders } from './headers.ts';
import { bytesField } from './protobuf.ts';

export const PUT_PATH = '/etcdserverpb.KV/Put';
export const RANGE_PATH = '/etcdserverpb.KV/Range';

/** Fields of PutRequest and RangeRequest. */
const KEY = 1;
const VALUE = 2;

/** A message with the prefix of gRPC: not compressed, and its length. */
export function grpcMessage(message: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(5 + message.length);
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, 5);
  return bytes;
}

/** The frames of a call, without the number of its stream. */
export const call = (path: string, message: Uint8Array): Uint8Array =>
  Buffer.concat([
    frame(FrameType.Headers, Flag.EndHeaders, 0, requestHeaders(path)),
    frame(FrameType.Data, Flag.EndStream, 0, grpcMessage(message)),
  ]);

export const putMessage = (key: Uint8Array, value: Uint8Array): Uint8Array =>
  Buffer.concat([bytesField(KEY, key), bytesField(VALUE, value)]);

/** A linearizable read of one key. */
export const rangeMessage = (key: Uint8Array): Uint8Array => bytesField(KEY, key);

/**
 * Writes the numbers of the streams into calls, from `firstStream` on; a client uses the odd ones.
 * @returns the number of the next stream, and the bytes that count for flow control.
 */
export function numberStreams(
  calls: Buffer,
  firstStream: number,
): { readonly nextStream: number; readonly dataBytes: number } {
  let stream = firstStream;
  let dataBytes = 0;
  for (let at = 0; at < calls.length;) {
    const length = calls.readUIntBE(at, 3);
    calls.writeUInt32BE(stream, at + 5);
    if (calls[at + 3] === FrameType.Data) {
      dataBytes += length;
      stream += 2;
    }
    at += HEAD_BYTES + length;
  }
  return { nextStream: stream, dataBytes };
}
