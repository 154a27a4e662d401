import type { Term } from '../../base/log/ids.ts';
import {
  EXAMINED_BYTES_MAX,
  type Keys,
  keysWrittenBy,
} from '../../protocol/commands/written-keys.ts';
import { requestLimits } from '../../protocol/resp/request-parser.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Services } from '../caller/client.ts';
import type { Requester } from '../requests/request.ts';
import type { ClientInput } from './client-input.ts';
import type { NextCommand } from './waits/next-command.ts';

/** A follower can't see later writes at other nodes, so its orphans run only for this long. */
const ORPHAN_AT_FOLLOWER_MS = 1000;

interface Owner {
  readonly requester: Requester;
  readonly dispatcher: { readonly next: NextCommand };
}

/**
 * The commands that have arrived from a client, but haven't started. They still run if the client closes.
 * If its connection breaks too, it is an *orphan*, whose commands are dropped once they could undo a
 * newer write.
 */
export class RemainingCommands {
  private readonly client: Owner;
  private readonly node: Services<'router'>;
  private readonly input: ClientInput;
  private orphaned: { readonly term: Term; readonly atMs: number } | null = null;

  constructor(client: Owner, node: Services<'router'>, input: ClientInput) {
    this.client = client;
    this.node = node;
    this.input = input;
  }

  get exist(): boolean {
    return this.input.unparsedBytes > 0 || this.client.dispatcher.next.exists;
  }

  get areOrphaned(): boolean {
    return this.orphaned !== null;
  }

  /** After an election, the client may have continued at a different node. */
  get areTooLate(): boolean {
    const { client, node, orphaned } = this;
    if (orphaned === null) return false;
    const { role, term } = node.view;
    if (orphaned.term !== term || node.router.closedClients.isOvertaken(client.requester))
      return true;
    return role !== 'leader' && node.now() > orphaned.atMs + ORPHAN_AT_FOLLOWER_MS;
  }

  /** Called when the client has closed its side. */
  watch(): void {
    if (this.exist) this.node.router.closedClients.add(this.client.requester, () => this.keys());
  }

  unwatch(): void {
    this.node.router.closedClients.delete(this.client.requester);
  }

  orphan(nowMs: number): void {
    this.orphaned = { term: this.node.view.term, atMs: nowMs };
  }

  private keys(): Keys {
    const { next } = this.client.dispatcher;
    const isLong = this.input.unparsedBytes + next.bytes > EXAMINED_BYTES_MAX;
    const rest = isLong ? null : this.input.peek();
    if (rest === null) return 'all';
    const input = next.exists ? [encodeRequest(next.args), ...rest] : rest;
    return keysWrittenBy(input, requestLimits(this.node.limits));
  }
}
