import { copyAll } from '../../../base/long-loops.ts';
import type { Clock } from '../../../platform/clock.ts';
import type { RequestingClient, Services } from '../../caller/client.ts';
import type { Requester } from '../../requests/request.ts';
import type { ClientTurns, Socket } from './client-turns.ts';
import type { SessionQueue } from './session-queue.ts';

/** How often a delayed command checks whether the node can take it. */
const DELAY_CHECK_MS = 5;

export type Args = readonly Uint8Array[];

/** Tells whether a delay continues at this time. */
export type MustWait = (nowMs: number) => boolean;

/** A connection, as the reasons for waiting see it. */
export interface WaitingClient extends RequestingClient {
  readonly requester: Requester & { readonly owesReplies: boolean };
  readonly socket: Socket &
    RequestingClient['socket'] & { readonly isClosed: boolean; readonly mayBeReset: boolean };
}

export interface WaitingNode extends Services<'peerAuth' | 'router'> {
  readonly clock: Clock;
  readonly turns: ClientTurns;
  readonly clients: {
    readonly sessionQueue: SessionQueue;
    readonly ledger: { delaysTransaction(client: object): boolean };
  };
}

/**
 * The command that a connection has parsed, but can't start yet. Meanwhile it parses no other. The command
 * is *held* for its client's earlier commands (holds.ts), or *delayed* for its node (delays.ts). A delay
 * ends in a hold, and after that the command is dispatched again from the start.
 */
export class NextCommand {
  /** Only this class changes it. */
  state: 'none' | 'held' | 'delayed' = 'none';
  /** The length of its arguments. */
  bytes = 0;
  /** Only this class changes it. */
  args: Args = [];
  private readonly client: WaitingClient;
  private readonly node: WaitingNode;

  constructor(client: WaitingClient, node: WaitingNode) {
    this.client = client;
    this.node = node;
  }

  get exists(): boolean {
    return this.state !== 'none';
  }

  /** Whether it can't be dispatched yet. */
  get waits(): boolean {
    return this.state === 'held' ? this.client.requester.owesReplies : this.state === 'delayed';
  }

  /** Holds a command until all earlier ones are answered. @returns false if they already are */
  hold(args: Args): boolean {
    if (!this.client.requester.owesReplies) return false;
    this.put('held', copyAll(args)); // the input buffer will be reused
    return true;
  }

  /** Delays a command for as long as `mustWait` says. */
  delay(args: Args, mustWait: MustWait): void {
    const { clock } = this.node;
    this.put('delayed', copyAll(args));
    const check = () => {
      if (this.client.socket.isClosed) return;
      const nowMs = clock.now();
      if (mustWait(nowMs)) clock.timer(nowMs + DELAY_CHECK_MS, check);
      else this.endDelay();
    };
    clock.timer(this.node.now() + DELAY_CHECK_MS, check);
  }

  /** Delays a command until `endDelay` is called. @param args they must not change */
  beginDelay(args: Args): void {
    this.put('delayed', args);
  }

  /** @param args replace those of the command */
  endDelay(args: Args = this.args): void {
    this.take();
    this.put('held', args);
    this.node.turns.resumeLater(this.client.socket);
  }

  /** Removes the command. */
  take(): Args {
    const { args } = this;
    this.state = 'none';
    this.args = [];
    this.bytes = 0;
    return args;
  }

  private put(state: 'held' | 'delayed', args: Args): void {
    if (this.exists) this.client.requester.violated('two commands wait at once');
    this.state = state;
    this.args = args;
    this.bytes = args.reduce((sum, { length }) => sum + length, 0);
  }
}
