import { setImmediate as endOfPass } from 'node:timers/promises';

/**
 * Sends one WAIT for all writes of an event-loop pass. WAIT covers every earlier write of its connection,
 * but also blocks that connection, so one for each write would make concurrent callers take turns.
 */
export class SharedWait {
  private readonly send: () => Promise<unknown>;
  private unsent: Promise<unknown> | null = null;

  constructor(send: () => Promise<unknown>) {
    this.send = send;
  }

  /** Resolves with the reply to a WAIT that is sent after this call. */
  next(): Promise<unknown> {
    this.unsent ??= endOfPass().then(() => {
      this.unsent = null;
      return this.send();
    });
    return this.unsent;
  }
}
