import { byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import { type Address, formatAddress } from '../../src/client/address.ts';
import type { Transport } from '../../src/client/transport.ts';
import type { Clock } from '../../src/platform/clock.ts';
import type {
  CloseReason,
  Listener,
  Network,
  Stream,
  StreamHandlers,
} from '../../src/platform/network.ts';
import { NOTHING_APPLIED } from '../../src/protocol/errors.ts';
import { noLeaderError } from '../../src/protocol/no-leader.ts';
import { RespWriter } from '../../src/protocol/resp/reply-writer.ts';

/** What a scripted node does with a command: text to send, `silence`, or `reset`. */
export type Script = (
  args: readonly string[],
  time: number,
) => string | typeof silence | typeof reset;
export const silence = Symbol('silence');
export const reset = Symbol('reset');

/** What a node replies that reaches the others, but knows of no leader. */
export const NO_LEADER = encoded(
  noLeaderError(
    { node: 'n1', term: 1, voters: 3, reached: null, isDiskFull: false, corrupt: [] },
    NOTHING_APPLIED,
  ),
);

function encoded(reply: Reply): string {
  const writer = new RespWriter();
  writer.hasDetails = true;
  writer.write(reply);
  let text = '';
  while (writer.length > 0) text += byteString(writer.take());
  return text;
}

type Health = 'up' | 'refused' | 'unreachable' | 'frozen';

/** One scripted node. Replies come in order, `delayMs` after the command arrived. */
export class FakeNode {
  health: Health = 'up';
  delayMs = 1;
  /** A distant node: every answer takes so much longer, and so does each step of a handshake. */
  roundTripMs = 0;
  /** To connect; 2 with TLS. */
  handshakes = 1;
  /** What it answers to CLIENT and HELLO, with which a connection begins. */
  greeting = '+OK\r\n';
  /** The port of the leader that it names; null: it has none; undefined: it doesn't know CLUSTER. */
  leader: number | null | undefined;
  /** The ports of the other members that it names. */
  others: readonly number[] = [];
  /** Its reply to CLUSTER MYID; null: it doesn't say. */
  id: string | null = null;
  readonly port: number;
  script: Script;
  /** Every command but the greeting and CLUSTER, as it arrived. */
  readonly received: string[] = [];
  connections = 0;
  readonly streams: Set<FakeStream> = new Set();

  constructor(port: number, script: Script) {
    this.port = port;
    this.script = script;
  }

  /** The reply to a subcommand of CLUSTER. */
  describe(subcommand: string): string {
    const { leader, others, port } = this;
    if (subcommand === 'MYID' && this.id !== null) return `$40\r\n${this.id}\r\n`;
    if (leader === undefined || subcommand === 'MYID') return '-ERR unknown command\r\n';
    const lines = [port, ...others].map((one) => {
      const role = one === (leader ?? port) ? 'master' : 'slave';
      return `id 127.0.0.1:${one}@1 ${one === port ? 'myself,' : ''}${role}\n`;
    });
    const text =
      subcommand === 'INFO' ? `cluster_state:${leader === null ? 'fail' : 'ok'}` : lines.join('');
    return `$${text.length}\r\n${text}\r\n`;
  }
}

/** Nodes, streams and timers in virtual time: nothing happens but in `run`. */
export class FakeCluster implements Transport, Network, Clock {
  readonly network: Network = this;
  readonly clock: Clock = this;
  private time = 0;
  private sequence = 0;
  private events: { at: number; sequence: number; run: (() => void) | null }[] = [];
  private readonly nodes: Map<string, FakeNode> = new Map();

  /** Adds a node at `127.0.0.1:port`. */
  node(port: number, script: Script): FakeNode {
    const node = new FakeNode(port, script);
    this.nodes.set(`127.0.0.1:${port}`, node);
    return node;
  }

  now(): number {
    return this.time;
  }

  wallMs(): number {
    throw new Error('the client needs no calendar');
  }

  listen(): Listener {
    throw new Error('the client listens to nothing');
  }

  random(): number {
    return 0.5;
  }

  soon(callback: () => void): void {
    this.timer(this.time, callback);
  }

  timer(atMs: number, callback: () => void): { cancel(): void } {
    const at = Math.max(atMs, this.time);
    const event = { at, sequence: this.sequence++, run: callback as (() => void) | null };
    this.events.push(event);
    return {
      cancel: () => {
        event.run = null;
      },
    };
  }

  connect(address: Address, handlers: StreamHandlers, timeoutMs = 500): Stream {
    const node = this.nodes.get(formatAddress(address));
    const stream = new FakeStream(this, node, handlers);
    if (node === undefined || node.health === 'refused') {
      this.timer(this.time + 1, () => stream.close('refused'));
    } else if (node.health === 'unreachable') {
      this.timer(this.time + timeoutMs, () => stream.close('unreachable'));
    } else if (node.roundTripMs > timeoutMs) {
      this.timer(this.time + timeoutMs, () => stream.close('unreachable'));
    } else {
      node.connections++;
      node.streams.add(stream);
      const { handshakes, roundTripMs } = node;
      this.timer(this.time + 1 + handshakes * roundTripMs, () => stream.open());
    }
    return stream;
  }

  /** Lets virtual time pass, with the promises of each instant settled before the next. */
  async run(untilMs: number): Promise<void> {
    for (;;) {
      await new Promise<void>((resolve) => setImmediate(resolve));
      this.events.sort((a, b) => a.at - b.at || a.sequence - b.sequence);
      const next = this.events[0];
      if (next === undefined || next.at > untilMs) break;
      this.events.shift();
      this.time = next.at;
      next.run?.();
    }
    this.time = untilMs;
  }

  /** Timers that are armed: none may be left when every command has ended. */
  get armed(): number {
    return this.events.filter((event) => event.run !== null).length;
  }
}

export class FakeStream implements Stream {
  private readonly cluster: FakeCluster;
  private readonly node: FakeNode | undefined;
  private readonly handlers: StreamHandlers;
  private state: 'connecting' | 'open' | 'closed' = 'connecting';
  private unread = '';
  private answerAt = 0;
  /** While it is high, the client must wait with other commands. */
  bufferedBytes = 0;
  /** What is written to it is lost, as in a partition. */
  deaf = false;
  isPaused = false;
  /** How many writes the client made: pipelined commands share one. */
  writes = 0;

  constructor(cluster: FakeCluster, node: FakeNode | undefined, handlers: StreamHandlers) {
    this.cluster = cluster;
    this.node = node;
    this.handlers = handlers;
  }

  open(): void {
    if (this.state !== 'connecting') return;
    this.state = 'open';
    this.handlers.onOpen();
  }

  write(bytes: Uint8Array): void {
    if (this.state !== 'open' || this.deaf) return;
    this.writes++;
    this.unread += byteString(bytes);
    for (let args = this.take(); args !== null; args = this.take()) this.answer(args);
  }

  drain(): void {
    this.bufferedBytes = 0;
    this.handlers.onDrain();
  }

  flush(): void {}
  end(): void {}

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  destroy(): void {
    if (this.state !== 'closed') this.cluster.soon(() => this.close('closed'));
  }

  close(reason: CloseReason): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.node?.streams.delete(this);
    this.handlers.onClose(reason);
  }

  private answer(args: readonly string[]): void {
    const node = this.node!;
    const isGreeting = args[0] === 'CLIENT' || args[0] === 'HELLO';
    // A node answers these at once, whatever it makes others wait for.
    const delayMs = isGreeting || args[0] === 'STATUS' || args[0] === 'CLUSTER' ? 1 : node.delayMs;
    const answerAt = this.cluster.now() + node.roundTripMs + delayMs;
    this.answerAt = Math.max(answerAt, this.answerAt);
    const say = (text: string) => {
      this.cluster.timer(this.answerAt, () => {
        const thaw = () => {
          if (this.state !== 'open') return;
          if (node.health !== 'frozen') this.handlers.onBytes(bytesOf(text));
          else this.cluster.timer(this.cluster.now() + 10, thaw);
        };
        thaw();
      });
    };
    if (isGreeting) {
      say(node.greeting);
      return;
    }
    if (args[0] === 'CLUSTER') {
      say(node.describe(args[1]!));
      return;
    }
    node.received.push(args.join(' '));
    const answer = node.script(args, this.cluster.now());
    if (answer === reset) this.cluster.timer(this.answerAt, () => this.close('reset'));
    else if (answer !== silence) say(answer);
  }

  private take(): string[] | null {
    const head = /^\*(\d+)\r\n/.exec(this.unread);
    if (head === null) return null;
    let at = head[0].length;
    const args: string[] = [];
    for (let i = 0; i < Number(head[1]); i++) {
      const length = /^\$(\d+)\r\n/.exec(this.unread.slice(at))!;
      at += length[0].length;
      args.push(this.unread.slice(at, at + Number(length[1])));
      at += Number(length[1]) + 2;
    }
    this.unread = this.unread.slice(at);
    return args;
  }
}

/** What STATUS says of the leader. */
export function statusReply(leader: string | null): string {
  const json = JSON.stringify({ leader });
  return `$${json.length}\r\n${json}\r\n`;
}

/** A node that leads: every command but the odd one is OK. */
export const leads: Script = ([name]) => {
  if (name === 'STATUS') return statusReply('n');
  return name === 'GET' ? '$1\r\nv\r\n' : '+OK\r\n';
};

/** A node that knows who leads. */
export const follows = (port: number): Script => {
  return ([name]) => (name === 'STATUS' ? statusReply('n') : `-REDIRECT 127.0.0.1:${port}\r\n`);
};
