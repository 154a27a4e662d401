import type { Address } from '../../platform/network.ts';
import type { ClientActivity } from '../caller/client-activity.ts';
import type { GatewayLink } from '../gateway/gateway-link.ts';

/** A client connection (caller/client.ts), as far as a measurement reads it. */
export interface MeasuredClient {
  readonly id: number;
  readonly remote: Address;
  readonly gateway: GatewayLink | null;
  readonly isInternal: boolean;
  readonly isBesideUsers: boolean;
  readonly identity: { readonly name: string; readonly account: object | null };
  readonly settings: {
    readonly database: number;
    readonly name: string;
    readonly libraryName: string;
  };
  readonly activity: Readonly<ClientActivity>;
  readonly transaction: { readonly isQueueing: boolean; readonly queue: readonly object[] };
  readonly output: { readonly sentBytes: number };
  readonly socket: { readonly isClosed: boolean };
}
