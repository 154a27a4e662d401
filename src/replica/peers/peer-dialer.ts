import { byteString } from '../../base/bytes/bytes.ts';
import { type FeatureLevel, OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import { type Incarnation, NO_INCARNATION } from '../../base/log/ids.ts';
import type { Timer } from '../../platform/clock.ts';
import type {
  Address,
  CloseReason,
  Stream,
  StreamHandlers,
  TlsErrorCode,
} from '../../platform/network.ts';
import { NOTHING_ANNOUNCED } from '../../protocol/announced.ts';
import type { DialErrorCode } from '../../protocol/dial-error.ts';
import { CERTIFICATE_NEEDED } from '../../protocol/errors.ts';
import { encodeChallenge, encodeHandshake, PING } from '../../protocol/peer/frame-encoder.ts';
import { FrameReader } from '../../protocol/peer/frame-reader.ts';
import type { DenyCode, Frame, Introduction, Refuse, Welcome } from '../../protocol/peer/frames.ts';
import { PeerProof } from '../../protocol/peer/peer-proof.ts';
import type { Member, NodeAddress } from '../../raft/configuration.ts';
import { Delivery } from './delivery.ts';
import {
  checkFeatureLevel,
  checkIntroduction,
  introduce,
  isMember,
  isStepOfReplacement,
} from './identity.ts';
import { PeerAddresses } from './peer-addresses.ts';
import { type PeerContext, SILENT_PEER, SILENT_TICKS_MAX } from './peer-context.ts';
import { secretError } from './peer-secret.ts';

/** The time between two dials: it doubles from the first value to the second, with jitter. */
const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 500;
/** After a node's start, every running member that can reach it dials it within this time. */
export const DIALED_WITHIN_MS = BACKOFF_MAX_MS + 200;
/** A link that is lost within this time after it opened counts as flapping. Each flap in a row doubles
 *  the time to the next dial. */
const SOLID_MS = 100;

const peerAddress = ({ host, peerPort }: Member): Address => ({ host, port: peerPort });

export type LinkState =
  /** The link has not been started, or is closed permanently. */
  | 'idle'
  | 'connecting'
  /** Connected; the handshake is under way, or one side is not admitted to the cluster yet. */
  | 'handshake'
  /** The peer has welcomed this node, which is writing the peer's identity to disk. */
  | 'binding'
  | 'open'
  /** Waiting for the next dial. */
  | 'waiting';

/**
 * The connection that this node dials to one peer. It carries this node's messages; the peer's messages
 * arrive on the connection that the peer dials. A lost connection is dialed again until `close`.
 */
export class PeerLink {
  readonly peer: Member;
  /** Of the latest dial. */
  delivery = new Delivery(0);
  private readonly places: PeerAddresses;
  private readonly context: PeerContext;
  private current: LinkState = 'idle';
  /** The stream of the latest dial. Callbacks of earlier streams are ignored. */
  private stream: Stream | null = null;
  private reader: FrameReader;
  /** The authentication proof for this stream; null: peers are not authenticated. */
  private proof: PeerProof | null = null;
  /** Whether this node authenticates with the old secret, because the peer accepted that one last. */
  private provesOldSecret = false;
  /** Whether this node has just switched between the old and the new secret, because the peer refused one
   *  of them. */
  private hasChangedSecret = false;
  private silentTicks = 0;
  /** The ticks since this node last sent a message or a Ping. */
  private idleTicks = 0;

  private dialed: Address;
  private dialedAtMs = 0;
  private backoffMs = BACKOFF_MIN_MS;
  private redial: Timer | null = null;
  private openedAtMs = 0;
  /** How many times in a row the link was lost soon after it had opened. */
  private flaps = 0;

  /** The peer's introduction from its last Welcome on this stream; null: none yet. */
  private said: Introduction | null = null;
  /** The peer's incarnation at the other end of the open stream. */
  private incarnation: Incarnation = NO_INCARNATION;
  /**
   * The peer's incarnation on the last open stream, kept until it is known whether that process has
   * ended.
   */
  private lost: Incarnation = NO_INCARNATION;
  /** Whether this node has already redialed once because the first dial after a lost connection didn't
   *  show if the peer's process had ended. */
  private hasInsisted = false;
  private lastRefusal = '';
  /** Why the last dial failed; null if it didn't fail. */
  private lastError: DialErrorCode | null = null;

  constructor(context: PeerContext, peer: Member) {
    this.context = context;
    this.peer = peer;
    const given = context.given.find(({ name }) => name === peer.name) ?? null;
    this.places = new PeerAddresses(peerAddress(peer), given === null ? null : peerAddress(given));
    this.dialed = this.places.current;
    this.reader = new FrameReader(context.limits);
  }

  get state(): LinkState {
    return this.current;
  }

  get isOpen(): boolean {
    return this.current === 'open';
  }

  /** Why the peer can't be reached; null: it can, or it isn't known yet. */
  get errorCode(): DialErrorCode | null {
    return this.lastError;
  }

  /** The address at which this link has reached the peer; null unless it is open. */
  get reachedAt(): Address | null {
    return this.isOpen ? { ...this.dialed, ip: this.stream?.remoteIp } : null;
  }

  /** The feature level that the peer has announced on this connection. */
  get featureLevel(): FeatureLevel {
    return this.said?.featureLevel ?? OLDEST_LIVE_LEVEL;
  }

  get bufferedBytes(): number {
    return this.stream?.bufferedBytes ?? 0;
  }

  start(): void {
    if (this.current === 'idle') this.dial();
  }

  /** Sends a frame, or drops it unless the link is open. The caller must not change the frame
   *  afterwards. */
  send(frame: Uint8Array): void {
    this.idleTicks = 0;
    if (this.current === 'open') this.write(frame);
  }

  private write(bytes: Uint8Array): void {
    this.delivery.sentBytes += bytes.length;
    this.stream?.write(bytes);
  }

  flush(): void {
    if (this.current === 'open') this.stream?.flush();
  }

  /** Introduces this node to the peer again, because this node's identity has changed. The cluster's
   *  feature level may now be above what the peer supports. */
  identityChanged(): void {
    const { said } = this;
    const refusal = said === null ? null : checkFeatureLevel(this.context.identity.self(), said);
    if (refusal === null) this.sendHandshake();
    else this.refused(refusal.code, refusal.text);
  }

  private sendHandshake(): void {
    if (this.current !== 'handshake' || this.stream === null || this.awaitsChallenge) return;
    const { bindings, identity } = this.context;
    const knowsPeer = bindings.get(this.peer.id) !== null;
    const introduction = introduce(identity.self(), this.peer, knowsPeer);
    this.write(encodeHandshake({ kind: 'Hello', introduction }, this.proof));
  }

  /** Records the address that the peer has announced. */
  isAt({ host, peerPort }: NodeAddress): void {
    this.places.heard({ host, port: peerPort });
  }

  /** Dials the peer without waiting for the backoff, because it has just dialed this node and so must be
   *  up. */
  hurry(): void {
    if (this.current !== 'waiting') return;
    this.redial?.cancel();
    this.dial();
  }

  /** Called every TICK_MS. Pings the peer if either side has been silent: a busy peer sends Pongs
   *  unasked, but still closes a connection on which it hears nothing. */
  tick(): void {
    if (this.stream === null || this.current === 'connecting') return;
    this.silentTicks++;
    this.idleTicks++;
    const isIdle = this.isOpen && this.idleTicks >= SILENT_TICKS_MAX;
    if (this.silentTicks > SILENT_TICKS_MAX) {
      if (this.current !== 'open') this.unreached('silent');
      this.fail(SILENT_PEER);
    } else if (isIdle || (this.silentTicks > 1 && !this.awaitsChallenge)) {
      this.idleTicks = 0;
      this.write(PING);
    }
  }

  /** Closes the link, because the peer is no longer a member, or has moved. */
  leave(): void {
    const wasOpen = this.current === 'open';
    this.close();
    if (wasOpen) this.context.events.onDisconnected(this.peer.id);
  }

  close(): void {
    this.current = 'idle';
    this.redial?.cancel();
    this.dropStream();
  }

  /** Whether the peer's challenge is still to come. This node needs it to prove its identity, and the
   *  peer accepts nothing before that proof. */
  private get awaitsChallenge(): boolean {
    return this.proof?.isReady === false;
  }

  private dial(): void {
    const { auth, clock, connectMs, limits, network } = this.context;
    this.current = 'connecting';
    this.dialedAtMs = clock.now();
    this.delivery = new Delivery(this.dialedAtMs);
    this.silentTicks = 0;
    this.proof = auth === null ? null : new PeerProof(auth, 'dialer', this.provesOldSecret);
    this.reader = new FrameReader(limits, this.proof);
    const mine = () => this.stream === stream;
    const handlers: StreamHandlers = {
      onOpen: () => mine() && this.onOpen(),
      onBytes: (chunk) => mine() && this.onBytes(chunk),
      onEnd: () => mine() && this.onClose('reset'),
      onDrain: () => {},
      onClose: (reason, isNameUnknown, tlsErrorCode) => {
        if (!mine()) return;
        if (isNameUnknown === true) this.nameIsUnknown();
        if (this.current === 'connecting')
          this.unreached(errorOf(reason, isNameUnknown, tlsErrorCode));
        this.onClose(reason);
      },
    };
    this.dialed = this.places.current;
    const stream = network.connect(this.dialed, handlers, connectMs);
    this.stream = stream;
  }

  private onOpen(): void {
    this.current = 'handshake';
    if (this.proof === null) this.sendHandshake();
    else this.write(encodeChallenge(this.proof.nonce));
  }

  private onBytes(chunk: Uint8Array): void {
    const { stream, reader } = this;
    this.silentTicks = 0;
    if (this.current === 'handshake' && byteString(chunk).startsWith(`-${CERTIFICATE_NEEDED}`)) {
      this.unreached('certificate-needed');
    }
    reader.feed(chunk);
    for (let frame = reader.next(); frame !== null; frame = reader.next()) {
      this.onFrame(frame);
      // Handling the frame may have closed the stream. Then its remaining frames are not read.
      if (this.stream !== stream) return;
    }
  }

  private onFrame(frame: Frame): void {
    switch (frame.kind) {
      case 'Pong':
        return;
      case 'Busy':
        if (this.isOpen) this.context.events.onBusy(this.peer.id);
        return;
      case 'Receipt':
      case 'Measure':
      case 'Nominate':
        if (frame.kind === 'Receipt') this.delivery.arrived(frame.bytes, this.context.clock.now());
        if (this.isOpen) this.context.onYieldFrame(this.peer.id, frame);
        return;
      case 'Welcome':
        this.onWelcome(frame);
        return;
      case 'Refuse':
        this.onRefuse(frame);
        return;
      case 'Challenge':
        this.onChallenge(frame.nonce);
        return;
      case 'Unproven':
        this.distrusted(frame.code, this.selfName, this.peer.name);
        return;
      case 'Deny':
        // The peer's denial is not authenticated. That is safe: it only causes a log line and a redial.
        this.distrusted(frame.code, this.peer.name, this.selfName);
        return;
      case 'Defect':
        this.fail(frame.reason);
        return;
      default:
        this.fail(`unexpected ${frame.kind}`);
    }
  }

  private get selfName(): string {
    return this.context.identity.self().name;
  }

  private onChallenge(nonce: Uint8Array): void {
    if (this.proof === null || this.proof.isReady) {
      this.fail('unexpected Challenge');
      return;
    }
    this.proof.hear(nonce);
    this.sendHandshake();
  }

  /**
   * Handles a peer's refusal. A refusal because of the data directory stops this node. So it counts only
   * if it comes from one of the member's addresses, and the sender introduces itself as that member, by
   * cluster, name and directory. A misconfigured node of another cluster therefore can't stop this one.
   * If peers share a secret, the refusal is also authenticated. Without a secret, an attacker could forge
   * it, as they could forge terms and entries.
   */
  private onRefuse({ introduction, code, text }: Refuse): void {
    const { identity, bindings, events } = this.context;
    const self = identity.self();
    const isExpected = isStepOfReplacement(code, introduce(self, this.peer), introduction.fromName);
    this.refused(code, text, isExpected);
    const isPeer = () => isMember(self, this.peer, introduction, bindings.get(this.peer.id));
    if (code === 'REMOVED' && isPeer()) events.onRemoved(this.peer.id);
    if (code !== 'DIRECTORY_OLD' && code !== 'DIRECTORY_REPLACED') return;
    if (!isPeer()) return;
    if (code === 'DIRECTORY_REPLACED' && !self.established) {
      events.onAdmission(this.peer.id, 'other');
    } else {
      events.onDisowned(this.peer.id, text);
    }
  }

  private onWelcome({ introduction, knowsDialer }: Welcome): void {
    const { identity, bindings, events } = this.context;
    const self = identity.self();
    const refusal = checkIntroduction(self, this.peer, introduction, bindings.get(this.peer.id));
    if (refusal !== null) {
      this.refused(refusal.code, refusal.text);
      return;
    }
    if (!self.established) {
      // This node isn't established in the cluster yet, so it may not send Raft messages. It introduces
      // itself again once it is.
      events.onAdmission(this.peer.id, knowsDialer ? 'same' : 'none');
      return;
    }
    if (this.current !== 'handshake' || !introduction.admitted || !knowsDialer) return;
    const { stream } = this;
    this.current = 'binding';
    this.said = introduction;
    bindings.bind(introduction, () => {
      if (this.stream === stream && this.current === 'binding') this.opened(introduction);
    });
  }

  private opened({ announced = NOTHING_ANNOUNCED, incarnation, featureLevel }: Introduction): void {
    const { clock, events } = this.context;
    this.current = 'open';
    this.openedAtMs = clock.now();
    this.incarnation = incarnation;
    this.lost = NO_INCARNATION;
    this.hasChangedSecret = false;
    this.lastRefusal = '';
    this.lastError = null;
    this.context.announced.set(this.peer.id, announced);
    events.onConnected(this.peer.id, incarnation, featureLevel);
  }

  /** The network ended the stream. */
  private onClose(reason: CloseReason): void {
    this.dropStream();
    if (this.current === 'open') {
      this.disconnected();
      return;
    }
    const gone = this.lost;
    // The kernel closes the sockets of a dying process one after another. A dial in between is accepted,
    // and reset when the listening socket is closed. The next dial is refused, which proves that the
    // process has ended.
    if (reason !== 'refused' && gone !== NO_INCARNATION && !this.hasInsisted) {
      this.hasInsisted = true;
      this.dial();
      return;
    }
    this.waitElsewhere();
    if (reason !== 'refused' || gone === NO_INCARNATION) return;
    this.lost = NO_INCARNATION;
    this.context.events.onProcessGone(this.peer.id, gone);
  }

  private unreached(errorCode: DialErrorCode): void {
    if (errorCode === this.lastError) return;
    this.lastError = errorCode;
    this.context.events.onUnreached(this.peer.id, this.places.current, errorCode);
  }

  private nameIsUnknown(): void {
    const { id, name, host } = this.peer;
    const text = `The host name of ${name}, ${host}, has no address: check DNS and --cluster`;
    this.context.events.onNotice(id, text);
  }

  /** Closes the stream and dials again, for example because the peer does not respond. */
  fail(why: string): void {
    const wasOpen = this.current === 'open';
    this.dropStream();
    if (wasOpen) this.disconnected();
    else this.waitElsewhere();
    this.context.events.onNotice(
      this.peer.id,
      `Closed the connection to ${this.peer.name}: ${why}`,
    );
  }

  /** Authentication has failed. While the secret is being rotated, the other of the two secrets may be
   *  right, so this node tries it at once. */
  private distrusted(code: DenyCode, checking: string, checked: string): void {
    const hasOther = (this.context.auth?.oldSecret ?? null) !== null;
    const triesOther = hasOther && code === 'SECRET_WRONG' && this.current !== 'open';
    if (triesOther) this.provesOldSecret = !this.provesOldSecret;
    if (triesOther && !this.hasChangedSecret) {
      this.hasChangedSecret = true;
      this.dropStream();
      this.dial();
      return;
    }
    this.hasChangedSecret = false;
    this.refused(code, secretError(code, checking, checked));
  }

  /** The peer has refused this node, or this node the peer. */
  private refused(code: string, text: string, isExpected: boolean = false): void {
    const wasOpen = this.current === 'open';
    this.dropStream();
    this.backoffMs = BACKOFF_MAX_MS;
    this.waitElsewhere();
    if (wasOpen) this.context.events.onDisconnected(this.peer.id);
    if (isExpected || code === this.lastRefusal) return;
    this.lastRefusal = code;
    this.context.events.onRefused(this.peer.id, code, text);
  }

  /**
   * Dials again after the connection was lost, at once if the link had been open for a while. If the
   * peer's host refuses the dial, its process has ended, and an election can start without waiting for
   * the timeout.
   */
  private disconnected(): void {
    const { clock, events } = this.context;
    this.lost = this.incarnation;
    this.hasInsisted = false;
    if (clock.now() - this.openedAtMs >= SOLID_MS) this.flaps = 0;
    this.backoffMs = Math.min(BACKOFF_MIN_MS * 2 ** this.flaps, BACKOFF_MAX_MS);
    this.flaps++;
    this.wait();
    events.onDisconnected(this.peer.id);
  }

  /** The peer isn't at the dialed address, so the next dial tries another one. */
  private waitElsewhere(): void {
    this.places.tryNext();
    this.wait();
  }

  private wait(): void {
    const { clock, random } = this.context;
    const dueAtMs = this.dialedAtMs + this.backoffMs * (0.5 + random.float() / 2);
    this.backoffMs = Math.min(2 * this.backoffMs, BACKOFF_MAX_MS);
    if (dueAtMs <= clock.now()) {
      this.dial();
      return;
    }
    this.current = 'waiting';
    this.redial = clock.timer(dueAtMs, () => {
      if (this.current === 'waiting') this.dial();
    });
  }

  private dropStream(): void {
    const { stream } = this;
    this.stream = null;
    this.said = null;
    stream?.destroy();
  }
}

function errorOf(
  reason: CloseReason,
  isNameUnknown = false,
  tlsErrorCode: TlsErrorCode | null = null,
): DialErrorCode {
  if (isNameUnknown) return 'unresolved';
  return tlsErrorCode ?? (reason === 'refused' || reason === 'unreachable' ? reason : 'lost');
}
