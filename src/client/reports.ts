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

export interface Reports {
  readonly command: Channel<CommandReport>;
  readonly connection: Channel<ConnectionReport>;
  readonly leader: Channel<LeaderReport>;
}
