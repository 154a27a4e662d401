import { loopStep } from '../../base/long-loops.ts';
import { type Denial, denialIn } from '../../base/replies/denial.ts';
import type { ErrorReply, Reply } from '../../base/replies/reply.ts';
import type { ScriptError } from '../../kv/script-errors.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { isAboutCluster, plainCodeOf, plainReasonOf } from '../../protocol/error-kinds.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import { UNKNOWN_COMMAND } from '../../protocol/top.ts';
import type { DenialContext } from '../access/acl-log.ts';
import type { ListedClient, Services } from '../caller/client.ts';
import { clientLine, type LineParts } from '../commands/client-line.ts';
import { programOf } from '../commands/gateway/program-address.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import type { Request } from '../requests/request.ts';
import type { SentCommand } from '../timing/sent-commands.ts';
import type { LimitNotices } from './limit-notices.ts';

/** Only this many characters of an error are read, because a script may return a long error. */
const READ_CHARS = 256;
/** Client libraries try these, and do without them. */
const PROBE_OF_LIBRARIES =
  /^ERR (unknown subcommand 'maint_notifications'|ONCE OPEN ORDERED needs)/i;

/**
 * Sees the errors that this node's clients get, and passes them to the statistics, ACL LOG and the
 * notices about limits. Each error counts once in the cluster: at the node to which its program is
 * connected, and only if a gateway passes it on.
 */
export class ErrorReplies {
  private readonly node: Services<LineParts | 'aclLog' | 'errors' | 'measurements'>;
  private readonly notices: LimitNotices;

  constructor(node: ErrorReplies['node'], notices: LimitNotices) {
    this.node = node;
    this.notices = notices;
  }

  /** Called as soon as a command is refused, while its client is as it was. */
  refused(client: ListedClient, why: ErrorReply): void {
    const denial = denialIn(why);
    if (denial === undefined || client.identity.isMember) return;
    // No claim of a client hides a wrong password.
    if (client.activity.sent.current?.copy === Copy.Failed && denial.reason !== 'auth') return;
    const isInMulti = client.transaction.isQueueing || why.text.startsWith('EXECABORT');
    this.deny(client, denial, isInMulti ? 'multi' : 'toplevel', 1);
  }

  /** Called for each reply that is written. It looks into arrays too, which hold the errors of a
   *  transaction's commands. */
  wrote(client: ListedClient, reply: Reply, sent: SentCommand | null): void {
    if (reply.kind === 'error') {
      const isHidden = isGatewayCommandLink(client) && isAboutCluster(clusterErrorCode(reply));
      if (!isHidden) this.count(client, reply, sent, -1);
    } else if (reply.kind === 'array') {
      const { items } = reply;
      for (let at = 0; at < items.length; at++) {
        const item = items[at]!;
        if (item.kind === 'error') this.count(client, item, sent, at);
      }
    }
  }

  /** @param place of the error in the reply to a transaction; -1 if it is the whole reply */
  private count(
    client: ListedClient,
    why: ErrorReply,
    sent: SentCommand | null,
    place: number,
  ): void {
    loopStep();
    const text = why.text.slice(0, READ_CHARS);
    this.notices.note(text);
    const denial = denialIn(why);
    // No claim of a client hides a wrong password.
    const isElsewhere = sent?.copy === Copy.Failed || client.isInternal;
    if (isElsewhere && denial?.reason !== 'auth') return;
    const { errors, gateways, measurements } = this.node;
    const program = programOf(client, gateways);
    const row = {
      ...program,
      user: denial?.reason === 'auth' ? (denial.user ?? '') : program.user,
      command: sent?.inner[place]?.name ?? sent?.name ?? lastNameOf(client),
      code: plainCodeOf(text),
      reason: measurements.isActive ? plainReasonOf(text) : '',
      count: 1,
    };
    errors.add(this.node.now(), row, PROBE_OF_LIBRARIES.test(text) ? 'usual' : null);
  }

  /** Called after an entry in which commands have returned errors to scripts. */
  ofScripts(request: Request | null, reply: Reply, kinds: readonly ScriptError[]): void {
    const client = request?.connection.sender?.client as ListedClient | undefined;
    if (client === undefined) return;
    const { errors, gateways } = this.node;
    const replies = reply.kind === 'array' ? reply.items : [reply];
    const passedOn = replies.flatMap((one) => (one.kind === 'error' ? one.text : []));
    for (const { count, denial, text } of kinds) {
      loopStep();
      if (denial !== undefined) this.deny(client, denial, 'lua', count);
      // An error that ends its script counts when the reply is written.
      const start = text.slice(0, READ_CHARS);
      const sentence = start.slice(start.indexOf(' ') + 1);
      const caught = count - passedOn.filter((one) => one.includes(sentence)).length;
      if (caught <= 0) continue;
      const row = {
        ...programOf(client, gateways),
        command: 'redis.pcall',
        code: plainCodeOf(start),
        reason: plainReasonOf(start),
        count: caught,
      };
      errors.add(this.node.now(), row, 'usual');
    }
  }

  private deny(client: ListedClient, denial: Denial, context: DenialContext, count: number): void {
    const { node } = this;
    node.aclLog.add(denial, context, clientLine(null, client, node), node.view.wallMs, count);
  }
}

/** For a command that has arrived before the measurement began. */
const lastNameOf = ({ activity }: ListedClient): string =>
  activity.lastCommand?.name ?? UNKNOWN_COMMAND;
