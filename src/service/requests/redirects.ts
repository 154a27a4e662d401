import { formatAddress } from '../../platform/network.ts';
import type { RedirectDetails } from '../../protocol/announced.ts';
import { type ErrorReply, moved, redirect } from '../../protocol/errors.ts';
import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { nodeName } from '../members/cluster-details.ts';
import type { CapableClient } from './capabilities.ts';
import type { RedirectForm } from './request.ts';

/** @param avoidsMoved the client may be a person, or must not retry the command elsewhere by itself */
export function redirectFormOf({ capabilities }: CapableClient, avoidsMoved = false): RedirectForm {
  if (!capabilities.redirect && !avoidsMoved) return 'moved';
  return capabilities.memberAddresses ? 'member' : 'redirect';
}

/** The error that sends a client to a member. */
export function redirectError(
  view: NodeView,
  to: Member,
  form: RedirectForm,
  hashSlot: number,
): ErrorReply {
  const announced = view.announcedBy(to.id)?.client ?? null;
  const { host, port } = announced ?? to;
  if (form === 'moved') return moved(hashSlot, host, port);
  if (form === 'redirect' || announced === null) return redirect(host, port);
  const details: RedirectDetails = {
    id: nodeName(view, to),
    announced: formatAddress(announced),
    from: formatAddress(view.place),
  };
  return { ...redirect(to.host, to.port), details };
}
