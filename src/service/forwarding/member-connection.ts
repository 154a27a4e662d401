import { byteString, bytesOf, concatBytes } from '../../base/bytes/bytes.ts';
import { clusterIdOf } from '../../base/log/cluster-id.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { forwardProofs } from '../../protocol/forwarding.ts';
import {
  CommandConnection,
  type PipelinedCommand,
} from '../../protocol/resp/command-connection.ts';
import { ForwardedReplyReader } from '../../protocol/resp/forwarded-reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { connectMsOf } from '../../replica/peers/connect-time.ts';
import { nodeName } from '../members/cluster-details.ts';
import type { NodeOptions } from '../options.ts';

export interface MemberContext {
  readonly options: NodeOptions;
  readonly view: NodeView;
}

/**
 * A connection of this node to the client port of another member. With a peer secret, this
 * node first proves that it is a member (protocol/forwarding.ts). Then it sets the connection up, and
 * checks that the member's address doesn't lead to another cluster.
 */
export abstract class MemberConnection<Command extends PipelinedCommand> extends CommandConnection<
  Command,
  Reply
> {
  readonly member: Member;
  private readonly dialedAtMs: number;
  /** When the handshake last made progress. With TLS and a proof, it takes four round trips. */
  private steppedAtMs: number;
  /**
   * This node's nonce for the proof of membership, until the other member has sent its own; null if no
   * proof is needed.
   */
  private nonce: Uint8Array | null;
  private readonly options: NodeOptions;
  private readonly clusterId: string | null;
  private readonly settings: readonly Uint8Array[];

  /** @param capabilities the arguments of CLIENT CAPA */
  constructor({ options, view }: MemberContext, member: Member, capabilities: readonly string[]) {
    const nonce = options.peerAuth?.nonce() ?? null;
    const { clock, name, network } = options;
    const settings = settingsOf(name, capabilities);
    const handshake = nonce === null ? settings : [encodeRequest(['FORWARD', nonce])];
    const address = { host: member.host, ...view.reachedAt(member.id), port: member.port };
    const replies = new ForwardedReplyReader();
    super(network, clock, address, () => handshake, connectMsOf(options.raftTiming), replies);
    this.nonce = nonce;
    this.options = options;
    this.clusterId = clusterIdOf(nodeName(view, member));
    this.settings = settings;
    this.member = member;
    this.dialedAtMs = clock.now();
    this.steppedAtMs = this.dialedAtMs;
  }

  /** When to give up a handshake that makes no progress; Infinity once it is complete. */
  get openDeadlineMs(): number {
    if (this.isOpen) return Number.POSITIVE_INFINITY;
    return this.steppedAtMs + 2 * connectMsOf(this.options.raftTiming);
  }

  /** How long the completed steps of the handshake have taken after this time. */
  handshakeMsSince(sinceMs: number): number {
    return Math.max(0, this.steppedAtMs - Math.max(sinceMs, this.dialedAtMs));
  }

  override onOpen(): void {
    this.steppedAtMs = this.clock.now();
    super.onOpen();
  }

  /** Checks a reply to one of the commands that set up the connection. Only the last one, CLIENT CAPA,
   *  must succeed. */
  protected override onHandshakeReply(reply: Reply, isLast: boolean): boolean {
    const { nonce, options } = this;
    this.steppedAtMs = this.clock.now();
    if (nonce === null) return isLast ? reply.kind === 'simple' : !this.namesOtherCluster(reply);
    this.nonce = null;
    if (reply.kind !== 'bulk') return false;
    const proofs = forwardProofs(options.peerAuth!, nonce, bytesOf(reply.bytes), this.member.name);
    this.extendHandshake([encodeRequest(['FORWARD', nonce, ...proofs]), ...this.settings]);
    return true;
  }

  /** Among the settings, only CLUSTER MYID is answered with a bulk string. */
  private namesOtherCluster(reply: Reply): boolean {
    if (reply.kind !== 'bulk' || this.clusterId === null) return false;
    const clusterId = clusterIdOf(reply.bytes);
    return clusterId !== null && clusterId !== this.clusterId;
  }
}

export const MEMBER_LIBRARY = 'dkvs-follower-';
export const libraryNameOf = (member: string): string => MEMBER_LIBRARY + member;

const PROOF = '*2\r\n$7\r\nFORWARD\r\n';
const HELLO = '*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n';

/** Whether these bytes may be the first part of a member's handshake. A whole HELLO doesn't count, because
 *  many clients wait for its reply. */
export const mayBecomeMemberHandshake = (firstBytes: string, members: readonly Member[]): boolean =>
  firstBytes !== HELLO &&
  (PROOF.startsWith(firstBytes) ||
    members.some(({ name }) =>
      byteString(concatBytes(settingsOf(name, []))).startsWith(firstBytes),
    ));

/** Whether a connection begins as a `MemberConnection` does. */
export const isMemberHandshake = (firstBytes: string): boolean =>
  firstBytes.startsWith(PROOF) || firstBytes.includes(`\n${MEMBER_LIBRARY}`);

const settingsOf = (name: string, capabilities: readonly string[]): readonly Uint8Array[] => [
  // The connection uses RESP3, so that replies keep their types for clients that speak RESP3.
  encodeRequest(['HELLO', '3']),
  // The library name identifies this connection in CLIENT LIST on the other member.
  encodeRequest(['CLIENT', 'SETINFO', 'LIB-NAME', libraryNameOf(name)]),
  encodeRequest(['CLUSTER', 'MYID']),
  encodeRequest(['CLIENT', 'CAPA', ...capabilities]),
];
