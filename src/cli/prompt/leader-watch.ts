import type { Client } from '../../api/client.ts';
import {
  latest,
  leaderAmong,
  type MemberStatus,
  refusalIn,
} from '../../client/members/member-reports.ts';
import { FollowedNodes } from '../monitor/followed-nodes.ts';

const IDLE_MS = 500;
/** The time limit for one poll of all nodes. */
const TIMEOUT_MS = 2000;

/**
 * Tracks the leader while a user is at the prompt. It polls the nodes in the background, and at
 * once when `ask` is called. No command waits for it.
 */
export class LeaderWatch {
  /** The status of the leader or, without one, of the node with the latest term; null if no node
   *  answered. */
  seen: MemberStatus | null = null;
  /** The error code, such as NOAUTH, if the user may not ask for the status; otherwise null. */
  refusal: string | null = null;
  /** Whether the first poll is finished. */
  hasAsked = false;
  private readonly onAnswer: () => void;
  private client: Client;
  private nodes: FollowedNodes;
  private timer: NodeJS.Timeout | null = null;
  private isAsking = false;
  private isWantedAgain = false;
  private isClosed = false;

  /** @param onAnswer called after every poll. */
  constructor(client: Client, seeds: readonly string[], onAnswer: () => void) {
    this.client = client;
    this.nodes = new FollowedNodes(seeds);
    this.onAnswer = onAnswer;
  }

  /** Polls now, or again after the poll that is running. */
  ask(): void {
    if (this.isClosed) return;
    if (this.isAsking) this.isWantedAgain = true;
    else void this.poll();
  }

  /** Tracks another cluster from now on. */
  turnTo(client: Client, seeds: readonly string[]): void {
    this.client = client;
    this.nodes = new FollowedNodes(seeds);
    this.seen = null;
    this.hasAsked = false;
    this.ask();
  }

  close(): void {
    this.isClosed = true;
    if (this.timer !== null) clearTimeout(this.timer);
  }

  private async poll(): Promise<void> {
    if (this.timer !== null) clearTimeout(this.timer);
    this.isAsking = true;
    const { client } = this;
    const reports = await this.nodes.ask(client, TIMEOUT_MS);
    this.isAsking = false;
    if (this.isClosed) return;
    if (client === this.client) {
      const answered = reports.map(({ status }) => status).filter((s) => s.role !== 'unreachable');
      this.seen = leaderAmong(reports) ?? latest(answered);
      this.refusal = refusalIn(reports)?.replyCode ?? null;
      this.hasAsked = true;
      this.onAnswer();
    }
    const delayMs = this.isWantedAgain ? 0 : IDLE_MS;
    this.isWantedAgain = false;
    this.timer = setTimeout(() => this.ask(), delayMs);
  }
}
