import type { Client } from '../../client/client.ts';
import { UnavailableError } from '../../client/errors.ts';
import { errorText } from '../../client/nodes/findings.ts';
import { membersIn, type NamedMember } from '../../client/nodes/node-status.ts';
import { httpLimits } from './limits.ts';
import { askStatus, liveStatus, unknownNode } from './node-status.ts';
import { RecentTraffic } from './recent-traffic.ts';
import { accessErrorOf } from './visitors.ts';

type LiveStatus = ReturnType<typeof liveStatus>;

/** Polls one node for its status, with at most one request in flight. */
export class NodeWatch {
  /** What the live page shows about the node; null before the first answer. */
  lastStatus: LiveStatus | null = null;
  /** The members that the node named last. */
  members: readonly NamedMember[] = [];
  isAsking = false;
  /** Whether the node's last reply has refused the visitor's login or permissions. */
  isRefused = false;
  private readonly client: Client;
  private readonly address: string;
  private readonly onAnswer: () => void;
  private readonly traffic = new RecentTraffic();
  /** The latency of the last reply; null before the first one. */
  private usualMs: number | null = null;

  constructor(client: Client, address: string, onAnswer: () => void) {
    this.client = client;
    this.address = address;
    this.onAnswer = onAnswer;
  }

  /** Sends a request, unless one is in flight. */
  look(): void {
    if (!this.isAsking) void this.ask();
  }

  private async ask(): Promise<void> {
    this.isAsking = true;
    const askedAtMs = performance.now();
    const { askMs, distantMs, firstAnswerMs } = httpLimits;
    const patienceMs = this.usualMs === null ? firstAnswerMs : this.usualMs + askMs;
    // The timer only marks the node as late. The request goes on, and its answer is still used.
    const late = setTimeout(() => this.isLate(), patienceMs);
    try {
      const status = await askStatus(this.client, this.address, distantMs);
      this.usualMs = performance.now() - askedAtMs;
      this.isRefused = false;
      this.members = membersIn(status);
      this.lastStatus = liveStatus(status, this.traffic.add(status, performance.now()));
    } catch (error) {
      this.isRefused = accessErrorOf(error) !== null;
      const known = error instanceof UnavailableError ? errorText(error.nodes?.[0]) : null;
      const trouble = known === null ? (error as Error).message : `${known}.`;
      this.lastStatus = { ...unknownNode, trouble };
    }
    clearTimeout(late);
    this.isAsking = false;
    this.onAnswer();
  }

  /** Called when a reply is overdue. An earlier connection error is kept, because it says more. */
  private isLate(): void {
    if (this.lastStatus !== null && this.lastStatus.trouble !== null) return;
    this.lastStatus = { ...unknownNode, trouble: 'no answer yet.' };
    this.onAnswer();
  }
}

export const isAnswering = (watch: NodeWatch): boolean =>
  watch.lastStatus !== null && watch.lastStatus.trouble === null;

/** The last entry that the node has applied. */
export const appliedBy = ({ lastStatus }: NodeWatch): number => lastStatus?.log?.applied ?? -1;
