import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { CapableClient } from '../requests/capabilities.ts';

// Which address of a member a client is told (protocol/announced.ts).

/** A member at the address that Redis clients are told. */
export const asAnnounced = (view: NodeView, member: Member): Member => ({
  ...member,
  ...view.announcedBy(member.id)?.client,
});

/** A member at the address that this client is told. */
export const asToldTo = (
  { capabilities }: CapableClient,
  view: NodeView,
  member: Member,
): Member => (capabilities.memberAddresses ? member : asAnnounced(view, member));

/** False for a member that has been down since this node's start, if this node announces an address. That
 *  member probably does too, so Redis clients would only get an address that they can't reach. */
export const hasKnownAddress = (view: NodeView, { id }: Member): boolean =>
  view.announcedBy(id) !== null || view.announcedBy(view.self.id)?.client === null;
