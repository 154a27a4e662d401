import type { Transport } from '../transport.ts';
import type { KnownNode } from './known-node.ts';
import { Line } from './line.ts';
import type { Nodes } from './nodes.ts';

/** The pause after all nodes have failed. */
const PAUSE_MS = 100;
/** A shorter outage isn't reported, because an election or a restart can take this long. */
const OUTAGE_MS = 5000;

/**
 * Provides a feed or a subscription with a line to a healthy node, one after the other. A line is closed
 * when its node hangs or is cut off (node-watch.ts). Its user then asks for the next one.
 */
export class LineKeeper {
  /** What went wrong last, with the node's address; empty if nothing has. */
  lastError = '';
  private readonly nodes: Nodes;
  private readonly transport: Transport;
  private readonly onOutage: (reason: string | null) => void;
  private line: Line | null = null;
  /** Whether the current line has delivered anything. */
  private hasServed = false;
  /** The nodes that were tried since a line last served. */
  private readonly tried = new Set<string>();
  /** The node to try next, because it has a leader; null: any. */
  private better: KnownNode | null = null;
  private outage: { readonly sinceMs: number; isReported: boolean } | null = null;
  private isClosed = false;
  private endPause: () => void = () => {};

  /** @param onOutage called with the reason when no node with a leader has served for five seconds, and
   *  with null when one does again */
  constructor(nodes: Nodes, transport: Transport, onOutage: (reason: string | null) => void) {
    this.nodes = nodes;
    this.transport = transport;
    this.onOutage = onOutage;
  }

  /** Closes the current line, and opens one to the next node. @returns null after `close` */
  async next(): Promise<Line | null> {
    const failed = this.release();
    if (failed !== null) this.noteError(failed.node, failed.connection.closeReason);
    if (!this.isClosed && this.choose() === undefined) {
      this.tried.clear();
      for (const node of this.nodes.all) if (this.mayBeHidden(node)) node.probe('members');
      await this.pause();
    }
    return this.isClosed ? null : this.open(this.choose()!);
  }

  /** Must be called when the line has delivered a useful reply, even one without events. */
  served(): void {
    const { line } = this;
    if (line === null) return;
    if (!this.hasServed) {
      this.hasServed = true;
      this.tried.clear();
      this.tried.add(line.node.name);
      // The program may have named only this node.
      line.node.probe('members');
    }
    if (line.node.state.hasLeader !== false) this.endOutage();
  }

  close(): void {
    this.isClosed = true;
    this.release();
    this.endPause();
  }

  /** Prefers members that are known to be healthy, and then nodes that were reached before. */
  private choose(): KnownNode | undefined {
    const { better, nodes, tried } = this;
    const left = nodes.all.filter((node) => !tried.has(node.name) && !this.mayBeHidden(node));
    const isHealthy = (node: KnownNode) =>
      node.answering !== null && node.state.hasLeader !== false && nodes.isMember(node);
    return better ?? left.find(isHealthy) ?? left.find(({ wasReached }) => wasReached) ?? left[0];
  }

  /** Behind a port-forward or a load balancer, the members' own addresses are often silent. A line would
   *  lose seconds at each, so a probe has to reach them first. */
  private mayBeHidden({ origin, wasReached }: KnownNode): boolean {
    return origin === 'discovered' && !wasReached && this.nodes.all.some(({ isAlias }) => isAlias);
  }

  private open(node: KnownNode): Line {
    const line = new Line(node, this.transport);
    this.line = line;
    this.hasServed = false;
    this.better = null;
    this.tried.add(node.name);
    this.nodes.watch.add(line.connection, node, {
      checked: (reason) => {
        if (reason !== null) this.noteError(node, reason);
        else if (this.hasServed) this.endOutage();
      },
      leaving: (better) => {
        this.better = better;
      },
    });
    return line;
  }

  private release(): Line | null {
    const { line } = this;
    this.line = null;
    if (line !== null) this.nodes.watch.remove(line.connection);
    line?.close();
    return line;
  }

  private pause(): Promise<void> {
    const { clock } = this.transport;
    return new Promise((resolve) => {
      const timer = clock.timer(clock.now() + PAUSE_MS, resolve);
      this.endPause = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  private noteError({ name }: KnownNode, reason: string): void {
    const nowMs = this.transport.clock.now();
    this.lastError = `${name}: ${reason}`;
    this.outage ??= { sinceMs: nowMs, isReported: false };
    if (this.outage.isReported || nowMs - this.outage.sinceMs < OUTAGE_MS) return;
    this.outage.isReported = true;
    this.onOutage(this.lastError);
  }

  private endOutage(): void {
    const wasReported = this.outage?.isReported;
    this.outage = null;
    if (wasReported) this.onOutage(null);
  }
}
