import type { Prng } from '../../base/prng.ts';
import type { Address, Stream, StreamHandlers } from '../../platform/network.ts';
import { TOO_MANY_CLIENTS } from '../../protocol/errors.ts';
import type { Trunk } from '../../protocol/trunk/trunk.ts';
import { CONNECT_MS, DEAD_MS, TICK_MS } from '../constants.ts';
import { DialedTrunk, type Dialer, type TrunkWatcher } from './dialed-trunk.ts';
import type { Silence } from './silence.ts';

/** How new links reach the node. */
type Way =
  /** There is no trunk yet. The next link dials one. */
  | { readonly kind: 'none' }
  | { readonly kind: 'trunk'; readonly dialed: DialedTrunk }
  /** The node has refused a trunk, because it is older or was full. Each link is a connection. */
  | { readonly kind: 'separate'; readonly wasFull: boolean };

/** A second trunk, dialed while the first is silent. It carries no links. */
interface Spare {
  readonly dialed: DialedTrunk;
  /** When the silence has lasted this long, the spare replaces the trunk if the node has answered on the
   *  spare. Otherwise, the spare is closed. */
  dueMs: number;
  isAnswered: boolean;
}

const FIRST_RETRANSMISSION_MS = 200;

const NONE: Way = { kind: 'none' };

/** The node, as its connector sees it. */
export interface ConnectorOwner {
  readonly address: Address;
  readonly silence: Silence;
  /** For how long the node has sent nothing. That includes the time before the unanswered probe. */
  readonly silentMs: number;
  /** Whether the node has links that can't move to a different node (`Link.isPinned`). */
  readonly hasPinnedLinks: boolean;
  heard(): void;
  /** Called when a spare couldn't connect. */
  unreachable(): void;
  /** Called when the gateway closes a trunk that was open. */
  trunkFailed(why: string): void;
}

/**
 * Opens the links to one node: in a trunk, or else as separate connections.
 *
 * A trunk may be silent because the node or the network has failed, or because a firewall has forgotten
 * the connection. Replacing it disconnects relayed clients, so that needs evidence: the node answers a
 * spare trunk, and the first stays silent even after TCP's next retransmission.
 */
export class Connector implements TrunkWatcher {
  /** The `Greeting.name` of its trunks. */
  readonly name: string;
  /** Whether the node's last answer to a greeting showed that it knows no trunks. */
  lacksTrunks = false;
  private readonly dialer: Dialer;
  private readonly owner: ConnectorOwner;
  private way: Way = NONE;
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
    return this.way.kind === 'trunk' ? this.way.dialed.trunk : null;
  }

  get hasOpenTrunk(): boolean {
    return this.trunk?.hasOpened === true;
  }

  get isSeparate(): boolean {
    return this.way.kind === 'separate';
  }

  /** Whether the node has refused a trunk only because it had no room. */
  get wasFull(): boolean {
    return this.way.kind === 'separate' && this.way.wasFull;
  }

  connect(handlers: StreamHandlers): Stream {
    const { address } = this.owner;
    if (this.way.kind === 'separate')
      return this.dialer.network.connect(address, handlers, CONNECT_MS);
    if (this.way.kind === 'none') this.way = { kind: 'trunk', dialed: this.dial(address) };
    return this.way.dialed.trunk.connect(handlers);
  }

  /** Makes the next link dial a trunk, and closes the present one. Separate connections stay open. */
  reset(): void {
    const { way } = this;
    this.way = NONE;
    this.dropSpare();
    if (way.kind === 'trunk') way.dialed.trunk.destroy();
  }

  /** Dials a spare while the trunk is silent, and lets it take over. */
  tick(): void {
    const { spare, way } = this;
    const { address, silence } = this.owner;
    if (way.kind !== 'trunk' || !way.dialed.trunk.hasOpened || !silence.isOverdue) {
      this.dialsBeforeSilence = this.dials;
      this.dropSpare();
    } else if (spare === null) {
      // The first spare dials the known IP, in case DNS is down. Later ones resolve the name again.
      const ip = this.dials === this.dialsBeforeSilence ? way.dialed.trunk.remoteIp : undefined;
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
    if (!dialed.trunk.isClosed) this.way = { kind: 'trunk', dialed };
    this.owner.trunkFailed('it was silent, while a new one was answered');
  }

  private isCurrent(dialed: DialedTrunk): boolean {
    return this.way.kind === 'trunk' && this.way.dialed === dialed;
  }

  // The members of `TrunkWatcher`.

  answered(dialed: DialedTrunk): void {
    const { spare } = this;
    const { refusal } = dialed;
    const wasFull = refusal === `-${TOO_MANY_CLIENTS}`;
    if (!wasFull) this.lacksTrunks = refusal !== null;
    if (refusal === null) this.heard(dialed);
    if (spare?.dialed === dialed) {
      // TCP doubles its retransmission timeout, so it retransmits before the silence has doubled.
      const { silence, silentMs } = this.owner;
      const dueMs = Math.min(silence.ms + silentMs + FIRST_RETRANSMISSION_MS, DEAD_MS + TICK_MS);
      spare.dueMs = Math.max(silence.ms + TICK_MS, dueMs);
      spare.isAnswered = true;
    } else if (refusal !== null && this.isCurrent(dialed)) this.way = { kind: 'separate', wasFull };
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
