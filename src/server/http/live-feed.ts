import type { NamedMember } from '../../client/nodes/node-status.ts';
import type { LiveCluster, LiveNode } from '../../page/live-cluster.ts';
import type { LivePage } from './live-page.ts';
import { unknownNode } from './node-status.ts';
import { appliedBy, isAnswering, NodeWatch } from './node-watch.ts';
import type { LocalCondition, Site } from './site.ts';
import type { Visit } from './visitors.ts';

/** The interval at which the nodes are polled for their status. */
const ROUND_MS = 40;
/**
 * The polling interval while all nodes agree on the leader. A poll costs a node as much as a write.
 */
const CALM_ROUND_MS = 80;
/** The longest time that an update waits for a slow node. */
const LATE_MS = 20;

const CONDITION_TEXTS: Record<Exclude<LocalCondition, 'cut-off'>, string> = {
  frozen: 'Its process is suspended.',
  stopped: 'Its process has ended.',
  lost: 'Its data directory is lost.',
};

/**
 * Polls the nodes and sends their state to all open live pages of one login. It runs while at least
 * one page is open.
 */
export class LiveFeed {
  private readonly site: Site;
  private readonly visit: Visit;
  /** The open live pages, each with whether its visitor may act on the nodes. */
  private readonly pages = new Map<LivePage, boolean>();
  /** One poller for each node, by its address. */
  private readonly watches = new Map<string, NodeWatch>();
  private members: readonly NamedMember[];
  private round: NodeJS.Timeout | null = null;
  private late: NodeJS.Timeout | null = null;
  /** The JSON of the nodes and the gateway that was last sent to the pages. */
  private sent = '';

  constructor(site: Site, visit: Visit) {
    this.site = site;
    this.visit = visit;
    this.members = site.nodes.map((node) => ({ ...node, vote: null }));
    this.watchMembers();
    this.ask();
  }

  add(page: LivePage, canAct: boolean): void {
    this.pages.set(page, canAct);
    if (this.sent !== '') this.sendTo(page, canAct);
  }

  /**
   * Removes a closed page.
   * @returns whether it was the last page; then the feed has ended
   */
  remove(page: LivePage): boolean {
    this.pages.delete(page);
    if (this.pages.size > 0) return false;
    clearTimeout(this.round ?? undefined);
    clearTimeout(this.late ?? undefined);
    this.visit.release();
    return true;
  }

  private ask(): void {
    const watches = [...this.watches.values()];
    for (const watch of watches) watch.look();
    const leader = watches[0]?.lastStatus?.leader ?? null;
    const isCalm =
      leader !== null && watches.every(({ lastStatus }) => lastStatus?.leader === leader);
    this.round = setTimeout(() => this.ask(), isCalm ? CALM_ROUND_MS : ROUND_MS);
  }

  /**
   * Called when a node's status may have changed. One update combines the replies of a whole
   * polling round, if they come soon.
   */
  look(): void {
    if (this.pages.size === 0) return;
    if ([...this.watches.values()].every(({ isAsking }) => !isAsking)) this.update();
    else this.late ??= setTimeout(() => this.update(), LATE_MS);
  }

  private update(): void {
    clearTimeout(this.late ?? undefined);
    this.late = null;
    const watches = [...this.watches.values()];
    if (watches.some(({ isRefused }) => isRefused) && !watches.some(isAnswering)) {
      // The visitor has lost access. Each page connects again, and is then told to log in.
      for (const page of this.pages.keys()) page.close();
      return;
    }
    if (this.learnMembers()) {
      this.look();
      return;
    }
    const nodes = this.members.map((member) => this.liveNode(member));
    const state = JSON.stringify({ nodes, gateway: this.site.local?.gateway?.state() });
    if (state === this.sent) return;
    this.sent = state;
    for (const [page, canAct] of this.pages) this.sendTo(page, canAct);
  }

  private sendTo(page: LivePage, canAct: boolean): void {
    const needsToken = !canAct && this.site.local !== null;
    const rest: Omit<LiveCluster, 'nodes'> = needsToken ? { canAct, needsToken } : { canAct };
    page.send(`${this.sent.slice(0, -1)},${JSON.stringify(rest).slice(1)}`);
  }

  /**
   * Takes the list of members from the node that has applied the most entries.
   * @returns whether there are new members, which are polled at once
   */
  private learnMembers(): boolean {
    const answering = [...this.watches.values()].filter(isAnswering);
    const [best] = answering.sort((a, b) => appliedBy(b) - appliedBy(a));
    const named = [...(best?.members ?? [])];
    if (named.length === 0) return false;
    this.members = named.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    return this.watchMembers();
  }

  /**
   * Starts polling new members, and stops polling removed ones.
   * @returns whether there are new members
   */
  private watchMembers(): boolean {
    const addresses = new Set(this.members.map((member) => this.near(member)));
    for (const address of this.watches.keys()) {
      if (!addresses.has(address)) this.watches.delete(address);
    }
    const added = [...addresses].filter((address) => !this.watches.has(address));
    for (const address of added) {
      const watch = new NodeWatch(this.visit.client, address, () => this.look());
      this.watches.set(address, watch);
      watch.look();
    }
    return added.length > 0;
  }

  /** The address at which this process reaches the member. */
  private near({ address, name }: NamedMember): string {
    return this.site.nodes.find((node) => node.name === name)?.address ?? address;
  }

  private liveNode(member: NamedMember): LiveNode {
    const { address, name, vote } = member;
    const condition = this.site.local?.conditionOf(name) ?? null;
    if (condition !== null && condition !== 'cut-off') {
      return {
        name,
        address,
        condition,
        ...unknownNode,
        vote,
        trouble: CONDITION_TEXTS[condition],
        ...(condition === 'stopped' && this.site.local?.wasKilled?.(name) && { wasKilled: true }),
      };
    }
    const lastStatus = this.watches.get(this.near(member))?.lastStatus ?? unknownNode;
    const reached = lastStatus.trouble === null ? 'runs' : 'unreachable';
    return { name, address, condition: condition ?? reached, ...lastStatus, vote };
  }
}
