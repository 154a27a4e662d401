import type { Address } from '../../platform/network.ts';
import type { ClientAge, LinkKind } from '../../protocol/gateway.ts';

/** What a node knows about a connection that a gateway has opened for one of its clients. */
export interface GatewayLink {
  /** The id that the client knows. It is the same at every node. */
  readonly clientId: number;
  readonly kind: LinkKind;
  /** Whether the client was logged in at an earlier node, as the gateway claims. */
  readonly repeatsLogin: boolean;
  /** Whether the gateway applies the setting `timeout` itself. */
  readonly isTimedByGateway: boolean;
  /** The client's address, as the gateway claims; null from a gateway of 0.14. */
  readonly program: Address | null;
  /** The client's age when it moved here; null for its first link, and from a gateway up to 0.15. */
  readonly age: ClientAge | null;
}

interface MayBeLink {
  readonly id: number;
  readonly gateway: GatewayLink | null;
}

/** The id in HELLO and the subcommands of CLIENT. */
export const shownId = ({ gateway, id }: MayBeLink): number => gateway?.clientId ?? id;

/** Whether a gateway adds ONCE to this connection's commands. Its client must not notice that. */
export const isGatewayCommandLink = ({ gateway }: MayBeLink): boolean =>
  gateway?.kind === 'commands';
