import type { LiveCluster, LiveLog, LiveNode } from '../live-cluster.ts';
import { follows, leaderOf } from '../state/roles.ts';
import { byId, setText } from './dom.ts';
import { type Act, NodeRow } from './node-row.ts';
import { Tapes } from './tapes.ts';

/** All nodes, one below the other, with a line from the leader to its followers. */
export class NodeList {
  private readonly list = byId('nodes');
  private readonly scaleText = byId('scale');
  private readonly tapes = new Tapes();
  private readonly rows = new Map<string, NodeRow>();
  /** The last known logs, because a node that is down can't be asked. */
  private readonly logs = new Map<string, LiveLog>();
  private readonly act: Act;

  constructor(act: Act) {
    this.act = act;
  }

  update(cluster: LiveCluster, nowMs: number): void {
    this.matchRows(cluster.nodes);
    for (const node of cluster.nodes) if (node.log !== null) this.logs.set(node.name, node.log);
    for (const node of cluster.nodes) this.rows.get(node.name)!.update(cluster, node);
    this.link(cluster);
    this.route(cluster);
    this.tapes.update(this.logs, nowMs);
    const entries = this.tapes.entriesPerCell;
    setText(
      this.scaleText,
      entries === 1
        ? 'One cell is one log entry, in slow motion'
        : `One cell is ${entries} log entries`,
    );
  }

  updateStats(cluster: LiveCluster): void {
    for (const node of cluster.nodes)
      this.rows.get(node.name)!.updateStats(cluster, node, this.logs);
  }

  /** Makes and removes rows, so that there is one for each node, in order. */
  private matchRows(nodes: readonly LiveNode[]): void {
    const names = nodes.map(({ name }) => name);
    for (const [name, row] of this.rows) {
      if (names.includes(name)) continue;
      row.element.remove();
      this.rows.delete(name);
      this.logs.delete(name);
      this.tapes.remove(name);
    }
    names.forEach((name, i) => {
      if (this.rows.has(name)) return;
      const row = new NodeRow(name, this.tapes.add(name), this.act);
      this.rows.set(name, row);
      this.list.insertBefore(row.element, this.list.children[i] ?? null);
    });
  }

  /**
   * Draws the line from the leader to its followers. It passes the rows of other nodes without touching
   * them.
   */
  private link(cluster: LiveCluster): void {
    const leader = leaderOf(cluster);
    const isLinked = cluster.nodes.map((node) => node === leader || follows(node, leader));
    const first = isLinked.indexOf(true);
    const last = isLinked.lastIndexOf(true);
    cluster.nodes.forEach((node, i) => {
      const { classList } = this.rows.get(node.name)!.element;
      classList.toggle('linked', isLinked[i]!);
      classList.toggle('link-up', first >= 0 && i > first && i <= last);
      classList.toggle('link-down', first >= 0 && i >= first && i < last);
    });
  }

  /** Draws the arrow from the gateway to the node that gets its commands. */
  private route({ gateway, nodes }: LiveCluster): void {
    const end = nodes.findIndex(({ name }) => name === gateway?.leader);
    byId('gateway').classList.toggle('routed', end >= 0);
    nodes.forEach((node, i) => {
      const { classList } = this.rows.get(node.name)!.element;
      classList.toggle('route-past', i < end);
      classList.toggle('route-end', i === end);
    });
  }
}
