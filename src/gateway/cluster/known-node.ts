import { leftoversOf } from '../../base/leftovers.ts';
import { OLDEST_LIVE_VERSION } from '../../base/log/feature-level.ts';
import type { Prng } from '../../base/prng.ts';
import type { Log } from '../../platform/log.ts';
import { type Address, formatAddress, type Stream } from '../../platform/network.ts';
import { DIAL_ERROR_TEXTS, TLS_ERROR_TEXTS } from '../../protocol/dial-error.ts';
import { errorCode, reasonIn, TOO_MANY_CLIENTS } from '../../protocol/errors.ts';
import type { NodeReport } from '../../protocol/gateway.ts';
import { DEAD_MS, SILENT_MS } from '../constants.ts';
import type { Reach } from '../reach.ts';
import { Connector, type ConnectorOwner } from './connector.ts';
import type { Dialer } from './dialed-trunk.ts';
import { Link, type LinkedNode } from './link.ts';
import { isError, isTemporary, type RawReply, textOf } from './replies.ts';
import { Silence } from './silence.ts';

const TOO_OLD = `it is older than DKVS ${OLDEST_LIVE_VERSION}: upgrade the nodes before this gateway`;
const NOT_A_NODE = 'it is not a DKVS node';
/** How a node without trunks answers their greeting. */
const UNKNOWN_REQUEST = /^(ERR unknown command|ERR syntax error|NOAUTH)/;
const OTHER_CLUSTER =
  'it belongs to a different cluster, as after a restore: restart the gateway to use that cluster';
const OWN_ADDRESS = 'that is this gateway: give it the client addresses of the nodes';
/** A gateway's errors quote the errors that it gets. Without a limit, two gateways could quote each other
 *  endlessly. */
const QUOTE_LENGTH_MAX = 300;

/** The `LeaderTracker`, as its nodes see it. */
export interface NodeWatcher extends Dialer {
  readonly random: Prng;
  readonly log: Log;
  readonly reach: Reach;
  /** GATEWAY PROBE, with the gateway's introduction. */
  probeRequest(): Uint8Array;
  /** The hash of the cluster's id; null until a node has reported one. */
  readonly id: string | null;
  /** See `TrackerOptions`. */
  readonly onLink: ((stream: Stream, to: Address) => void) | null;
  /** Called when a probe has ended. */
  probed(node: KnownNode): void;
}

interface Problem {
  readonly text: string;
  /** Whether the problem lasts until an operator fixes it. */
  readonly isLasting: boolean;
}

/** One address of a node, and what its probes have found. */
export class KnownNode implements LinkedNode, ConnectorOwner {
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
  /** The part of `silentMs` during which a probe was unanswered. */
  readonly silence: Silence;
  private readonly watcher: NodeWatcher;
  private readonly connector: Connector;
  private run: string | null = null;
  private probeLink: Link | null = null;
  /** Whether a probe was answered on the current probe link. */
  private hasProbeAnswered = false;
  /** For how long the current probe has waited for its trunk to open. */
  private openingMs = 0;
  /** The line with which the node has refused the last trunk, until the probe's link has closed. */
  private refusal: string | null = null;
  /** Whether its present silence has been logged. */
  private hasHung = false;
  /** Whether the last trunk has arrived at the gateway's own port. */
  private isOwnAddress = false;
  private isClosed = false;

  constructor(address: Address, watcher: NodeWatcher) {
    this.address = address;
    this.watcher = watcher;
    this.silence = new Silence(watcher.clock);
    this.connector = new Connector(watcher, watcher.random, this);
  }

  get answers(): boolean {
    return this.report !== null && this.silentMs < SILENT_MS;
  }

  /** Whether `tell` may be called. */
  get takesReports(): boolean {
    const { probeLink, report } = this;
    return (
      report?.takesReports === true && probeLink?.takesRequests === true && !probeLink.owesReplies
    );
  }

  /** Sends a request between two probes, and drops its reply. */
  tell(request: Uint8Array): void {
    this.probeLink?.tell(request, 1);
  }

  get hasClients(): boolean {
    return this.links.size > Number(this.probeLink !== null);
  }

  get hasPinnedLinks(): boolean {
    return [...this.links].some(({ isPinned }) => isPinned);
  }

  /** What the links to this node hold, apart from the probe's link. */
  leftovers(): string[] {
    const { trunk } = this.connector;
    return leftoversOf({
      links: this.links.size - Number(this.probeLink !== null),
      'links in the trunk': Math.max(0, (trunk?.linkCount ?? 0) - 1),
      'borrowed bytes': trunk?.sender.borrowedBytes ?? 0,
    }).map((what) => `${what} at ${formatAddress(this.address)}`);
  }

  connect(link: Link): Stream {
    this.links.add(link);
    const stream = this.connector.connect(link);
    this.watcher.onLink?.(stream, this.address);
    return stream;
  }

  forget(link: Link): void {
    this.links.delete(link);
    // A client may have opened a link just after `close`.
    if (this.isClosed && this.links.size === 0) this.connector.reset();
  }

  heard(): void {
    this.silence.heard();
    if (this.report !== null) this.silentMs = 0;
  }

  tick(elapsedMs: number): void {
    this.silentMs += elapsedMs;
    if (this.report !== null && this.silentMs >= DEAD_MS && !this.hasHung) {
      this.hasHung = true;
      this.log('warn', `hasn't answered for ${DEAD_MS / 1000} s`);
    }
    this.silence.tick(elapsedMs);
    this.connector.tick();
  }

  refused(line: string): void {
    if (this.probeLink !== null) this.refusal = line;
  }

  /** Called when the node accepts no connection. Closes the links that have received nothing yet. */
  unreachable(): void {
    for (const link of [...this.links])
      if (link !== this.probeLink && !link.hasReceived) link.close('unreachable');
  }

  trunkFailed(why: string): void {
    const address = formatAddress(this.address);
    this.watcher.log({
      level: 'warn',
      event: 'gateway-node',
      message: `Closed the connection to the node at ${address}, because ${why}`,
      fields: { address },
      change: { about: `connection ${address}`, state: why },
    });
  }

  /** Whether a client's first bytes are the greeting that was sent to this address. */
  recognizes(firstBytes: string): boolean {
    const isOwn = firstBytes.includes(this.connector.name);
    this.isOwnAddress ||= isOwn;
    return isOwn;
  }

  /** Closes the links of clients. @param includesPinned whether even those that can't move are closed */
  closeLinks(includesPinned: boolean): void {
    for (const link of [...this.links]) {
      const mayStay = link.isPinned && !link.owesReplies && !includesPinned;
      if (link !== this.probeLink && !mayStay) link.close();
    }
  }

  /** Gives up a trunk that doesn't open. The connector replaces an open one. */
  age(elapsedMs: number): void {
    if (this.connector.hasOpenTrunk || !this.probeLink?.owesReplies) return;
    this.openingMs += elapsedMs;
    if (this.openingMs > DEAD_MS) this.probeLink.close('silent');
  }

  probe(): void {
    this.probeLink ??= new Link(this, { wake: () => this.checkProbe() });
    if (this.probeLink.owesReplies) return;
    this.probeLink.ask(this.watcher.probeRequest(), 1, (reply) => this.answered(reply));
    this.openingMs = 0;
    this.silence.begin();
  }

  close(): void {
    this.isClosed = true;
    this.report = null;
    this.probeLink = null;
    this.closeLinks(true);
    this.connector.reset();
  }

  /** Handles a closed probe link. If a probe was answered on it, the close isn't a failure. */
  private checkProbe(): void {
    const { connector, hasProbeAnswered, isOwnAddress, probeLink, refusal, report } = this;
    const reason = probeLink?.closedBy ?? null;
    if (reason === null) return;
    this.probeLink = null;
    this.hasProbeAnswered = false;
    this.isOwnAddress = false;
    this.refusal = null;
    this.silence.end();
    if (refusal !== null) {
      if (refusal.startsWith('-')) this.failedWith(refusal.slice(1));
      else this.failed(NOT_A_NODE, true);
      return;
    }
    if (reason === 'silent') connector.reset();
    // A node that accepts connections but doesn't answer may be running a long script.
    if (hasProbeAnswered || (reason === 'silent' && report !== null)) return;
    if (isOwnAddress) this.failed(OWN_ADDRESS, true);
    else
      this.failed(DIAL_ERROR_TEXTS[reason], reason in TLS_ERROR_TEXTS && reason !== 'tls-failed');
  }

  private answered(reply: RawReply): void {
    const text = textOf(reply);
    const report = parseReport(text);
    this.hasProbeAnswered = true;
    this.silence.end();
    // A full node still serves its links. Without any, an old report could hide that it leads.
    if (text === TOO_MANY_CLIENTS && this.report !== null && this.hasClients) return;
    if (isError(reply)) this.failedWith(text);
    else if (report === null) this.failed(NOT_A_NODE, true);
    else if (isTooOld(report)) this.failed(TOO_OLD, true);
    else if (report.cluster === null) this.failed('it waits for the other members', false);
    else if (report.cluster !== (this.watcher.id ?? report.cluster))
      this.failed(OTHER_CLUSTER, true);
    else this.reported(report);
  }

  private reported(report: NodeReport): void {
    if (this.problem !== null || this.hasHung) this.log('info', 'answers');
    this.hasHung = false;
    this.problem = null;
    this.report = report;
    this.name = report.name;
    this.silentMs = 0;
    // A machine that reboots resets no connections, so idle links to its earlier process are still open.
    if (report.run !== (this.run ?? report.run)) this.closeLinks(true);
    this.run = report.run;
    this.watcher.probed(this);
  }

  /** @param error the node's answer to a greeting or a probe */
  private failedWith(error: string): void {
    const mayPass = error === TOO_MANY_CLIENTS || isTemporary(errorCode(error));
    if (UNKNOWN_REQUEST.test(error)) this.failed(TOO_OLD, true);
    else this.failed(reasonIn(error).slice(0, QUOTE_LENGTH_MAX), !mayPass);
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
    this.watcher.reach.report(this, {
      level,
      event: 'gateway-node',
      message: `The node at ${address} ${state}`,
      fields: { address },
      change: { about: `node ${address}`, state },
    });
  }
}

/** A report names no version, but this field came with the oldest supported one. */
const isTooOld = (report: Partial<NodeReport>): boolean => report.idleTimeoutMs === undefined;

function parseReport(text: string): NodeReport | null {
  try {
    const report = JSON.parse(text);
    return Number.isSafeInteger(report.term) && report.limits.entryBytesMax > 0 ? report : null;
  } catch {
    return null;
  }
}
