import { byteString } from '../base/bytes/bytes.ts';
import { formatAddress } from '../client/address.ts';
import type { Argument, Client } from '../client/client.ts';
import { DkvsError, ReplyError } from '../client/errors.ts';
import { type Line, NodeGone } from '../client/nodes/line.ts';
import { type ListedMember, listedMembers } from '../client/nodes/node-state.ts';
import { CliError, ExitCode } from '../nodejs/exit.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';

/** A message waits at most this long for a member to count its subscribers. */
const PUBLISH_WAIT_MS = 500;

/** Makes the reply for the cluster from the lists of its members, for each subcommand of PUBSUB. */
const COMBINE: ReadonlyMap<string, (lists: readonly (readonly RespValue[])[]) => RespValue> =
  new Map([
    ['channels', union],
    ['shardchannels', union],
    ['numpat', (lists) => integer(itemsOf(union(lists)).length)],
    ['numsub', sums],
    ['shardnumsub', sums],
  ]);

/**
 * Counts the subscribers of the whole cluster. Subscriptions aren't in the log, so a node's reply to
 * PUBSUB may describe only its own, and PUBLISH leaves out those of other followers.
 */
export class SubscriberCounts {
  private readonly client: Client;
  private readonly timeoutMs: number;
  /** The open connections, by the member's id and the capabilities that they have. */
  private readonly lines = new Map<string, Line>();
  /** False after a failure, so that a member which can't be asked delays only one message. */
  private countsReceivers = true;

  /** @param client closes the connections when it is closed */
  constructor(client: Client, timeoutMs: number) {
    this.client = client;
    this.timeoutMs = timeoutMs;
  }

  /**
   * Answers a request for the whole cluster if it is about subscribers, and otherwise only sends it.
   * @param send sends the request in the usual way
   * @throws CliError, or as `Client.command` does
   */
  async answer(request: readonly Argument[], send: () => Promise<RespValue>): Promise<RespValue> {
    const [name, subcommand = ''] = request
      .slice(0, 2)
      .map((word) => (typeof word === 'string' ? word : byteString(word)).toLowerCase());
    if ((name === 'publish' || name === 'spublish') && request.length === 3) {
      // The count comes first, because a subscriber may leave as soon as it has the message.
      const count = await this.receivers(
        name === 'publish' ? 'NUMSUB' : 'SHARDNUMSUB',
        request[1]!,
      );
      const reply = await send();
      return reply.kind === 'integer' && count > reply.value ? integer(count) : reply;
    }
    const combine = name === 'pubsub' ? COMBINE.get(subcommand) : undefined;
    if (combine === undefined) return await send();
    const lists = await this.askMembers(request, ['local'], this.timeoutMs);
    return lists.length === 0 ? await send() : combine(lists);
  }

  /** How many clients would get a message; 0 if the members can't be asked. */
  private async receivers(subcommand: string, channel: Argument): Promise<number> {
    if (!this.countsReceivers) return 0;
    try {
      const waitMs = Math.min(this.timeoutMs, PUBLISH_WAIT_MS);
      const request = ['PUBSUB', subcommand, channel];
      return numberIn(
        itemsOf(sums(await this.askMembers(request, ['local', 'receivers'], waitMs)))[1],
      );
    } catch (error) {
      if (!(error instanceof DkvsError || error instanceof CliError)) throw error;
      this.countsReceivers = false;
      return 0;
    }
  }

  /**
   * Asks each member that is up. The subscribers of the others get no messages.
   * @returns the items of each reply; none if the server names no members of a DKVS cluster to this user
   */
  private async askMembers(
    request: readonly Argument[],
    capabilities: readonly string[],
    waitMs: number,
  ) {
    const listed = await this.client
      .command(['CLUSTER', 'NODES'], { deadlineMs: waitMs })
      .catch((error) => {
        if (error instanceof ReplyError && ['ERR', 'NOPERM'].includes(error.replyCode)) return null;
        throw error;
      });
    const members = listedMembers(listed).filter(
      ({ clusterId, isDown }) => clusterId !== null && !isDown,
    );
    return await Promise.all(
      members.map((member) => this.ask(member, request, capabilities, waitMs)),
    );
  }

  private async ask(
    member: ListedMember,
    request: readonly Argument[],
    capabilities: readonly string[],
    waitMs: number,
  ): Promise<readonly RespValue[]> {
    const key = [member.id, ...capabilities].join(' ');
    try {
      const line = this.lines.get(key) ?? (await this.open(member, capabilities, waitMs));
      this.lines.set(key, line);
      return itemsOf(accepted(await line.ask(request, waitMs)));
    } catch (error) {
      if (!(error instanceof NodeGone)) throw error;
      if (this.lines.delete(key)) return await this.ask(member, request, capabilities, waitMs);
      throw new CliError(
        ExitCode.Unavailable,
        `can't count the subscribers of ${formatAddress(member.address)}: ${error.message}`,
        'This machine must reach every member that is up. See "dkvs status".',
      );
    }
  }

  /** Connects to the first address at which this very member answers. @throws NodeGone, ReplyError */
  private async open(member: ListedMember, capabilities: readonly string[], waitMs: number) {
    const addresses = [member.address, ...(member.announced === null ? [] : [member.announced])];
    if (member.isSelf) addresses.push(...this.client.addresses);
    const lines = addresses.map((address) => this.client.lineTo(address));
    const attempts = lines.map(async (line) => {
      const [id] = await Promise.all([
        line.ask(['CLUSTER', 'MYID'], waitMs).then(accepted),
        line.ask(['CLIENT', 'CAPA', ...capabilities], waitMs).then(accepted),
      ]);
      if (id.kind === 'bulk' && byteString(id.bytes) === member.id) return line;
      throw new NodeGone('another node answers there');
    });
    const found = await Promise.any(attempts).catch(() => null);
    for (const line of lines) if (line !== found) line.close();
    return found ?? (await attempts[0]!);
  }
}

function accepted(reply: RespValue): RespValue {
  if (reply.kind === 'error') throw new ReplyError(reply.text);
  return reply;
}

const integer = (value: number): RespValue => ({ kind: 'integer', value });

const itemsOf = (reply: RespValue): readonly RespValue[] => ('items' in reply ? reply.items : []);

const numberIn = (item: RespValue | undefined): number =>
  item?.kind === 'integer' ? Number(item.value) : 0;

/** The names in all lists, each once. */
function union(lists: readonly (readonly RespValue[])[]): RespValue {
  const byName = new Map(
    lists.flat().map((item) => ['bytes' in item ? byteString(item.bytes) : '', item]),
  );
  return { kind: 'array', items: [...byName.values()] };
}

/** Adds up lists in which each name is followed by its count. */
function sums(lists: readonly (readonly RespValue[])[]): RespValue {
  const items = (lists[0] ?? []).map((item, at) =>
    at % 2 === 0 ? item : integer(lists.reduce((sum, list) => sum + numberIn(list[at]), 0)),
  );
  return { kind: 'array', items };
}
