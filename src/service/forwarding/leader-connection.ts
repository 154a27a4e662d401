import { Arena } from '../../base/bytes/arena.ts';
import { ByteWriter } from '../../base/bytes/bytes.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { FENCE_NOTICE } from '../../protocol/forwarding.ts';
import type { ConnectionErrorCode } from '../../protocol/resp/command-connection.ts';
import { ONCE_BYTES_MAX } from '../../protocol/resp/once-writer.ts';
import type { Member } from '../../raft/configuration.ts';
import type { Request } from '../requests/request.ts';
import type { Forwarder } from './forwarder.ts';
import { MemberConnection, type MemberContext } from './member-connection.ts';
import { SessionQuery } from './session-query.ts';

type Command = Request | SessionQuery;

/**
 * The connection of a follower to the client port of the leader. It carries the commands of all
 * clients of this node.
 *
 * `CLIENT CAPA redirect` makes the other node answer REDIRECT if it doesn't lead, so a command is
 * never forwarded twice. `nowait` lets no blocking command of one client delay the others, and no long
 * reply end the connection. `pairs` and `results` keep what RESP would lose of a reply. `fence` lets the
 * leader refuse commands that arrive after an outage (forwarding/fences.ts).
 */
export class LeaderConnection extends MemberConnection<Command> {
  /** The size of the unanswered commands. */
  unansweredBytes = 0;
  /** When the last bytes of a reply arrived. */
  private repliedAtMs = Number.NEGATIVE_INFINITY;
  /** When bytes last arrived that completed no reply. */
  partAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the leader refuses all further commands of this connection. A new one then replaces it, once
   *  its replies have arrived. */
  isFenced = false;
  private hasOpened = false;
  private awaitsSession = false;
  /** Holds the encoded commands until the socket has taken them. */
  private readonly batches = new Arena();
  private readonly forwarder: Forwarder;

  constructor(context: MemberContext, member: Member, forwarder: Forwarder) {
    super(context, member, ['redirect', 'pairs', 'nowait', 'results', 'fence']);
    this.forwarder = forwarder;
  }

  /** When the oldest unanswered command arrived at this node; Infinity if there is none. */
  get oldestArrivalMs(): number {
    return this.oldest?.arrivedMs ?? Number.POSITIVE_INFINITY;
  }

  /** Since when this node has been waiting for a reply from the leader. Time during which earlier
   *  replies, or parts of a long one, are arriving doesn't count, nor does the handshake. */
  get owedSinceMs(): number {
    const { oldestArrivalMs } = this;
    return Math.max(oldestArrivalMs + this.handshakeMsSince(oldestArrivalMs), this.repliedAtMs);
  }

  override onBytes(chunk: Uint8Array): void {
    const { oldest } = this;
    if (oldest !== undefined) this.repliedAtMs = this.clock.now();
    super.onBytes(chunk);
    if (oldest === undefined) return;
    if (oldest !== this.oldest) this.forwarder.progress();
    else this.partAtMs = this.repliedAtMs;
  }

  /** Sends a request to the leader. Must be called only while the connection is open. */
  send(request: Request): void {
    this.enqueue(request);
    this.unansweredBytes += request.forwardedBytes!.length;
  }

  /** Asks for a session of this user, unless an earlier query is unanswered. */
  askForSession(user: string): void {
    if (!this.awaitsSession) this.enqueue(new SessionQuery(user, this.clock.now()));
    this.awaitsSession = true;
  }

  protected override opened(): void {
    this.hasOpened = true;
    this.forwarder.errors.opened(this.member);
    this.forwarder.outages.connected();
    this.forwarder.progress();
  }

  protected override pushed(reply: Reply): boolean {
    if (reply.kind !== 'error' || reply.isResult || reply.text !== FENCE_NOTICE) return false;
    this.isFenced = true;
    this.forwarder.outages.wasFenced();
    this.forwarder.progress();
    return true;
  }

  protected override encode(requests: readonly Command[]): Uint8Array {
    let bytesMax = 0;
    for (const { forwardedBytes, sessionSlot } of requests)
      bytesMax += forwardedBytes!.length + (sessionSlot === null ? 0 : ONCE_BYTES_MAX);
    const out = new ByteWriter(this.batches.take(bytesMax));
    for (const { forwardedBytes, sessionSlot } of requests) {
      if (sessionSlot === null) out.raw(forwardedBytes!);
      else sessionSlot.write(out, forwardedBytes!);
    }
    return out.view();
  }

  protected override sizeOf({ forwardedBytes }: Command): number {
    return forwardedBytes!.length;
  }

  protected override replied(request: Command, reply: Reply): void {
    if (request instanceof SessionQuery) {
      this.awaitsSession = false;
      this.forwarder.gotSession(request.user, reply);
      return;
    }
    this.unansweredBytes -= request.forwardedBytes!.length;
    this.forwarder.replied(request, reply, this.repliedAtMs);
  }

  protected override ended(
    commands: readonly Command[],
    reason: string,
    errorCode: ConnectionErrorCode | null,
  ): void {
    if (!this.hasOpened) this.forwarder.errors.failed(this.member, reason);
    const isOwnDecision = errorCode === null;
    const lost = `the connection to ${this.member.name} was lost`;
    const requests = commands.filter((one): one is Request => !(one instanceof SessionQuery));
    this.forwarder.lost(requests, isOwnDecision ? reason : lost);
  }
}
