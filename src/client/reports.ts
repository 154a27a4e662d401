import type { ErrorCode } from './errors.ts';

/** A channel on which the client reports what it does. Node's `diagnostics_channel` provides these. */
export interface Channel<Message> {
  readonly hasSubscribers: boolean;
  publish(message: Message): void;
}

/** The report that a command has ended. It doesn't reveal the command's key or value. */
export interface CommandReport {
  /** The name of the command, in upper case. */
  readonly name: string;
  /** The node that has replied, or was asked last; null if none was asked. */
  readonly node: string | null;
  readonly durationMs: number;
  readonly outcome: 'OK' | ErrorCode;
}

/** A connection to a node has opened or closed. */
export interface ConnectionReport {
  readonly node: string;
  /** `failed` means that the connection ended before it could be used. */
  readonly state: 'open' | 'closed' | 'failed';
  /** Why the connection has closed or failed; empty while it is open. */
  readonly reason: string;
}

/** The report that the client has learned of another leader. */
export interface LeaderReport {
  readonly node: string;
}

/** The report that an attempt of a job, or of a schedule's run, has ended. It has no payload. */
export interface JobReport {
  readonly kind: 'queue' | 'schedule';
  /** The name of the queue or schedule. */
  readonly name: string;
  /** The id of the job, or the due time of the run. */
  readonly id: string;
  readonly attempt: number;
  /** How often the handler was called: more than once after conflicts. */
  readonly calls: number;
  readonly durationMs: number;
  /** `lost`: the job was removed, or went to another worker. `interrupted`: the client is ending. */
  readonly outcome: 'finished' | 'failed' | 'postponed' | 'setback' | 'interrupted' | 'lost';
  /** The reason of a failure or transient failure; otherwise null. */
  readonly error: Error | null;
}

export interface Reports {
  readonly command: Channel<CommandReport>;
  readonly connection: Channel<ConnectionReport>;
  readonly leader: Channel<LeaderReport>;
  readonly job?: Channel<JobReport>;
  /** Runs a function in a copy of the present asynchronous context, so that what it stores there, such as
   *  a trace, stays its own. */
  inOwnContext?<T>(run: () => T): T;
  /** Captures the present asynchronous context. */
  captureContext?(): InContext;
}

/** Runs a function in an asynchronous context that was captured earlier. */
export type InContext = <T>(run: () => T) => T;
