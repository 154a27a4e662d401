import type { CancelSignal } from '../transport.ts';

/** The reason with which a call is given up when its signal is aborted. */
export const ABORTED = 'the command was aborted';

interface Abortable {
  giveUp(reason: string): void;
}

interface Watched {
  readonly calls: Set<Abortable>;
  readonly listener: () => void;
}

/** Ends calls whose signal is aborted. One signal may serve thousands, and gets a single listener. */
export class AbortWatch {
  private readonly signals: Map<CancelSignal, Watched> = new Map();

  add(signal: CancelSignal, call: Abortable): void {
    const watched = this.signals.get(signal) ?? this.watch(signal);
    watched.calls.add(call);
  }

  remove(signal: CancelSignal, call: Abortable): void {
    const watched = this.signals.get(signal);
    watched?.calls.delete(call);
    if (watched?.calls.size !== 0) return;
    signal.removeEventListener('abort', watched.listener);
    this.signals.delete(signal);
  }

  private watch(signal: CancelSignal): Watched {
    const calls = new Set<Abortable>();
    const listener = () => {
      for (const call of calls) call.giveUp(ABORTED);
    };
    const watched = { calls, listener };
    this.signals.set(signal, watched);
    signal.addEventListener('abort', listener);
    return watched;
  }
}
