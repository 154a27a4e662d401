import type { Address } from '../../platform/network.ts';
import type { ClientAge, LinkKind } from '../../protocol/gateway.ts';

/** What a node knows about a connection that a gateway has opened for one of its clients. */
export interface GatewayLink {
  /** The id that the client knows. It is the same at every node. */
  readonly clientId: number;
  readonly kind: LinkKind;
  /** Whether the client was logged in at an earlier node, as the gateway claims. */
  readonly repeatsLogin: boolean;
  /** The client's address, as the gateway claims; null if that is malformed. */
  readonly program: Address | null;
  /** The client's age when it moved here; null for its first link. */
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
