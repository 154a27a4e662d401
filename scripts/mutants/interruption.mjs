import process from 'node:process';

const EXIT_CODES = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 };

/** Turns Ctrl-C and its like into an `AbortSignal`, so that a long run can clean up before it ends. */
export class Interruption {
  /** @type {number | null} for the signal that has arrived; null if none has */
  exitCode = null;
  #controller = new AbortController();
  signal = this.#controller.signal;
  #onSignal = (name) => {
    this.exitCode ??= EXIT_CODES[name];
    this.#controller.abort();
  };

  constructor() {
    for (const name of Object.keys(EXIT_CODES)) process.on(name, this.#onSignal);
  }

  close() {
    for (const name of Object.keys(EXIT_CODES)) process.off(name, this.#onSignal);
  }
}
