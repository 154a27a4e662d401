import type { Clock, Timer } from '../../platform/clock.ts';
import type { StreamHandlers, TlsErrorCode } from '../../platform/network.ts';
import type { SharedLookup } from './lookup.ts';

/** Node's default for the time until it tries the next address of a host name. */
const ADDRESS_MS_MIN = 250;

/** An attempt to open a connection. It limits the time of each step, and knows why it has failed. */
export class Dial {
  private readonly clock: Clock;
  private readonly stepMs: number;
  private readonly onTimeout: () => void;
  private timer: Timer | null = null;
  private reason: 'refused' | 'unreachable' = 'unreachable';
  /** Whether the lookup of the host name has failed, or is still in progress. */
  private isNameUnknown = false;
  /** Whether the host has accepted the connection, and has neither finished nor ended TLS's handshake. */
  isSecuring = false;
  private tlsErrorCode: TlsErrorCode | null = null;

  constructor(clock: Clock, stepMs: number, onTimeout: () => void) {
    this.clock = clock;
    this.stepMs = stepMs;
    this.onTimeout = onTimeout;
  }

  /** Restarts the timeout. The attempt fails unless the next step begins or it succeeds in time. */
  beginStep(step: 'connecting' | 'securing'): void {
    this.isSecuring = step === 'securing';
    this.timer?.cancel();
    this.timer = this.clock.timer(this.clock.now() + this.stepMs, this.onTimeout);
  }

  get isResolving(): boolean {
    return this.isNameUnknown;
  }

  /** How long Node tries one address of a host name before it tries the next. */
  get addressMs(): number {
    return Math.max(ADDRESS_MS_MIN, Math.ceil(this.stepMs / 4));
  }

  /** Wraps a DNS lookup, so that a failure during the lookup names the host name as its cause. */
  whileResolving(lookup: SharedLookup['lookup']): SharedLookup['lookup'] {
    return (hostname, options, done) => {
      this.isNameUnknown = true;
      lookup(hostname, options, (error, address, family) => {
        this.isNameUnknown = error !== null;
        done(error, address, family);
      });
    };
  }

  noteError(error: NodeJS.ErrnoException): void {
    this.isSecuring = false;
    this.reason = isRefusal(error) ? 'refused' : 'unreachable';
  }

  noteTlsError(errorCode: TlsErrorCode): void {
    this.tlsErrorCode = errorCode;
  }

  succeed(): void {
    this.timer?.cancel();
  }

  /** Ends the attempt, and tells the handlers why. */
  fail(handlers: StreamHandlers | null): void {
    this.timer?.cancel();
    handlers?.onClose(this.reason, this.isNameUnknown, this.tlsErrorCode);
  }
}

/** Whether the connection was refused. If a name has several addresses, all of them must have refused. */
function isRefusal(error: NodeJS.ErrnoException): boolean {
  if (error instanceof AggregateError) return error.errors.every(isRefusal);
  return error.code === 'ECONNREFUSED';
}
