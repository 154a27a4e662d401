import { concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { type Address, formatAddress } from '../../platform/network.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { MemberAddress } from '../reach.ts';
import { KnownNode, type NodeWatcher } from './known-node.ts';
import { Link } from './link.ts';
import { codeOf, isError, type RawReply, textOf } from './replies.ts';

const MEMBERS = encodeRequest(['GATEWAY', 'MEMBERS']);

/**
 * The addresses that the gateway probes: those of the members, and those that it was started with. A node
 * names the members only after a login, so the gateway reuses the latest login of one of its clients.
 */
export class Members {
  /** The members come first, because a given address may be that of a load balancer. */
  nodes: readonly KnownNode[] = [];
  /** The addresses that a node has named. */
  listed: readonly MemberAddress[] = [];
  private readonly given: readonly Address[];
  private readonly watcher: NodeWatcher;
  /** The `NodeReport.members` of the current list. */
  private hash = '';
  /** An AUTH command, or no bytes to try without one. Null if the last try was refused. */
  private login: Uint8Array | null = EMPTY_BYTES;
  private link: Link | null = null;

  constructor(given: readonly Address[], watcher: NodeWatcher) {
    this.given = given;
    this.watcher = watcher;
    this.use([]);
  }

  get areKnown(): boolean {
    return this.hash !== '';
  }

  /** Whether the request for the first list is in flight. */
  get isLearning(): boolean {
    return !this.areKnown && this.link?.isClosed === false;
  }

  /** Called when a node has accepted a client with this login. */
  loggedIn(login: Uint8Array): void {
    this.login = login;
  }

  /** Asks the node for the members, if it reports a different list. */
  refresh(node: KnownNode): void {
    const { login } = this;
    const hash = node.report?.members ?? this.hash;
    if (hash === this.hash || login === null || this.link?.isClosed === false) return;
    const link = new Link(node, { wake: () => {} });
    this.link = link;
    link.ask(concatBytes([login, MEMBERS]), login.length === 0 ? 1 : 2, (reply) => {
      if (link.owesReplies && !isError(reply)) return;
      link.close();
      if (!isError(reply)) this.learn(hash, reply);
      else if (/^(NOAUTH|WRONGPASS)$/.test(codeOf(reply)) && this.login === login)
        this.login = null;
    });
  }

  private learn(hash: string, reply: RawReply): void {
    try {
      this.use(JSON.parse(textOf(reply)));
      this.hash = hash;
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
    }
  }

  private use(members: readonly MemberAddress[]): void {
    const earlier = new Map(this.nodes.map((node) => [formatAddress(node.address), node]));
    const wanted = new Map([...members, ...this.given].map((one) => [formatAddress(one), one]));
    this.nodes = [...wanted].map(
      ([name, address]) => earlier.get(name) ?? new KnownNode(address, this.watcher),
    );
    this.listed = members;
    for (const [name, node] of earlier) if (!wanted.has(name)) node.close();
  }
}
