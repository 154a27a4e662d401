import { PassThrough } from 'node:stream';
import { createSecureContext, TLSSocket } from 'node:tls';

/*
 * All that bridge.ts uses of Node.js's private API. `JSStream` is the native handle under a TLS socket
 * whose transport is written in JavaScript. test/nodejs/tls/bridge.test.ts shows whether a version
 * of Node.js still has it.
 */

/** A write or a shutdown that TLS has begun. */
export type Request = object;

/** What Node.js calls. The functions that return a number return 0, or an error code of libuv. */
export interface JsStreamCallbacks {
  /** TLS begins no further write until `finishWrite`, which must not be called from within `onwrite`. */
  onwrite(request: Request, ciphertext: readonly Uint8Array[]): number;
  onshutdown(request: Request): number;
  onreadstart(): number;
  onreadstop(): number;
  isClosing(): boolean;
  close(done: () => void): void;
}

/** What Node.js provides. */
export interface JsStream {
  /** Copies the ciphertext, and delivers its plaintext before it returns. */
  readBuffer(ciphertext: Uint8Array): void;
  emitEOF(): void;
  finishWrite(request: Request, errorCode: number): void;
  finishShutdown(request: Request, errorCode: number): void;
}

export type JsStreamClass = new () => JsStream;

const METHODS: readonly (keyof JsStream)[] = [
  'readBuffer',
  'emitEOF',
  'finishWrite',
  'finishShutdown',
];
const CALLBACKS: readonly (keyof JsStreamCallbacks)[] = [
  'close',
  'isClosing',
  'onreadstart',
  'onreadstop',
  'onshutdown',
  'onwrite',
];

/** @returns null if this runtime lacks the class, or if its own use of the class differs from ours */
export function findJsStream(): JsStreamClass | null {
  // Without `ca`, Node.js would first load all the authorities that it trusts.
  const secureContext = createSecureContext({ ca: [] });
  const sample = new TLSSocket(new PassThrough(), { secureContext });
  const { _handle } = sample as { _handle?: { _parent?: Record<string, unknown> } };
  const handle = _handle?._parent ?? {};
  const isFunction = (name: string) => typeof handle[name] === 'function';
  const callbacks = Object.keys(handle).filter(isFunction).sort();
  const isKnown = METHODS.every(isFunction) && callbacks.join() === CALLBACKS.join();
  sample.destroy();
  return isKnown ? (handle.constructor as JsStreamClass) : null;
}
