import type { NodeId } from '../../base/log/ids.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Address, Listener, Stream, StreamHandlers } from '../../platform/network.ts';
import type { Announced } from '../../protocol/announced.ts';
import type { DialErrorCode } from '../../protocol/dial-error.ts';
import { FrameEncoder } from '../../protocol/peer/frame-encoder.ts';
import type { Introduction } from '../../protocol/peer/frames.ts';
import { NO_REPORT } from '../../protocol/peer/member-report.ts';
import { type Member, type NodeAddress, VOTERS_MAX } from '../../raft/configuration.ts';
import type { Message } from '../../raft/messages.ts';
import type { Delivery } from './delivery.ts';
import { Bindings, newcomer } from './identity.ts';
import { PeerAcceptor } from './peer-acceptor.ts';
import { type PeerContext, type PeersOptions, TICK_MS } from './peer-context.ts';
import { PeerLink } from './peer-dialer.ts';

/** A link has a backlog if this much waits for space in the operating system's buffer. */
const BACKLOG_BYTES = 64 * 1024;

const isSameAddress = (a: Member, b: Member): boolean =>
  a.name === b.name && a.host === b.host && a.peerPort === b.peerPort;

/**
 * All connections between this node and the other members. Every node dials every other node, and a
 * connection carries messages in one direction only, from the node that dialed.
 */
export class Peers {
  private readonly context: PeerContext;
  private readonly links = new Map<NodeId, PeerLink>();
  /** Members that the log doesn't name yet. */
  private readonly newcomers = new Map<NodeId, Member>();
  /** The address that each peer announced when it last introduced itself. */
  private readonly places = new Map<NodeId, NodeAddress>();
  private readonly encoder = new FrameEncoder();
  private readonly accepted = new Set<PeerAcceptor>();
  /** The latest accepted connection of each peer that has introduced itself. */
  private readonly handshakes = new Map<NodeId, PeerAcceptor>();
  private listener: Listener | null = null;
  private ticker: Timer | null = null;
  private closed = false;

  constructor(options: PeersOptions) {
    const bindings = new Bindings(options.identity);
    const random = options.random.fork();
    this.context = { ...options, random, bindings, announced: new Map(), onYieldFrame: () => {} };
    this.setMembers(options.members);
  }

  set onYieldFrame(listener: PeerContext['onYieldFrame']) {
    this.context.onYieldFrame = listener;
  }

  /** The member that this introduction comes from; null if the sender is unknown. */
  memberBehind(said: Introduction): Member | null {
    const isSaid = ({ id }: Member) => id === said.fromNode;
    const known = this.context.members.find(isSaid) ?? this.newcomers.get(said.fromNode) ?? null;
    const hasSpace = this.newcomers.size < VOTERS_MAX;
    return known ?? (hasSpace ? newcomer(this.context.identity.self(), said) : null);
  }

  memberOf(id: NodeId): Member | null {
    const known = this.context.members.find((member) => member.id === id);
    return known ?? this.newcomers.get(id) ?? null;
  }

  /** A connected peer as a member, with the address that it has announced; null if no peer with this id
   *  is connected. */
  located(id: NodeId): Member | null {
    const member = this.handshakes.has(id) ? this.memberOf(id) : null;
    const place = this.places.get(id);
    if (member === null || place === undefined) return member;
    // A follower asks several times for each command that it forwards, so only a moved peer is copied.
    const hasMoved =
      place.host !== member.host ||
      place.port !== member.port ||
      place.peerPort !== member.peerPort;
    return hasMoved ? { ...member, ...place } : member;
  }

  /** Where clients reach the peer; null if it hasn't introduced itself since this node's start. */
  announcedBy(id: NodeId): Announced | null {
    return this.context.announced.get(id) ?? null;
  }

  /**
   * Connects to new members and to those that have moved, and disconnects from removed ones.
   * @param members all but this node
   */
  setMembers(members: readonly Member[]): void {
    const { links, context, newcomers } = this;
    context.members = members;
    const { newestId } = context.identity.self();
    for (const id of newcomers.keys()) if (id <= newestId) newcomers.delete(id);
    for (const [id, link] of links) {
      const now = this.memberOf(id) ?? undefined;
      if (now !== undefined && isSameAddress(now, link.peer)) continue;
      links.delete(id);
      link.leave();
    }
    for (const member of members) this.connect(member);
    for (const acceptor of this.accepted) acceptor.membersChanged();
  }

  private connect(member: Member): void {
    const { context, links } = this;
    if (links.has(member.id)) return;
    const link = new PeerLink(context, member);
    const place = this.places.get(member.id);
    if (place !== undefined) link.isAt(place);
    links.set(member.id, link);
    if (this.ticker !== null) link.start();
  }

  /** Listens, then dials. `done` gets null, or the error code if it can't listen ("EADDRINUSE", …). */
  start(listenAddress: Address, done: (error: string | null) => void): void {
    const { network } = this.context;
    this.listener = network.listen(
      listenAddress,
      (stream, remote) => this.accept(stream, remote),
      (error) => {
        if (this.closed) return;
        if (error === null) {
          for (const link of this.links.values()) link.start();
          this.tickLater();
        }
        done(error);
      },
    );
  }

  /**
   * Sends the message if the link to the peer is open. While too many bytes are buffered, AppendEntries
   * are dropped: Raft sends them again. Other messages are small or have a window, and are always sent.
   */
  send(message: Message, report = NO_REPORT): void {
    const link = this.links.get(message.to);
    if (link === undefined || !link.isOpen) return;
    if (message.kind === 'AppendEntries') {
      if (link.bufferedBytes > this.context.limits.peerOutputBytesMax) return;
    }
    link.send(this.encoder.encode(message, link.featureLevel, report));
  }

  /** Sends a frame that is not a message of Raft, if the link to the peer is open. */
  sendFrame(peer: NodeId, frame: Uint8Array): void {
    this.links.get(peer)?.send(frame);
  }

  /** Sends a frame of a yield on the connection that the peer has dialed, where no entries queue. */
  sendBack(peer: NodeId, frame: Uint8Array): void {
    this.handshakes.get(peer)?.sendBack(frame);
  }

  /** What the link to the peer has delivered; null unless it is open. */
  deliveryTo(peer: NodeId): Delivery | null {
    const link = this.links.get(peer);
    return link?.isOpen === true ? link.delivery : null;
  }

  /** Hands buffered messages to the network now, before the caller starts something slow. */
  flush(): void {
    for (const link of this.links.values()) link.flush();
  }

  /** Sends keep-alives, so that the peers don't close their connections while this process is too busy to
   *  read. Bytes that the kernel hasn't taken stay here meanwhile, and so does every later heartbeat. A
   *  leader then sends a `Busy` frame too. */
  sendHeartbeats(isLeader: boolean): void {
    this.flush();
    for (const [peer, acceptor] of this.handshakes) {
      acceptor.sendHeartbeats();
      if (isLeader && this.bufferedBytes(peer) > 0) this.sendBusy(peer);
    }
  }

  /** Keeps the connection of a busy peer open. Its messages may be stuck after a long one. If the
   *  connection has failed, the peer itself replaces it. */
  excuseSilence(peer: NodeId): void {
    this.handshakes.get(peer)?.excuseSilence();
  }

  /**
   * Sends a `Busy` frame, but only to peers that this node's own link reaches. The frame promises that
   * messages will follow, so it would otherwise keep a leader in office that can commit nothing.
   * @param to null: to all peers
   */
  sendBusy(to: NodeId | null): void {
    for (const [peer, acceptor] of this.handshakes)
      if ((to === null || peer === to) && this.isOpen(peer)) acceptor.sendBusy();
  }

  /** Discards the unsent data of a leader that has stepped down. While it arrived, followers would elect
   *  no other leader, and this node's votes would queue after it.
   *  @param bytesMin links with less in this process's buffer stay open */
  dropBacklogs(bytesMin = BACKLOG_BYTES): void {
    for (const link of this.links.values()) {
      if (link.isOpen && link.bufferedBytes >= bytesMin)
        link.fail('this node stopped leading, and discarded its unsent entries');
    }
  }

  /** The bytes that were sent to the peer and are still buffered here. */
  bufferedBytes(peer: NodeId): number {
    return this.links.get(peer)?.bufferedBytes ?? 0;
  }

  isOpen(peer: NodeId): boolean {
    return this.links.get(peer)?.isOpen ?? false;
  }

  reachedAt(peer: NodeId): Address | null {
    return this.links.get(peer)?.reachedAt ?? null;
  }

  /** Why this node can't reach the peer; null: it can, or it isn't known yet. */
  dialErrorOf(peer: NodeId): DialErrorCode | null {
    return this.links.get(peer)?.errorCode ?? null;
  }

  /** Must be called when the result of `identity.self()` has changed. */
  identityChanged(): void {
    for (const link of this.links.values()) link.identityChanged();
    for (const acceptor of this.accepted) acceptor.identityChanged();
  }

  /** Closes all connections for good. No event follows. */
  close(): void {
    this.closed = true;
    this.listener?.close();
    this.ticker?.cancel();
    for (const link of this.links.values()) link.close();
    for (const acceptor of this.accepted) acceptor.giveUp();
  }

  /**
   * Unidentified connections must not lock out a member. When they reach their limit, the host that has
   * the most of them loses its oldest one.
   */
  private accept(stream: Stream, { host }: Address): StreamHandlers {
    const acceptor = new PeerAcceptor(this.context, this, stream, host);
    const places = this.links.size + this.context.limits.peerStrangersMax;
    if (this.closed) acceptor.giveUp();
    else if (this.accepted.size >= places) this.evictUnauthenticated();
    this.accepted.add(acceptor);
    return acceptor;
  }

  private evictUnauthenticated(): void {
    const byHost = new Map<string, PeerAcceptor[]>();
    let most: PeerAcceptor[] = [];
    // The set of connections is in order of arrival, so the first match is the oldest connection.
    for (const acceptor of this.accepted) {
      if (!acceptor.isUnauthenticated) continue;
      const its = byHost.get(acceptor.from) ?? [];
      byHost.set(acceptor.from, its);
      its.push(acceptor);
      if (its.length > most.length) most = its;
    }
    const [oldest] = most;
    if (oldest === undefined) return;
    this.accepted.delete(oldest);
    oldest.giveUp();
  }

  /**
   * The dialer of this connection has introduced itself as `peer`, whose older connection is obsolete.
   * @param place the address that the peer has announced; null: unknown
   */
  greetedBy(acceptor: PeerAcceptor, peer: Member, place: NodeAddress | null): void {
    if (!this.context.members.includes(peer)) this.newcomers.set(peer.id, peer);
    this.connect(peer);
    const older = this.handshakes.get(peer.id);
    this.handshakes.set(peer.id, acceptor);
    if (older !== undefined && older !== acceptor) older.giveUp();
    if (place !== null) this.locate(peer.id, place);
    this.links.get(peer.id)?.hurry();
  }

  locate(peer: NodeId, place: NodeAddress): void {
    this.places.set(peer, place);
    this.links.get(peer)?.isAt(place);
  }

  acceptorClosed(acceptor: PeerAcceptor): void {
    this.accepted.delete(acceptor);
    for (const [peer, current] of this.handshakes) {
      if (current === acceptor) this.handshakes.delete(peer);
    }
  }

  private tickLater(): void {
    const { clock } = this.context;
    this.ticker = clock.timer(clock.now() + TICK_MS, () => {
      for (const link of this.links.values()) link.tick();
      for (const acceptor of this.accepted) acceptor.tick();
      if (!this.closed) this.tickLater();
    });
  }
}
