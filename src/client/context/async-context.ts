/** A value that follows asynchronous calls, as in Node's `AsyncLocalStorage`. */
export interface AsyncContext {
  run<T>(store: unknown, call: () => T): T;
  getStore(): unknown;
  disable(): void;
}
