import { type SimSubscription, Violation } from '../../observer.ts';
import { splitTransaction } from '../../reference/transactions.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { CommandChecker } from './command-checker.ts';

/** A message in the log. */
interface Publication {
  /** The message's position among all published messages. */
  readonly number: number;
  readonly index: number;
  readonly isSharded: boolean;
  readonly channel: string;
  /** The payload, which no other message has. */
  readonly text: string;
}

/** What a subscriber has received, and what it must still receive. */
interface Hearing {
  /** The last entry that the subscriber's node had applied when the subscriber last sent it a command. */
  askedAt: number;
  /** The last committed entry at the time when the node answered SUBSCRIBE; null until it has
   *  answered. */
  since: number | null;
  /** The subscriber must get no message from this entry or an earlier one. */
  readonly after: number;
  /** The subscriber must get all messages after this entry. */
  mustAfter: number;
  /** The number of the last message that the subscriber has received. */
  last: number;
}

/** The channels that a user may use from a certain log entry on. */
interface ChannelPermissions {
  readonly from: number;
  readonly channels: readonly string[];
}

/**
 * R13, pub/sub: a subscriber gets every message that is published after the reply to its SUBSCRIBE, once
 * and in the order of the log, and none of a channel that it hasn't subscribed to, or may not use any
 * more. R23 adds that it keeps doing so while a gateway moves it from node to node.
 *
 * Evidence: the messages in the log, what subscribers get, and what their node has applied when they ping
 * it: its reply must follow all messages up to that entry.
 */
export class SubscriptionChecker extends CommandChecker {
  private readonly published: Publication[] = [];
  private readonly byText = new Map<string, Publication>();
  private readonly hearings = new Map<SimSubscription, Hearing>();
  private readonly permissions = new Map<string, ChannelPermissions[]>();

  protected override firstApplied({ words }: InternedCommand, index: number): void {
    const commands = words[0] === 'TRANSACTION' ? splitTransaction(words).commands : [words];
    for (const [name, channel = '', text = '', ...rules] of commands) {
      if (name === 'PUBLISH' || name === 'SPUBLISH') {
        const isSharded = name === 'SPUBLISH';
        const publication = { number: this.published.length, index, isSharded, channel, text };
        this.published.push(publication);
        this.byText.set(text, publication);
      } else if (name === 'ACL')
        this.userChanged(text, channel === 'DELUSER' ? ['off'] : rules, index);
    }
  }

  private userChanged(user: string, rules: readonly string[], from: number): void {
    const versions = this.permissions.get(user) ?? [];
    this.permissions.set(user, versions);
    let channels = versions.at(-1)?.channels ?? [];
    for (const rule of rules) {
      if (['resetchannels', 'reset', 'off'].includes(rule)) channels = [];
      if (rule.startsWith('&')) channels = [...channels, rule.slice(1)];
    }
    versions.push({ from, channels });
  }

  override listenerAsked(subscription: SimSubscription): void {
    const node = this.runHistory.world.nodes.find(({ host }) => host === subscription.node);
    const { lastIndex } = this.runHistory.ledger;
    const askedAt = subscription.isExact ? lastIndex : (node?.machine?.lastApplied ?? 0);
    const hearing = this.hearings.get(subscription);
    if (hearing !== undefined) hearing.askedAt = askedAt;
    else {
      const mustAfter = Number.POSITIVE_INFINITY;
      const hearing = { askedAt, after: askedAt, since: null, mustAfter, last: -1 };
      this.hearings.set(subscription, hearing);
    }
  }

  override messageHeard(subscription: SimSubscription, channel: string, text: string): void {
    const hearing = this.hearings.get(subscription)!;
    const publication = this.byText.get(text);
    const what = `${subscription.client} gets ${text} on ${channel} from ${subscription.node}`;
    if (publication === undefined || publication.channel !== channel) {
      throw new Violation('R13', `${what}, but nobody has published that`);
    }
    const { index, number } = publication;
    if (!isFor(subscription, publication)) {
      throw new Violation('R13', `${what}, but has subscribed to ${subscription.name}`);
    }
    if (!this.mayHear(subscription, index)) {
      throw new Violation(
        'R13',
        `${what} (entry ${index}), after ${subscription.user} lost the permission`,
      );
    }
    if (index <= hearing.after || number <= hearing.last) {
      throw new Violation('R13', `${what} (entry ${index}) again, or from before it subscribed`);
    }
    this.checkGap(subscription, hearing, index, number);
    hearing.last = number;
  }

  override listenerAnswered(subscription: SimSubscription): void {
    const hearing = this.hearings.get(subscription)!;
    const { askedAt } = hearing;
    if (hearing.since === null) {
      hearing.since = this.runHistory.ledger.lastIndex;
      hearing.mustAfter = hearing.since;
      return;
    }
    const { client, name, node, user } = subscription;
    const versions = this.permissions.get(user ?? '') ?? [];
    for (const { from } of versions) {
      if (from <= hearing.since || from > askedAt || this.mayHear(subscription, from)) continue;
      const what = `${node} has applied entry ${askedAt}, but ${client} still listens to ${name}`;
      throw new Violation('R13', `${what}, although ${user} has lost the right in entry ${from}`);
    }
    this.checkGap(subscription, hearing, askedAt);
  }

  private mayHear({ kind, name, user }: SimSubscription, index: number): boolean {
    if (user === null) return true;
    const version = this.permissions.get(user)?.findLast(({ from }) => from <= index);
    return (
      version?.channels.some((allowed) => {
        if (allowed === name || allowed === '*') return true;
        return kind !== 'pattern' && allowed.endsWith('*') && name.startsWith(allowed.slice(0, -1));
      }) === true
    );
  }

  /**
   * Checks that the subscriber has missed no message up to this entry.
   * @param end the number of the first message of that entry that may still come
   */
  private checkGap(
    subscription: SimSubscription,
    hearing: Hearing,
    upTo: number,
    end: number = Number.POSITIVE_INFINITY,
  ): void {
    for (let at = Math.min(end, this.published.length) - 1; at > hearing.last; at--) {
      const publication = this.published[at]!;
      const { index, text } = publication;
      if (index <= hearing.mustAfter) break;
      if (index > upTo || !isFor(subscription, publication)) continue;
      const { client, name, node } = subscription;
      throw new Violation(
        'R13',
        `${client} listens to ${name} on ${node}, but didn't get ${text} of entry ${index}`,
      );
    }
    hearing.mustAfter = Math.max(hearing.mustAfter, Number.isFinite(end) ? upTo - 1 : upTo);
  }
}

/** Whether a message matches a subscription. All patterns are a prefix followed by an asterisk. */
function isFor({ kind, name }: SimSubscription, { channel, isSharded }: Publication): boolean {
  if ((kind === 'shard') !== isSharded) return false;
  return kind === 'pattern' ? channel.startsWith(name.slice(0, -1)) : channel === name;
}
