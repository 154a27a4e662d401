import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { ELSEWHERE, type Requester } from '../requests/request.ts';
import type { Services } from './client.ts';

/*
 * A node answers some commands from its own state, and checks every command against its own copy of the
 * users. A client must find its earlier writes there. On the leader, they are applied when they have
 * their replies. A follower may get the leader's reply first, and then has to catch up.
 */

const READING_STATE: ReadonlySet<string> = new Set([
  'acl|dryrun',
  'auth',
  'cluster|countkeysinslot',
  'config|get',
  'hello',
  'info',
  'prefixes',
  'wait',
]);

/** Whether a command that isn't replicated depends on what the client has written. */
export const readsState = ({ name, where }: CommandSpec): boolean =>
  where === 'connection' && READING_STATE.has(name);

/** Whether a command changes what all later ones are checked against: the users or the databases. */
export const changesChecks = ({ name }: CommandSpec): boolean =>
  name === 'acl|setuser' || name === 'acl|deluser' || name === 'config|set';

export interface CatchUp {
  /** When the wait ends at the latest. A node that is far behind must still answer INFO. */
  readonly untilMs: number;
  readonly mustWait: (nowMs: number) => boolean;
}

/**
 * Begins to wait until this node has applied the commands that it has forwarded for a client. They must
 * have their replies.
 * @returns null if there is nothing to wait for, or no leader to catch up with
 */
export function catchUpWith(client: Requester, services: Services<'router'>): CatchUp | null {
  const { router, view } = services;
  if (client.lastIndex !== ELSEWHERE || view.leader === null) return null;
  const hasCaughtUp = router.reads.beginCatchUp();
  if (hasCaughtUp === null) return null;
  const untilMs = services.now() + router.timing.electionWaitMs;
  const mustWait = (nowMs: number) => {
    if (!hasCaughtUp()) return nowMs < untilMs;
    client.lastIndex = view.lastApplied;
    return false;
  };
  return { untilMs, mustWait };
}
