import type { Log } from '../../platform/log.ts';
import { type Address, formatAddress, type Network, type Stream } from '../../platform/network.ts';
import { DIAL_ERROR_TEXTS, TLS_ERROR_TEXTS } from '../../protocol/dial-error.ts';
import { reasonIn, TOO_MANY_CLIENTS } from '../../protocol/errors.ts';
import type { NodeReport } from '../../protocol/gateway.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { CONNECT_MS, DEAD_MS, SILENT_MS } from '../constants.ts';
import { Link } from './link.ts';
import { codeOf, isError, isTemporary, type RawReply, textOf } from './replies.ts';

const PROBE = encodeRequest(['GATEWAY', 'PROBE']);

const TOO_OLD = 'it is older than DKVS 0.14: upgrade the nodes to use a gateway';
const OTHER_CLUSTER =
  'it belongs to a different cluster, as after a restore: restart the gateway to use that cluster';

/** What a node needs of the `Cluster`. */
export interface NodeWatcher {
  readonly network: Pick<Network, 'connect'>;
  readonly log: Log;
  /** The hash of the cluster's id; null until a node has reported one. */
  readonly id: string | null;
  /** Called when a probe has ended. */
  probed(node: KnownNode): void;
}

interface Problem {
  readonly text: string;
  /** Whether only an operator can end it. */
  readonly isLasting: boolean;
}

/** One address of a node, and what its probes have found. */
export class KnownNode {
  readonly address: Address;
  /** The open links, including the probe's. */
  readonly links: Set<Link> = new Set();
  /** The last answer to a probe; null before the first, and while there is a problem. */
  report: NodeReport | null = null;
  problem: Problem | null = null;
  /** The name in the last report, even if the node has failed since. */
  name: string | null = null;
  /** For how long the node has sent nothing. A pause of the gateway doesn't count. */
  silentMs = 0;
  private readonly watcher: NodeWatcher;
  private run: string | null = null;
  private probeLink: Link | null = null;
  private hasProbeAnswered = false;

  constructor(address: Address, watcher: NodeWatcher) {
    this.address = address;
    this.watcher = watcher;
  }

  get answers(): boolean {
    return this.report !== null && this.silentMs < SILENT_MS;
  }

  get hasClients(): boolean {
    return this.links.size > Number(this.probeLink !== null);
  }

  connect(link: Link): Stream {
    this.links.add(link);
    return this.watcher.network.connect(this.address, link, CONNECT_MS);
  }

  heard(): void {
    if (this.report !== null) this.silentMs = 0;
  }

  /** Closes the links of clients. @param includesPinned whether even those that can't move are closed */
  closeLinks(includesPinned: boolean): void {
    for (const link of [...this.links])
      if (link !== this.probeLink && (includesPinned || !link.isPinned)) link.close();
  }

  /** Closes the links that are stuck. */
  age(elapsedMs: number): void {
    if (this.answers) for (const link of this.links) link.age(elapsedMs);
    else this.probeLink?.age(elapsedMs);
  }

  probe(): void {
    this.probeLink ??= new Link(this, { wake: () => this.checkProbe() });
    if (!this.probeLink.owesReplies)
      this.probeLink.ask(PROBE, 1, (reply) => this.answered(reply), DEAD_MS);
  }

  close(): void {
    this.report = null;
    this.probeLink = null;
    this.closeLinks(true);
  }

  /** A probe that has worked is only replaced: its end says nothing about the node. */
  private checkProbe(): void {
    const reason = this.probeLink?.closedBy ?? null;
    if (reason === null) return;
    const { hasProbeAnswered, report } = this;
    this.probeLink = null;
    this.hasProbeAnswered = false;
    // A node that accepts connections but doesn't answer may be running a long script.
    if (hasProbeAnswered || (reason === 'silent' && report !== null)) return;
    this.failed(DIAL_ERROR_TEXTS[reason], reason in TLS_ERROR_TEXTS && reason !== 'tls-failed');
  }

  private answered(reply: RawReply): void {
    const text = textOf(reply);
    const isFull = text === TOO_MANY_CLIENTS;
    const report = parseReport(text);
    this.hasProbeAnswered = true;
    if (isFull && this.report !== null) return;
    if (/^(ERR unknown command|NOAUTH)/.test(text)) this.failed(TOO_OLD, true);
    else if (isError(reply)) this.failed(reasonIn(text), !isFull && !isTemporary(codeOf(reply)));
    else if (report === null) this.failed('it is not a DKVS node', true);
    else if (report.cluster === null) this.failed('it waits for the other members', false);
    else if (report.cluster !== (this.watcher.id ?? report.cluster))
      this.failed(OTHER_CLUSTER, true);
    else this.reported(report);
  }

  private reported(report: NodeReport): void {
    if (this.problem !== null) this.log('info', 'answers');
    this.problem = null;
    this.report = report;
    this.name = report.name;
    this.silentMs = 0;
    // After a reboot, nothing has reset the links that only wait.
    if (report.run !== (this.run ?? report.run)) this.closeLinks(true);
    this.run = report.run;
    this.watcher.probed(this);
  }

  private failed(text: string, isLasting: boolean): void {
    if (text !== this.problem?.text)
      this.log(isLasting ? 'error' : 'warn', `can't be used: ${text}`);
    this.problem = { text, isLasting };
    this.report = null;
    this.watcher.probed(this);
  }

  private log(level: 'info' | 'warn' | 'error', state: string): void {
    const address = formatAddress(this.address);
    this.watcher.log({
      level,
      event: 'gateway-node',
      message: `The node at ${address} ${state}`,
      fields: { address },
      change: { about: `node ${address}`, state },
    });
  }
}

function parseReport(text: string): NodeReport | null {
  try {
    const report = JSON.parse(text);
    return Number.isSafeInteger(report.term) && report.limits.entryBytesMax > 0 ? report : null;
  } catch {
    return null;
  }
}
