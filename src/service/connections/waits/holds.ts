import { hasTooMany } from '../../../kv/commands/command-info.ts';
import type { ReplicatedCommand } from '../../../kv/commands/definitions.ts';
import { type CommandSpec, hasKey } from '../../../protocol/commands/command-table.ts';
import type { ReadLevel } from '../../../protocol/read-level.ts';
import type { Client } from '../../caller/client.ts';
import type { Request } from '../../requests/request.ts';
import { routeOf } from '../../requests/route.ts';
import { makesRequest } from './delays.ts';
import type { Args, WaitingClient, WaitingNode } from './next-command.ts';

/** Whether the command may wait for a key, as BLPOP does. */
export const blocks = (
  { capabilities }: Client,
  { waiting }: ReplicatedCommand,
  args: Args,
): boolean => waiting !== null && !capabilities.nowait && waiting.timeoutMs(args) !== null;

/** Decides which commands of one client are *held* until its earlier ones are answered. */
export class Holds {
  private readonly client: WaitingClient;
  private readonly node: WaitingNode;
  /** The read level of the unanswered reads that need no log entry. They all have the same level. */
  private readsLevel: ReadLevel = 'log';
  /** The latest unanswered command without a key that this follower has forwarded to the leader; null if
   *  there is none. */
  private keyless: Request | null = null;

  constructor(client: WaitingClient, node: WaitingNode) {
    this.client = client;
    this.node = node;
  }

  /** Whether the command must be held. Some forms of EXEC and ONCE decide that in their handlers. */
  appliesTo(spec: CommandSpec, args: Args): boolean {
    const { client, node } = this;
    if (!client.requester.owesReplies) return false;
    // A write must not take effect before earlier reads, which are answered from a later state.
    if (client.requester.counts.reads > 0 && !spec.isRead) return true;
    // A forwarded command is pending. This command would take another route, and could overtake it.
    if (this.keyless !== null) return true;
    if (node.router.isCrowded && makesRequest(spec)) return true;
    if (spec.where === 'connection') return spec.inOrder && !hasTooMany(spec, args.length);
    if (client.transaction.isQueueing) return false;
    if (blocks(client, spec, args)) return true;
    return routeOf(client, node, () => !hasKey(spec, args)) === 'keyless';
  }

  /** The same for a command that has become a request. Each read level has its own queue, so a read could
   *  overtake one of another level. */
  appliesToRequest({ level }: Request): boolean {
    return this.client.requester.counts.reads > 0 && level !== this.readsLevel;
  }

  submitted(request: Request): void {
    this.readsLevel = request.level;
    if (request.route === 'keyless') this.keyless = request;
  }

  answered(request: Request): void {
    if (this.keyless === request) this.keyless = null;
  }
}
