import type { Prng } from '../../base/prng.ts';
import type { Address, Stream, StreamHandlers } from '../../platform/network.ts';
import type { Trunk } from '../../protocol/trunk/trunk.ts';
import { DEAD_MS, TICK_MS } from '../constants.ts';
import { DialedTrunk, type Dialer, type TrunkWatcher } from './dialed-trunk.ts';
import type { Silence } from './silence.ts';

/** A second trunk, dialed while the first is silent. It carries no links. */
interface Spare {
  readonly dialed: DialedTrunk;
  /** When the silence has lasted this long, the spare replaces the trunk if the node has answered on the
   *  spare. Otherwise, the spare is closed. */
  dueMs: number;
  isAnswered: boolean;
}

const FIRST_RETRANSMISSION_MS = 200;

/** The node, as its connector sees it. */
export interface ConnectorOwner {
  readonly address: Address;
  readonly silence: Silence;
  /** For how long the node has sent nothing. That includes the time before the unanswered probe. */
  readonly silentMs: number;
  /** Whether the node has links that can't move to a different node (`Link.isPinned`). */
  readonly hasPinnedLinks: boolean;
  heard(): void;
  /** Called when the node has answered the greeting with this line. The trunk's links close next. */
  refused(line: string): void;
  /** Called when a spare couldn't connect. */
  unreachable(): void;
  /** Called when the gateway closes a trunk that was open. */
  trunkFailed(why: string): void;
}

/**
 * Opens the links to one node, in a trunk.
 *
 * A trunk may be silent because the node or the network has failed, or because a firewall has forgotten
 * the connection. Replacing it disconnects relayed clients, so that needs evidence: the node answers a
 * spare trunk, and the first stays silent even after TCP's next retransmission.
 */
export class Connector implements TrunkWatcher {
  /** The `Greeting.name` of its trunks. */
  readonly name: string;
  private readonly dialer: Dialer;
  private readonly owner: ConnectorOwner;
  /** The trunk of new links; null if the next link has to dial one. */
  private current: DialedTrunk | null = null;
  private spare: Spare | null = null;
  /** The number of trunks dialed so far, and that number when the current silence began. */
  private dials = 0;
  private dialsBeforeSilence = 0;

  constructor(dialer: Dialer, random: Prng, owner: ConnectorOwner) {
    this.dialer = dialer;
    this.owner = owner;
    this.name = [random.u32(), random.u32(), random.u32()].map((n) => n.toString(36)).join('_');
  }

  get trunk(): Trunk | null {
    return this.current?.trunk ?? null;
  }

  get hasOpenTrunk(): boolean {
    return this.trunk?.hasOpened === true;
  }

  connect(handlers: StreamHandlers): Stream {
    this.current ??= this.dial(this.owner.address);
    return this.current.trunk.connect(handlers);
  }

  /** Closes the trunk, so that the next link dials a new one. */
  reset(): void {
    const { trunk } = this;
    this.current = null;
    this.dropSpare();
    trunk?.destroy();
  }

  /** Dials a spare while the trunk is silent, and lets it take over. */
  tick(): void {
    const { spare, trunk } = this;
    const { address, silence } = this.owner;
    if (!trunk?.hasOpened || !silence.isOverdue) {
      this.dialsBeforeSilence = this.dials;
      this.dropSpare();
    } else if (spare === null) {
      // The first spare dials the known IP, in case DNS is down. Later ones resolve the name again.
      const ip = this.dials === this.dialsBeforeSilence ? trunk.remoteIp : undefined;
      const dialed = this.dial(ip === undefined ? address : { ...address, ip });
      this.spare = { dialed, dueMs: silence.ms + DEAD_MS, isAnswered: false };
    } else if (silence.ms >= spare.dueMs) {
      if (spare.isAnswered) this.replaceBy(spare.dialed);
      else this.dropSpare();
    }
  }

  private dial(address: Address): DialedTrunk {
    return new DialedTrunk(this.dialer, address, { name: this.name, number: ++this.dials }, this);
  }

  private dropSpare(): void {
    const { spare } = this;
    this.spare = null;
    spare?.dialed.trunk.destroy();
  }

  private replaceBy(dialed: DialedTrunk): void {
    this.spare = null;
    this.reset();
    if (!dialed.trunk.isClosed) this.current = dialed;
    this.owner.trunkFailed('it was silent, while a new one was answered');
  }

  private isCurrent(dialed: DialedTrunk): boolean {
    return this.current === dialed;
  }

  // The members of `TrunkWatcher`.

  answered(dialed: DialedTrunk): void {
    const { spare } = this;
    const { refusal } = dialed;
    if (refusal === null) this.heard(dialed);
    if (spare?.dialed === dialed) {
      // TCP doubles its retransmission timeout, so it retransmits before the silence has doubled.
      const { silence, silentMs } = this.owner;
      const dueMs = Math.min(silence.ms + silentMs + FIRST_RETRANSMISSION_MS, DEAD_MS + TICK_MS);
      spare.dueMs = Math.max(silence.ms + TICK_MS, dueMs);
      spare.isAnswered = true;
    } else if (refusal !== null && this.isCurrent(dialed)) this.owner.refused(refusal);
  }

  heard(dialed: DialedTrunk): void {
    if (this.isCurrent(dialed)) this.owner.heard();
  }

  closed(dialed: DialedTrunk, violation: string | null): void {
    const { owner, spare } = this;
    if (violation !== null) owner.trunkFailed(violation);
    if (this.isCurrent(dialed)) this.reset();
    if (spare?.dialed !== dialed || spare.isAnswered) return;
    this.spare = null;
    // The next probe will find out why. But only the cluster knows whether to close relayed clients.
    if (owner.silence.ms >= DEAD_MS && !owner.hasPinnedLinks) this.reset();
    else owner.unreachable();
  }
}
