import { utf8Encode } from '../../base/bytes/utf8.ts';
import { NOBODY } from '../../base/log/ids.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { NOTHING_ANNOUNCED } from '../../protocol/announced.ts';
import { MEMBERS_ONLY } from '../../protocol/errors.ts';
import {
  BUSY,
  encodeChallenge,
  encodeDeny,
  encodeHandshake,
  encodeSmall,
  PONG,
} from '../../protocol/peer/frame-encoder.ts';
import { FrameReader } from '../../protocol/peer/frame-reader.ts';
import {
  type DenyCode,
  type Frame,
  HANDSHAKE_FRAME_BYTES_MAX,
  type Introduction,
} from '../../protocol/peer/frames.ts';
import type { ReceivedMessage } from '../../protocol/peer/member-report.ts';
import { PeerProof } from '../../protocol/peer/peer-proof.ts';
import type { Member } from '../../raft/configuration.ts';
import {
  checkFeatureLevel,
  checkIntroduction,
  introduce,
  isClaimed,
  isStepOfReplacement,
  type Refusal,
} from './identity.ts';
import { type PeerContext, SILENT_PEER, SILENT_TICKS_MAX } from './peer-context.ts';
import { secretError } from './peer-secret.ts';
import type { Peers } from './peers.ts';

type AcceptorState =
  /** The dialer has not introduced itself. */
  | 'handshake'
  /** Both nodes are admitted to the cluster, and the dialer's identity is being written to disk. */
  | 'binding'
  /** One of the two nodes is not admitted to the cluster yet. */
  | 'acquainted'
  /** Raft messages are accepted. */
  | 'open'
  /** The dialer was refused, or the connection is closed. */
  | 'closing';

/**
 * An accepted connection is closed after this many silent ticks. The dialer sends something at least
 * once a second, so silence means that it is down or cut off. This side waits longer than the dialer,
 * so that the dialer notices first.
 */
const ACCEPTED_SILENT_TICKS_MAX = 2 * SILENT_TICKS_MAX;
/** The shortest time between two `Busy` frames. */
const BUSY_EVERY_MS = 50;

/**
 * The accepting side of a connection that a peer, or any other host, has dialed. If peers share a secret,
 * no frame of an unauthenticated connection is decoded: the reader returns a Hello only after it has
 * checked the proof.
 */
export class PeerAcceptor implements StreamHandlers {
  /** The dialer's host. */
  readonly from: string;
  private readonly context: PeerContext;
  private readonly peers: Peers;
  private readonly stream: Stream;
  private readonly reader: FrameReader;
  /** Authenticates the dialer by the shared secret; null if peers are not authenticated. */
  private readonly proof: PeerProof | null;
  private state: AcceptorState = 'handshake';
  private peer: Member | null = null;
  private said: Introduction | null = null;
  private silentTicks = 0;
  private hasHeard = false;
  /** Whether bytes have arrived since this side last sent a Pong. */
  private unanswered = false;
  private arrivedBytes = 0;
  /** Whether the current chunk has Padding, whose sender waits for a Receipt. */
  private hasPadding = false;
  private busyMs = Number.NEGATIVE_INFINITY;

  constructor(context: PeerContext, peers: Peers, stream: Stream, from: string) {
    const { auth, limits } = context;
    this.context = context;
    this.peers = peers;
    this.stream = stream;
    this.from = from;
    this.proof = auth === null ? null : new PeerProof(auth, 'acceptor');
    this.reader = new FrameReader(limits, this.proof);
  }

  /** The dialer has not introduced itself, or was refused. */
  get isUnauthenticated(): boolean {
    return this.said === null || this.isClosing;
  }

  onOpen(): void {}

  onDrain(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.state === 'closing') return;
    // Only an introduced peer resets the timeout, so an unknown host can't keep a connection open by
    // sending junk.
    if (!this.isUnauthenticated) this.silentTicks = 0;
    this.unanswered = true;
    this.arrivedBytes += chunk.length;
    const isFirst = !this.hasHeard;
    this.hasHeard = true;
    if (isFirst && isCommand(chunk)) {
      this.refuseClient();
      return;
    }
    this.reader.feed(chunk);
    for (let frame = this.reader.next(); frame !== null; frame = this.reader.next()) {
      this.onFrame(frame);
      if (this.isClosing) return;
    }
    if (this.hasPadding) this.pong();
    const partial = this.reader.partialMessage;
    if (partial === null || this.state !== 'open') return;
    if (partial.from === this.said?.fromNode && partial.to === this.said.toNode) {
      this.context.events.onPartialMessage(partial);
    }
  }

  onEnd(): void {
    this.giveUp();
  }

  onClose(): void {
    this.state = 'closing';
    this.peers.acceptorClosed(this);
  }

  /**
   * Called every TICK_MS. Sends a Pong while bytes arrive, without waiting for a Ping: that may be
   * queued after megabytes of entries.
   */
  tick(): void {
    this.silentTicks++;
    const ticksMax = this.state === 'handshake' ? SILENT_TICKS_MAX : ACCEPTED_SILENT_TICKS_MAX;
    if (this.isClosing) {
      // A refused dialer has had enough time by now to read the reason.
      if (this.silentTicks > ticksMax) this.giveUp();
    } else if (this.silentTicks > ticksMax) {
      this.fail(this.said === null ? 'it did not introduce itself' : SILENT_PEER);
    } else if (this.unanswered && this.said !== null) {
      this.pong();
    }
  }

  /** Sends a Pong without waiting for a Ping, to keep the connection alive while this process is too busy
   *  to read. */
  sendHeartbeats(): void {
    if (this.said === null || this.isClosing) return;
    this.write(PONG);
    this.stream.flush();
  }

  excuseSilence(): void {
    if (this.state === 'open') this.silentTicks = 0;
  }

  /** Sends a frame of a yield to the dialer. */
  sendBack(frame: Uint8Array): void {
    if (this.state === 'open') this.write(frame);
  }

  private pong(): void {
    this.unanswered = false;
    this.hasPadding = false;
    const { arrivedBytes: bytes } = this;
    this.write(this.state === 'open' ? encodeSmall({ kind: 'Receipt', bytes }) : PONG);
  }

  sendBusy(): void {
    if (this.state !== 'open') return;
    const nowMs = this.context.clock.now();
    if (nowMs < this.busyMs + BUSY_EVERY_MS) return;
    this.busyMs = nowMs;
    this.write(BUSY);
    this.stream.flush();
  }

  /** Called when this node's identity has changed. Continues a handshake that waited for this node's
   *  admission, or refuses a dialer whose build is now below the cluster's feature level. */
  identityChanged(): void {
    const { said } = this;
    if (said === null || this.isClosing) return;
    const refusal = checkFeatureLevel(this.context.identity.self(), said);
    if (refusal !== null) this.refuse(said, refusal);
    else if (this.state === 'acquainted') this.settle();
  }

  /** Closes the connection if its dialer is no longer a member. */
  membersChanged(): void {
    const { peer } = this;
    if (peer === null || this.isClosing) return;
    const now = this.peers.memberOf(peer.id);
    if (now === null) this.giveUp();
    else this.peer = now;
  }

  /** Closes the connection without telling the dialer why. */
  giveUp(): void {
    this.state = 'closing';
    this.stream.destroy();
  }

  private get isClosing(): boolean {
    return this.state === 'closing';
  }

  private onFrame(frame: Frame): void {
    if (frame.kind === 'Hello') {
      this.onHello(frame.introduction);
    } else if (frame.kind === 'Defect') {
      this.fail(frame.reason);
    } else if (frame.kind === 'Challenge') {
      this.onChallenge(frame.nonce);
    } else if (frame.kind === 'Unproven') {
      this.deny(frame.code);
    } else if (
      this.said === null ||
      frame.kind === 'Welcome' ||
      frame.kind === 'Refuse' ||
      frame.kind === 'Busy' ||
      frame.kind === 'Receipt' ||
      frame.kind === 'Measure' ||
      frame.kind === 'Nominate' ||
      frame.kind === 'Deny'
    ) {
      this.fail(`unexpected ${frame.kind}`);
    } else if (frame.kind === 'Ping') {
      this.pong();
    } else if (frame.kind === 'Padding') {
      this.hasPadding = true;
    } else if (frame.kind === 'Measured') {
      if (this.state === 'open') this.context.onYieldFrame(this.said.fromNode, frame);
    } else if (frame.kind !== 'Pong') {
      this.onMessage(frame);
    }
  }

  private onChallenge(nonce: Uint8Array): void {
    if (this.proof === null) {
      this.deny('SECRET_UNEXPECTED');
    } else if (this.proof.isReady) {
      this.fail('unexpected Challenge');
    } else {
      this.proof.hear(nonce);
      this.write(encodeChallenge(this.proof.nonce));
    }
  }

  private refuseClient(): void {
    this.stream.write(utf8Encode(`-${MEMBERS_ONLY}\r\n`));
    this.notice(`Refused a client from ${this.from}: this port is for members`);
    this.state = 'closing';
    this.stream.end();
  }

  private deny(code: DenyCode): void {
    this.write(encodeDeny(code));
    const { name } = this.context.identity.self();
    this.notice(secretError(code, name, this.from));
    this.state = 'closing';
    this.stream.end();
  }

  private onHello(introduction: Introduction): void {
    const { context } = this;
    const peer = this.peers.memberBehind(introduction);
    const bound = context.bindings.get(introduction.fromNode);
    const self = context.identity.self();
    const refusal = checkIntroduction(self, peer, introduction, bound);
    if (refusal !== null) {
      this.refuse(introduction, refusal);
      if (isClaimed(self, introduction)) {
        context.events.onKnownElsewhere(introduction.fromName, introduction.place);
      }
    } else if (peer === null || (this.peer !== null && this.peer.id !== peer.id)) {
      this.fail('it introduced itself again, as another member');
    } else {
      this.peer = peer;
      this.said = introduction;
      context.announced.set(peer.id, introduction.announced ?? NOTHING_ANNOUNCED);
      this.peers.greetedBy(this, peer, introduction.place);
      this.settle();
    }
  }

  private refuse(said: Introduction, refusal: Refusal): void {
    const dialer = { id: said.fromNode, name: said.fromName };
    const introduction = introduce(this.context.identity.self(), dialer);
    this.write(encodeHandshake({ kind: 'Refuse', introduction, ...refusal }, this.proof));
    if (!isStepOfReplacement(refusal.code, said, introduction.fromName)) {
      this.notice(`Refused a connection from ${this.from}: ${refusal.text}`);
    }
    this.state = 'closing';
    this.stream.end();
  }

  /** Accepts the dialer with a Welcome. If both nodes are admitted to the cluster, the dialer's directory
   *  is first bound to its name. */
  private settle(): void {
    const { said } = this;
    if (said === null) return;
    if (!said.admitted || !this.context.identity.self().admitted) {
      this.state = 'acquainted';
      this.welcome(said);
      return;
    }
    this.state = 'binding';
    this.context.bindings.bind(said, () => {
      if (this.state !== 'binding' || this.said !== said) return;
      this.state = 'open';
      this.reader.allowMessages();
      this.welcome(said);
    });
  }

  private welcome(said: Introduction): void {
    const { identity, bindings } = this.context;
    const introduction = introduce(identity.self(), this.peer!);
    const knowsDialer = bindings.isBound(said);
    this.write(encodeHandshake({ kind: 'Welcome', introduction, knowsDialer }, this.proof));
  }

  private onMessage(message: ReceivedMessage): void {
    if (this.state !== 'open') {
      this.fail(`unexpected ${message.kind} in the handshake`);
    } else if (message.from !== this.said?.fromNode || message.to !== this.said.toNode) {
      this.fail(`unexpected ${message.kind} from member ${message.from} to ${message.to}`);
    } else {
      this.context.events.onMessage(message);
    }
  }

  /** Sends bytes to the dialer. The accepting side's answers are few and small, so if they pile up, the
   *  dialer isn't reading them. */
  private write(bytes: Uint8Array): void {
    if (this.stream.bufferedBytes > HANDSHAKE_FRAME_BYTES_MAX) this.giveUp();
    else this.stream.write(bytes);
  }

  private fail(why: string): void {
    this.notice(`Closed the connection from ${this.peer?.name ?? this.from}: ${why}`);
    this.giveUp();
  }

  private notice(text: string): void {
    this.context.events.onNotice(this.peer?.id ?? NOBODY, text);
  }
}

/**
 * Whether a connection begins with a client's command, such as `*1\r\n$4\r\nPING`, and not with a peer's
 * frame. A peer's first frame is short, so its seventh and eighth bytes, the high bytes of its length,
 * are zero.
 */
const isCommand = (chunk: Uint8Array): boolean =>
  chunk.length >= 8 &&
  chunk.subarray(0, 8).every((byte) => (byte >= 0x20 && byte < 0x7f) || (byte >= 9 && byte <= 13));
