import type { Timer } from '../../platform/clock.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Address, formatAddress } from '../address.ts';
import { LeaderQuestion } from '../leader-question.ts';
import { MEMBERS, membersIn } from '../nodes/cluster-slots.ts';
import { type AttemptOutcome, Connection } from '../nodes/connection.ts';
import type { Transport } from '../transport.ts';

/** How often the node is asked whether it has a leader while no messages arrive. */
const ASK_MS = 1000;
/** After this many "no leader" answers in a row, a normal election would have ended. */
const LEADERLESS_MAX = 2;
/** A connection on which a reply has been pending for this long is replaced. */
const SILENT_MS = 4000;

export interface WatchHandlers {
  addresses(): readonly Address[];
  /** Called when the node has named the members of its cluster. */
  members(addresses: readonly Address[]): void;
  /** Called repeatedly while the node has had no leader for some time. */
  leaderless(): void;
  /** Called when the node has a leader, or has delivered a message. */
  healthy(): void;
  /** Called when the node has no leader, but the given other node has one. */
  cutOff(better: Address): void;
}

/**
 * Notices that the node of a subscriber is cut off from the cluster. A subscribed connection can only
 * send PING, which such a node still answers. So the questions have connections of their own.
 *
 * If no node has a leader, the subscriber stays: it misses nothing there, and moving would cause a gap.
 */
export class CutOffWatch {
  private readonly transport: Transport;
  private readonly address: Address;
  private readonly handlers: WatchHandlers;
  /** The connections for the leader checks, by node address. */
  private readonly connections = new Map<string, Connection>();
  private readonly question = new LeaderQuestion();
  private hasNews = false;
  /** How often in a row the node has said that it has no leader. */
  private leaderless = 0;
  private timer: Timer;
  private isClosed = false;

  constructor(transport: Transport, address: Address, handlers: WatchHandlers) {
    this.transport = { ...transport, reports: null };
    this.address = address;
    this.handlers = handlers;
    this.timer = this.lookLater();
    // The other members are looked up, because the program may have named only this node.
    void this.send(address, MEMBERS).then((outcome) => {
      if (outcome.kind === 'reply') handlers.members(membersIn(outcome.value));
    });
  }

  /** Notes that a message has arrived, which shows that the node follows a leader. */
  heard(): void {
    this.hasNews = true;
  }

  close(): void {
    this.isClosed = true;
    this.timer.cancel();
    for (const connection of this.connections.values()) connection.destroy('no longer needed');
  }

  private lookLater(): Timer {
    const { clock } = this.transport;
    return clock.timer(clock.now() + ASK_MS, () => {
      this.timer = this.lookLater();
      if (this.hasNews) this.answered(true);
      else this.ask(this.address, (hasLeader) => this.answered(hasLeader));
      this.hasNews = false;
    });
  }

  private answered(hasLeader: boolean): void {
    const { handlers } = this;
    if (hasLeader) {
      this.leaderless = 0;
      handlers.healthy();
      return;
    }
    if (++this.leaderless < LEADERLESS_MAX) return;
    handlers.leaderless();
    for (const other of handlers.addresses()) {
      if (this.isClosed || formatAddress(other) === formatAddress(this.address)) continue;
      this.ask(other, (isBetter) => {
        if (isBetter) handlers.cutOff(other);
      });
    }
  }

  /** Asks a node whether it has a leader. @param done called only if the node answers that */
  private ask(address: Address, done: (hasLeader: boolean) => void): void {
    void this.question
      .ask((words) => this.send(address, encodeRequest(words)))
      .then((hasLeader) => {
        if (!this.isClosed && hasLeader !== null) done(hasLeader);
      });
  }

  private send(address: Address, request: Uint8Array): Promise<AttemptOutcome> {
    const name = formatAddress(address);
    const known = this.connections.get(name);
    const isUsable = known !== undefined && !known.isClosed && known.silentMs() < SILENT_MS;
    if (!isUsable) known?.destroy('it does not answer');
    const connection = isUsable ? known : new Connection(this.transport, address, () => {});
    this.connections.set(name, connection);
    return new Promise((resolve) => connection.send(request, resolve));
  }
}
