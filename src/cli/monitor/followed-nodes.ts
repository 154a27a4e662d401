import type { Client } from '../../client/client.ts';
import { askAll, type MemberReport, reachedAt } from '../../client/members/member-reports.ts';

/** Polls the members for their status. It follows membership changes, so it keeps working even after all
 *  nodes that the user named have been replaced. */
export class FollowedNodes {
  private readonly seeds: readonly string[];
  private members: readonly string[] = [];

  constructor(seeds: readonly string[]) {
    this.seeds = seeds;
  }

  async ask(client: Client, timeoutMs: number): Promise<readonly MemberReport[]> {
    const addresses = [...new Set([...this.seeds, ...this.members])];
    const reports = await askAll(client, addresses, timeoutMs);
    const answered = reports.some(({ status }) => status.role !== 'unreachable');
    if (answered) this.members = reports.map(({ status }) => reachedAt(status));
    return reports;
  }
}
