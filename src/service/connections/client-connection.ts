import type { Permissions } from '../../kv/access/permissions.ts';
import type { Address, Stream } from '../../platform/network.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import type { ProtocolVersion } from '../../protocol/resp/reply-writer.ts';
import type { Greeting } from '../../protocol/trunk/greeting.ts';
import { Identity } from '../access/identity.ts';
import {
  type ClientSettings,
  type ListedClient,
  newSettings,
  type RequestingClient,
} from '../caller/client.ts';
import { ClientActivity } from '../caller/client-activity.ts';
import { ClientOutput } from '../caller/client-output.ts';
import { type ClientProfile, ONE_MASTER } from '../caller/client-profile.ts';
import { RejectedModes } from '../caller/rejected-modes.ts';
import { Transaction } from '../caller/transaction.ts';
import { MEMBER_LIBRARY } from '../forwarding/member-connection.ts';
import { type GatewayLink, isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { Subscribed } from '../messages/subscribed.ts';
import type { Cursor } from '../messages/subscriber.ts';
import { type Capabilities, isLibraryLogin, noCapabilities } from '../requests/capabilities.ts';
import { routeOf } from '../requests/route.ts';
import type { UnservedColumn } from '../unserved/table.ts';
import { ClientRequester } from './client-requester.ts';
import { ClientSocket } from './client-socket.ts';
import { Dispatcher } from './dispatcher.ts';
import type { NodeServices } from './node-services.ts';
import { beginsAsLibrary } from './places/own-handshakes.ts';
import type { Occupant } from './places/places.ts';

/** One client, as command handlers get it (client.ts). Its parts own the state. */
export class ClientConnection implements ListedClient, RequestingClient, Occupant {
  ticketBytes = 0;
  readonly id: number;
  readonly remote: Address;
  readonly activity: Readonly<ClientActivity>;
  private readonly node: NodeServices;

  // Only `attach` changes these.
  gateway: GatewayLink | null = null;
  private portProfile: ClientProfile;

  // What the client's commands have set up.
  profile: ClientProfile;
  readonly identity: Identity;
  readonly settings: ClientSettings = newSettings();
  readonly capabilities: Capabilities = noCapabilities();
  readonly rejectedModes = new RejectedModes();
  readonly transaction = new Transaction();
  readonly subscribed = new Subscribed();
  cursor: Cursor | null = null;

  // A command passes these in order: it is parsed, routed, awaited, and its reply is encoded.
  readonly socket: ClientSocket;
  readonly dispatcher: Dispatcher;
  readonly requester: ClientRequester;
  readonly output: ClientOutput;

  constructor(
    stream: Stream,
    node: NodeServices,
    id: number,
    remote: Address,
    profile: ClientProfile,
  ) {
    this.id = id;
    this.remote = remote;
    this.activity = new ClientActivity(node.now());
    this.portProfile = profile;
    this.profile = profile;
    this.node = node;
    this.identity = new Identity(node.machine, node.firstAdministrator);
    this.output = new ClientOutput(this, stream, node.stats, node.clients.fanout);
    this.requester = new ClientRequester(this, node);
    this.dispatcher = new Dispatcher(this, node);
    this.socket = new ClientSocket(this, node, stream);
  }

  attach(link: GatewayLink): void {
    this.gateway = link;
    this.portProfile = ONE_MASTER;
    if (link.age !== null) this.activity.continueFrom(link.age);
    if (link.repeatsLogin) this.activity.sent.expectCopies(Copy.Ran);
    this.capabilities.codes = link.kind === 'commands';
    this.output.marksResults = link.kind === 'commands';
    if (link.kind === 'relayed') this.socket.distrustLateInput();
  }

  /** Called with the bytes that arrive before the client's first command has run. */
  noteHandshake(bytes: Uint8Array): void {
    const { activity, capabilities, identity } = this;
    if (activity.lastCommand === null) capabilities.codes ||= isLibraryLogin(bytes);
    // The library expects the NOAUTH for the command before its login, so that is no error of a program.
    if (identity.account === null && beginsAsLibrary(bytes))
      activity.sent.expectCopies(Copy.Failed);
  }

  becomeTrunk(greeting: Greeting): boolean {
    const { activity, output, requester, socket } = this;
    const isUsed =
      activity.commands > 0 || requester.owesReplies || output.sentBytes + output.unsentBytes > 0;
    if (isUsed || !socket.mayHandOver) return false;
    socket.handOver((stream) =>
      this.node.clients.openTrunk(this, stream, this.portProfile, greeting),
    );
    return true;
  }

  get permissions(): Permissions | null {
    return this.identity.permissions;
  }

  get pendingBytes(): number {
    const { dispatcher, requester, socket } = this;
    return requester.pendingBytes + dispatcher.next.bytes + (socket.deferred?.bytes ?? 0);
  }

  /** The RESP version in which the next replies are written. */
  get protocol(): ProtocolVersion {
    return this.output.writer.protocol;
  }

  /** Whether this is DKVS's own client or another member, which find the leader without a Sentinel. */
  get isOwnClient(): boolean {
    return this.capabilities.redirect || this.capabilities.ordered || this.isMember;
  }

  private get isMember(): boolean {
    const { identity, settings } = this;
    return (
      identity.isMember ||
      identity.challenge !== null ||
      settings.libraryName.startsWith(MEMBER_LIBRARY)
    );
  }

  get isInternal(): boolean {
    return this.isProbe || (this.gateway === null && this.isMember);
  }

  /** Whether the connection has only sent GATEWAY, and is no client's link. */
  private get isProbe(): boolean {
    return this.gateway === null && this.activity.lastCommand?.name === 'gateway';
  }

  probed(): boolean {
    const { places } = this.node.clients;
    if (this.isProbe) places.usedByGateway(this);
    return places.isFullFor(this);
  }

  get isBesideUsers(): boolean {
    return this.node.clients.places.isBesideUsers(this);
  }

  /** See `Occupant`. A probe proves nothing, even where no login is needed. */
  get isInUse(): boolean {
    const { activity, identity, node } = this;
    if (identity.isMember) return true;
    if (this.isProbe) return node.clients.places.servesUsers(this);
    return activity.lastCommand !== null && identity.account !== null;
  }

  /** Whether the setting `timeout` spares the connection. A gateway times its own clients, and a
   *  backup pauses while its output is slow. */
  get mayBeIdle(): boolean {
    const { activity, subscribed } = this;
    if (isGatewayCommandLink(this) || !subscribed.isEmpty) return true;
    return this.isMember || activity.lastCommand?.name.startsWith('backup|') === true;
  }

  /** Called after each handler, because only handlers change what the profile depends on. */
  chooseProfile(): void {
    const { ofOwnClients } = this.portProfile;
    this.profile = ofOwnClients !== null && this.isOwnClient ? ofOwnClients : this.portProfile;
  }

  get unserved(): UnservedColumn {
    const { activity, capabilities, dispatcher, node, profile } = this;
    if (capabilities.codes || this.isOwnClient || dispatcher.wasInline) return 'codes';
    if (profile.seesOneServer) return profile.unserved;
    const followsMoved = activity.hasAskedCluster || routeOf(this, node) !== 'proxy';
    return followsMoved ? 'cluster' : profile.unserved;
  }

  /** See `Holder`. */
  get progress(): number | null {
    const { activity, output, socket } = this;
    if (socket.isClosed || output.awaitsTurn) return null;
    if (output.unsentBytes > 0) return output.progress;
    return socket.isUploading ? -activity.inputBytes : null;
  }

  // Subscriptions, waiting commands and fences know a client only by these methods.

  deliver(messages: Uint8Array): void {
    this.socket.deliver(messages);
  }

  proceed(nowMs: number): boolean {
    return this.socket.proceed(nowMs);
  }

  fence(): void {
    this.requester.fence();
  }

  shed(): void {
    this.socket.shed();
  }

  expel(): void {
    this.socket.expel(true);
    this.node.subscriptions.leave(this);
  }
}
