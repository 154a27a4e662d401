import { error } from '../../base/replies/reply.ts';
import { BUSY_NOTICE, BUSY_NOTICE_MS } from '../../protocol/busy-notice.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { ClientConnection } from './client-connection.ts';

const NOTICE = error(BUSY_NOTICE);

/** Tells waiting clients that their replies are late because of work (protocol/busy-notice.ts). It does
 *  so only while the node's own deadlines pause (replica/lateness/deadline-pause.ts). */
export class BusyNotices {
  private readonly view: NodeView;
  private readonly connections: ReadonlySet<ClientConnection>;
  /** The time of the work that the last notices have reported. */
  private workedAtMs = Number.NEGATIVE_INFINITY;

  constructor(view: NodeView, connections: ReadonlySet<ClientConnection>) {
    this.view = view;
    this.connections = connections;
  }

  /** Called before a turn's replies leave. A client that finds the node alive on a new connection has
   *  then already heard that its old one works. */
  send(): void {
    const { view } = this;
    const workedAtMs = Math.max(view.progressAtMs, view.ownWorkAtMs);
    if (workedAtMs <= this.workedAtMs + BUSY_NOTICE_MS || view.leader === null) return;
    this.workedAtMs = workedAtMs;
    for (const { capabilities, output, requester, socket } of this.connections) {
      if (!capabilities.busy || !requester.owesReplies || !socket.takesReplies) continue;
      // Unsent replies are a sign of life too, and notices must not pile up.
      if (output.unsentBytes > 0) continue;
      output.writer.write(NOTICE);
      output.send();
    }
  }
}
