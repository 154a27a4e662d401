import { StateMachine } from '../../src/kv/state-machine.ts';
import type { Stream } from '../../src/platform/network.ts';
import type { NodeView } from '../../src/replica/node-view.ts';
import { profileOfClientPort } from '../../src/service/caller/client-profile.ts';
import { ClientConnection } from '../../src/service/connections/client-connection.ts';
import type { NodeServices } from '../../src/service/connections/node-services.ts';
import { CommandStats } from '../../src/service/timing/command-stats.ts';
import { smallLimits } from '../replica/world.ts';

/** One connection without a node around it. The test gives it its share of each turn. */
export class LoneConnection {
  /** What is left of the turn's budget. */
  share = 0;
  /** How often the connection has asked for a later turn. */
  waits = 0;
  isPaused = false;
  readonly connection: ClientConnection;

  constructor(view = { role: 'leader' } as NodeView) {
    const node = {
      limits: smallLimits,
      fullLimits: smallLimits,
      errorReplies: { refused() {}, wrote() {} },
      view,
      follower: 'redirect',
      machine: new StateMachine(),
      firstAdministrator: { isAwaited: false },
      stats: { commands: new CommandStats() },
      measurements: { isActive: false },
      now: () => 0,
      outages: { read() {}, covers: () => false, missesReview: () => false },
      clients: {
        lingering: { spoke() {} },
        ledger: { spoke() {}, charge() {} },
        replyRoom: { has: () => false },
      },
      turns: { budget: this, readClock: () => 0, resumeLater: () => this.waits++, flushLater() {} },
    } as unknown as NodeServices;
    const stream: Partial<Stream> = {
      bufferedBytes: 0,
      pause: () => (this.isPaused = true),
      resume: () => (this.isPaused = false),
    };
    this.connection = new ClientConnection(
      stream as Stream,
      node,
      1,
      { host: 'h', port: 1 },
      profileOfClientPort({}),
    );
  }

  spend(commands: number): boolean {
    if (this.share <= 0) return false;
    this.share -= commands;
    return true;
  }
}
