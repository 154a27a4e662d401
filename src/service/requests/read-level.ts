import type { ReadLevel } from '../../protocol/read-level.ts';
import type { Client, RequestingClient, Services } from '../caller/client.ts';

/**
 * The level of a client's reads while it has no command pending in the log. A follower answers a
 * read itself if the client has asked for a level, or if it would otherwise forward the read. In
 * all other cases, it redirects the client.
 * @param asked the level in READS; null if the command has none
 */
export function usualLevelOf(
  { profile, settings }: Client,
  { router, view }: Services<'router'>,
  asked: ReadLevel | null,
): ReadLevel {
  const wanted = asked ?? settings.reads ?? (settings.readonly ? 'index' : null);
  const isHere = view.role === 'leader' || wanted !== null || profile.forwards;
  return isHere ? (wanted ?? router.readLevel) : 'log';
}

/** The level of a read that arrives now. */
export function readLevelOf(
  client: RequestingClient,
  services: Services<'router'>,
  asked: ReadLevel | null,
): ReadLevel {
  // The read follows commands that are on their way to the log, so it must go through the log too.
  if (client.requester.counts.entries > 0) return 'log';
  const { phase, role } = services.view;
  if (role !== 'leader' && phase !== 'running') return 'log';
  const level = usualLevelOf(client, services, asked);
  // WATCH has taken the leader's revisions. EXEC wouldn't notice that the client has read an older value.
  return level === 'stale' && client.transaction.isGuarded ? 'index' : level;
}
