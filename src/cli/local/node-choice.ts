import type { Health } from '../../server/health-check.ts';

/** The interval of health checks. Timeouts count checks, so a pause of this process causes none. */
export const CHECK_MS = 100;
/** Followers become ready after their leader. This is how many checks they get for that. */
export const GRACE_CHECKS = 1000 / CHECK_MS;
/** After this many checks, a silent node counts as frozen. Its clients may then resend their writes, so a
 *  short stall must not be enough. */
export const FROZEN_CHECKS = 5000 / CHECK_MS;
/** Clients wait this many checks for the first election, which decides which nodes are followers. */
export const START_CHECKS = 10_000 / CHECK_MS;

/** The result of a check. A `silent` node hasn't answered it. */
export interface CheckedNode {
  readonly port: number;
  readonly state: Health['state'] | 'silent';
}

const isReady = ({ state }: CheckedNode): boolean => state === 'leader' || state === 'follower';

/**
 * Chooses the node that gets the relay's connections, and names nodes by their ports.
 *
 * - All connections go to one node. Programs such as Celery expect them to work or fail together.
 * - That node is a follower, which retries its clients' writes at the next leader, exactly once.
 * - It is kept while it is ready, and also while no other node is, as in an election.
 */
export class NodeChoice {
  /** The node for new connections; null if they have to wait. */
  target: number | null = null;
  private chosen: number | null = null;
  private checks = 0;
  /** For how many checks only other nodes than the chosen one have been ready. */
  private failedChecks = 0;
  /** For how many checks each silent node has been silent while another was ready. */
  private silentChecks: ReadonlyMap<number, number> = new Map();

  /** @param nodes the running nodes */
  update(nodes: readonly CheckedNode[], hasConnections: boolean): void {
    const ready = nodes.filter(isReady);
    const silent = nodes.filter(({ state }) => state === 'silent');
    const step = ready.length > 0 ? 1 : 0;
    this.silentChecks = new Map(
      silent.map(({ port }) => [port, (this.silentChecks.get(port) ?? 0) + step]),
    );
    const current = nodes.find(({ port }) => port === this.chosen);
    const follower = ready.find(({ state }) => state === 'follower');
    this.checks++;
    if (ready.length === 0) {
      if (this.chosen === null && this.checks < START_CHECKS) return;
      // An unready node waits for a leader, and then tells the client what is wrong.
      this.target = [current, ...nodes].find((node) => node?.state === 'unready')?.port ?? null;
    } else if (current !== undefined && isReady(current)) {
      this.choose(current.state === 'leader' && !hasConnections ? (follower ?? current) : current);
    } else {
      const isObvious = current === undefined && (follower !== undefined || nodes.length === 1);
      this.failedChecks++;
      if (isObvious || this.failedChecks >= GRACE_CHECKS) this.choose(follower ?? ready[0]!);
      else this.target = null;
    }
  }

  private choose({ port }: CheckedNode): void {
    this.chosen = port;
    this.target = port;
    this.failedChecks = 0;
  }

  /** The nodes whose connections have to be closed. A node that is only unready closes them itself, once
   *  it has answered their writes. */
  get frozen(): readonly number[] {
    return [...this.silentChecks].flatMap(([port, checks]) =>
      checks >= FROZEN_CHECKS ? port : [],
    );
  }
}
