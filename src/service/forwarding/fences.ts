import type { NodeId } from '../../base/log/ids.ts';
import type { ServiceContext } from '../service-context.ts';
import { OUTAGE_MS } from '../unserved/outage-detector.ts';
import { libraryNameOf } from './member-connection.ts';

/** Of a longer time between two checks, only this much counts, because this node wasn't listening. */
const GAP_MAX_MS = 300;

/** The connection over which another member forwards commands. */
interface ForwardingConnection {
  readonly activity: { readonly activeMs: number };
  readonly identity: { readonly isMember: boolean };
  readonly settings: { readonly libraryName: string };
  readonly socket: { readonly isClosed: boolean };
  /** Refuses all further commands, and tells the member. */
  fence(): void;
}

interface Watched {
  readonly name: string;
  readonly connection: ForwardingConnection;
  /** When the member's last message of Raft arrived. */
  heardAtMs: number;
  /** For how long this node has listened since the member's last message or command. */
  silentMs: number;
}

/**
 * The leader's part in unserved/outages.ts. A follower can freeze between admitting a command and
 * sending it, and the network can delay a command too. So the leader *fences* the connection of a member
 * that was silent for as long as an outage, or has opened a newer one: it applies no further command.
 *
 * The connection stays open, so that the member learns the outcome of each command. Then the member
 * connects again. Only members that have sent CLIENT CAPA fence know how to do that.
 */
export class Fences {
  /** The number of connections that this node has fenced. */
  count = 0;
  private readonly context: ServiceContext;
  private readonly watched = new Map<NodeId, Watched>();
  private checkedAtMs = 0;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  add(connection: ForwardingConnection): void {
    const { options, view } = this.context;
    const { identity, settings } = connection;
    const member = view.members.find(({ name }) => libraryNameOf(name) === settings.libraryName);
    if (member === undefined || (options.peerAuth !== null && !identity.isMember)) return;
    const older = this.watched.get(member.id);
    if (older !== undefined) this.fence(older, 'has opened a new connection');
    this.watched.set(member.id, { name: member.name, connection, heardAtMs: 0, silentMs: 0 });
  }

  heard(from: NodeId, nowMs: number): void {
    if (this.watched.size === 0) return;
    const watched = this.watched.get(from);
    if (watched !== undefined) watched.heardAtMs = nowMs;
  }

  /** Must be called regularly. */
  check(nowMs: number): void {
    // A member only answers, so rare heartbeats must not make it seem silent.
    const silentMaxMs = Math.max(OUTAGE_MS, 2 * this.context.options.raftTiming.heartbeatMs);
    for (const [id, watched] of this.watched) {
      const { connection, heardAtMs, silentMs } = watched;
      const activeMs = Math.max(heardAtMs, connection.activity.activeMs);
      const earlierMs = activeMs < this.checkedAtMs ? silentMs : 0;
      const listenedMs = Math.min(nowMs - this.checkedAtMs, GAP_MAX_MS);
      watched.silentMs = Math.min(nowMs - activeMs, earlierMs + listenedMs);
      if (watched.silentMs < silentMaxMs) continue;
      this.watched.delete(id);
      this.fence(watched, `was silent for ${silentMaxMs} ms`);
    }
    this.checkedAtMs = nowMs;
  }

  private fence({ connection, name }: Watched, reason: string): void {
    // Even a closed connection may have commands that wait for space in the log.
    connection.fence();
    if (connection.socket.isClosed) return;
    this.count++;
    this.context.options.log({
      level: 'info',
      event: 'fenced',
      message:
        `${name} ${reason}, so the commands that it still forwards on its old connection are refused: ` +
        'they could undo later writes. It reconnects by itself',
      fields: { peer: name },
      change: { about: `fenced ${name}`, state: 'fenced' },
    });
  }
}
