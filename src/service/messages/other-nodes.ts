import type { NodeId } from '../../base/log/ids.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { unpack } from '../../base/replies/packed-reply.ts';
import { type ErrorReply, error, type Reply } from '../../base/replies/reply.ts';
import { clusterDown, isNotSupportedYet, isUnknownCommand } from '../../protocol/errors.ts';
import type {
  ConnectionErrorCode,
  PipelinedCommand,
} from '../../protocol/resp/command-connection.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Member } from '../../raft/configuration.ts';
import { MemberConnection } from '../forwarding/member-connection.ts';
import { AwaitedReply } from '../requests/awaited-reply.ts';
import type { Deferred } from '../requests/deferred-reply.ts';
import type { ServiceContext } from '../service-context.ts';

/** The connection problems after which a member counts as down. After any other problem it counts as
 *  running, but impossible to ask. */
const IS_DOWN: ReadonlySet<ConnectionErrorCode | null> = new Set([
  ...(['refused', 'unreachable', 'lost', 'closed', 'silent'] as const),
  null,
]);

/** One command for one member. */
export interface Question extends PipelinedCommand {
  readonly member: Member;
  /** The member's reply; null until it has answered, and `down` if it never will. */
  answer: Reply | 'down' | null;
}

/**
 * Asks the other members about their subscribers, so that PUBSUB can describe the whole cluster. Each
 * node knows only its own, because subscriptions are not in the log.
 *
 * A member that is down, cut off or silent is left out: its subscribers get no messages either. If that
 * leaves no majority, the reply is CLUSTERDOWN, because most subscribers may be elsewhere.
 */
export class OtherNodes {
  private readonly context: ServiceContext;
  /** The connection to each member. It is opened for the first command, and then stays open. */
  private readonly links = new Map<NodeId, QuestionConnection>();

  constructor(context: ServiceContext) {
    this.context = context;
  }

  /**
   * Sends the command to every other member that this node reaches.
   * @param args valid only during this call
   * @param combine makes the reply for the client from those of the members, none of which is an error
   */
  ask(
    args: readonly Uint8Array[],
    combine: (replies: readonly Reply[]) => Reply,
  ): Reply | Deferred {
    const { options, view } = this.context;
    const command = encodeRequest(args);
    const questions = view.members
      .filter(({ id }) => id !== view.self.id && view.isConnectedTo(id))
      .map((member) => this.askMember(member, command));
    const combined = (): Reply => {
      const replies = this.repliesTo(questions);
      return 'kind' in replies ? replies : combine(replies);
    };
    if (view.members.length === 1) return combined();
    const untilMs = options.clock.now() + options.requestTiming.outcomeWaitMs;
    return new AwaitedReply(untilMs, (_nowMs, isLate) =>
      !isLate && questions.some(({ answer }) => answer === null) ? null : combined(),
    );
  }

  /** Sends an encoded command to one member. */
  askMember(member: Member, command: Uint8Array): Question {
    const question: Question = { member, command, isSent: false, answer: null };
    this.linkTo(member).send(question);
    return question;
  }

  private repliesTo(questions: readonly Question[]): readonly Reply[] | ErrorReply {
    const { self, voters } = this.context.view;
    const heard = new Set([self.id]);
    const replies: Reply[] = [];
    for (const { answer, member } of questions) {
      if (answer === null || answer === 'down') continue;
      heard.add(member.id);
      if (answer.kind !== 'error') replies.push(unpack(answer));
      // An "unknown command" error is ignored, because a build without pub/sub has no subscribers.
      else if (!isUnknownCommand(answer.text) && !isNotSupportedYet(answer.text)) {
        return error(`ERR the subscribers of ${member.name} can't be counted: ${answer.text}`);
      }
    }
    if (voters.filter(({ id }) => heard.has(id)).length >= majorityOf(voters.length))
      return replies;
    return clusterDown(`${self.name} reaches too few members to count their subscribers`);
  }

  private linkTo(member: Member): QuestionConnection {
    const { options } = this.context;
    const known = this.links.get(member.id);
    if (known !== undefined) {
      const hasMoved = known.member.host !== member.host || known.member.port !== member.port;
      // A silent connection is replaced, so that commands don't pile up for a member that never answers.
      const isSilent = known.silentMs() >= options.requestTiming.outcomeWaitMs;
      if (!hasMoved && !isSilent) return known;
      known.destroy(`${member.name} has moved, or is silent`);
    }
    const link = new QuestionConnection(this.context, member, () => this.links.delete(member.id));
    this.links.set(member.id, link);
    return link;
  }

  close(): void {
    for (const link of this.links.values()) link.destroy('the node is stopping');
  }
}

/** A connection for asking another member about its subscribers. It sends `CLIENT CAPA local`, so that
 *  the member describes only its own, as older builds always do. */
class QuestionConnection extends MemberConnection<Question> {
  private readonly context: ServiceContext;
  private readonly onEnded: () => void;

  constructor(context: ServiceContext, member: Member, onEnded: () => void) {
    super(context, member, ['redirect', 'local']);
    this.context = context;
    this.onEnded = onEnded;
  }

  send(question: Question): void {
    this.enqueue(question);
  }

  protected override replied(question: Question, reply: Reply): void {
    question.answer = reply;
    this.context.turns.soon();
  }

  protected override ended(
    questions: readonly Question[],
    reason: string,
    errorCode: ConnectionErrorCode | null,
  ): void {
    this.onEnded();
    for (const question of questions)
      question.answer = IS_DOWN.has(errorCode) ? 'down' : error(reason);
    if (questions.length > 0) this.context.turns.soon();
  }
}
