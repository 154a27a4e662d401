import type { Address } from '../platform/network.ts';

/*
 * Behind a NAT, a member has two addresses: its *member address* in the log, and the one that it
 * *announces* to clients. The second travels in the handshake between members, so it changes with a
 * restart, and never has to be committed (docs/internals/members.md#announced-addresses).
 */

/** Where clients reach a node. Null: where the members do. */
export interface Announced {
  readonly client: Address | null;
  readonly sentinel: Address | null;
}

export const NOTHING_ANNOUNCED: Announced = { client: null, sentinel: null };

/** For DKVS's own clients, this and the announced address follow the peer port in CLUSTER NODES. Redis
 *  has a host name between the commas, and then fields of this form. */
export const ANNOUNCED_FIELD = ',,announced=';

/** The details of a REDIRECT to a leader that announces an address. Its text has the member address. */
export interface RedirectDetails {
  /** The leader's id, as in CLUSTER MYID. */
  readonly id: string;
  readonly announced: string;
  /** The member address of the node that redirects. */
  readonly from: string;
}

/** The details of a REDIRECT; null if it has none. */
export function redirectDetailsIn(reply: { readonly details?: object }): RedirectDetails | null {
  const details = (reply.details ?? {}) as RedirectDetails;
  const { announced, from, id } = details;
  return [announced, from, id].every((field) => typeof field === 'string') ? details : null;
}
