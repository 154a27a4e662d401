import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { defaultLimits } from '../../base/limits.ts';
import { CHECK_MS, NodeChoice } from './node-choice.ts';
import type { Supervisor } from './supervisor.ts';

const HOST = '127.0.0.1';
/** The most connections that wait for a node. The nodes limit all others. */
const WAITING_MAX = 1024;

type Nodes = Pick<Supervisor, 'checkHealth'>;

/**
 * The one address of a local cluster: a TCP load balancer in front of nodes that run with `--relayed`. It
 * copies bytes and parses none, so TLS, logins and limits are the business of the node.
 */
export class Relay {
  readonly port: number;
  private readonly nodes: Nodes;
  private readonly server: Server;
  private readonly choice = new NodeChoice();
  /** The clients that have no node yet. None of their bytes has been read. */
  private readonly waiting = new Set<Socket>();
  /** The other clients, each with the port of its node. */
  private readonly relayed = new Map<Socket, number>();
  private timer: NodeJS.Timeout | undefined;

  /** Opens the port. Its clients wait until `start`. @throws the operating system's error */
  static async listen(port: number, nodes: Nodes): Promise<Relay> {
    const relay = new Relay(port, nodes);
    await once(relay.server.listen(port, HOST), 'listening');
    return relay;
  }

  private constructor(port: number, nodes: Nodes) {
    this.port = port;
    this.nodes = nodes;
    const options = { allowHalfOpen: true, noDelay: true, pauseOnConnect: true };
    this.server = createServer(options, (client) => this.accept(client));
    // An error after the start concerns only one incoming connection.
    this.server.on('error', () => {});
  }

  start(): void {
    this.timer = setInterval(() => this.check(), CHECK_MS);
    this.check();
  }

  /** Takes no more clients. Those that have a node still get its replies. */
  stopListening(): void {
    clearInterval(this.timer);
    this.server.close();
    for (const client of this.waiting) client.destroy();
  }

  close(): void {
    this.stopListening();
    for (const client of this.relayed.keys()) client.destroy();
  }

  private check(): void {
    const { choice, relayed, waiting } = this;
    choice.update(this.nodes.checkHealth(), relayed.size > 0);
    for (const frozen of choice.frozen) {
      for (const [client, port] of relayed) if (port === frozen) client.destroy();
    }
    if (choice.target !== null) for (const client of waiting) this.dial(client, choice.target);
  }

  private accept(client: Socket): void {
    client.on('error', () => {});
    client.on('close', () => {
      this.waiting.delete(client);
      this.relayed.delete(client);
    });
    const { target } = this.choice;
    if (target === null) this.hold(client);
    else this.dial(client, target);
  }

  private hold(client: Socket): void {
    this.relayed.delete(client);
    const mayWait = this.server.listening && this.waiting.size < WAITING_MAX;
    if (mayWait && !client.destroyed) this.waiting.add(client);
    else client.destroy();
  }

  private dial(client: Socket, port: number): void {
    this.waiting.delete(client);
    this.relayed.set(client, port);
    const node = connect({ host: HOST, port, noDelay: true });
    const abandon = () => node.destroy();
    // The node may have died since the last check. It has got no byte, so another node can take over.
    const retry = () => this.hold(client.off('close', abandon));
    client.on('close', abandon);
    node.on('error', () => {}).on('close', retry);
    node.on('connect', () => {
      node.off('close', retry).on('close', () => hangUp(client));
      client.pipe(node).pipe(client);
    });
  }
}

/** Ends the connection of a client whose node has closed. Its input is discarded for a while, because a
 *  close with unread input is a reset, which could cost the client its last replies. */
function hangUp(client: Socket): void {
  if (client.destroyed) return;
  client.unpipe().resume();
  client.end(() => setTimeout(() => client.destroy(), defaultLimits.clientLingerMs).unref());
}
