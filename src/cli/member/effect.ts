import { counted } from '../../base/texts.ts';
import type { ListedMember } from '../../server/joining/member-list.ts';
import type { MemberChange } from './member-change.ts';

/** The members that have a vote, before or after a change. */
interface Voters {
  readonly members: readonly { readonly name: string; readonly address: string }[];
  /** How many voters can fail without stopping the cluster. */
  readonly failures: number;
}

/** The effect of a membership change, as `--dry-run` shows it. */
export interface Effect {
  readonly now: Voters;
  /** The voters once the change is complete. */
  readonly after: Voters;
}

export function effectOf(
  { leaves, joins, moves }: MemberChange,
  members: readonly ListedMember[],
): Effect {
  const voters = members
    .filter(({ role }) => role === 'voter')
    .map(({ name, address }) => ({ name, address }));
  const after = voters
    .filter(({ name }) => name !== leaves && name !== joins?.name)
    .map((member) => (member.name === moves?.name ? moves : member));
  return { now: votersOf(voters), after: votersOf(joins === null ? after : [...after, joins]) };
}

const votersOf = (members: Voters['members']): Voters => ({
  members: members.map(({ name, address }) => ({ name, address })),
  failures: Math.max(0, Math.ceil(members.length / 2) - 1),
});

export function effectLines({ now, after }: Effect, { moves }: MemberChange): readonly string[] {
  if (moves === null) return [`now:   ${strengthOf(now)}`, `after: ${strengthOf(after)}`];
  const before = now.members.find(({ name }) => name === moves.name);
  return [`now:   ${moves.name} at ${before?.address}`, `after: ${moves.name} at ${moves.address}`];
}

function strengthOf({ members, failures }: Voters): string {
  const names = members.map(({ name }) => name).join(', ');
  const count = failures === 0 ? 'no failure' : counted(failures, 'failure');
  return `${names}: continues after ${count}`;
}
