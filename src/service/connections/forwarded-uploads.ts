import { LONG_WORK_MS } from '../../replica/lateness/deadline-pause.ts';
import type { ReplicaView } from '../../replica/view/replica-view.ts';
import type { ListedClient } from '../caller/client.ts';
import { libraryNameOf } from '../forwarding/member-connection.ts';

/** Tells a follower that its long forwarded command is still arriving, which pauses its deadlines. The
 *  follower can't see that itself, because the network buffers megabytes. */
export class ForwardedUploads {
  private readonly view: ReplicaView;
  /** Since when each connection has been sending bytes without completing a command. */
  private readonly sinceMs = new WeakMap<ListedClient, number>();

  constructor(view: ReplicaView) {
    this.view = view;
  }

  /** Called for each chunk from a follower. @param hasCommand whether it has completed a command */
  received(connection: ListedClient, hasCommand: boolean): void {
    const { settings } = connection;
    const { activeMs } = connection.activity;
    const sinceMs = this.sinceMs.get(connection);
    if (hasCommand) this.sinceMs.delete(connection);
    else if (sinceMs === undefined) this.sinceMs.set(connection, activeMs);
    else if (activeMs > sinceMs + LONG_WORK_MS && this.view.role === 'leader') {
      const { members, parts } = this.view;
      const follower = members.find(({ name }) => libraryNameOf(name) === settings.libraryName);
      if (follower !== undefined) parts?.peers.sendBusy(follower.id);
    }
  }
}
