import assert from 'node:assert/strict';
import { after } from 'node:test';
import { byteString, bytesOf, concatBytes } from '../../src/base/bytes/bytes.ts';
import type { Limits } from '../../src/base/limits.ts';
import { Gateway } from '../../src/gateway/gateway.ts';
import type { LogLine } from '../../src/platform/log.ts';
import type { Address, Network, Stream, StreamHandlers } from '../../src/platform/network.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { GATEWAY, identityAt } from '../../src/sim/programs/gateway-host.ts';
import { LendingNetwork } from '../replica/lending-network.ts';
import { type Node, SimClient, show, smallLimits, World } from '../replica/world.ts';

export interface Setup {
  readonly seed?: number;
  readonly limits?: Partial<Limits>;
  /** Called before anything starts. */
  readonly prepare?: (world: GatewayWorld) => void;
  /** Whether only the gateway runs, and the test starts the nodes. */
  readonly isBeforeNodes?: boolean;
}

/** The limits in which a gateway may differ from the nodes. */
interface OwnLimits {
  readonly clientsMax?: number;
}

/** What becomes of a request without a reply: it has run, it never arrives, or it arrives late. */
export type Fate = 'applied' | 'lost' | 'late';
export const FATES: readonly Fate[] = ['applied', 'lost', 'late'];
export const LATE_MS = 6000;
const REST_MS = 30_000;

/** Three nodes in memory, and a gateway to them. After the test, they must hold nothing for clients. */
export class GatewayWorld extends World {
  readonly gateway: Gateway;
  readonly gatewayProcess = new SimProcess(this.scheduler);
  readonly logs: LogLine[] = [];
  /** The addresses that the gateway starts with. */
  seeds: readonly Address[] = this.members;
  /** The number of connections that the gateway has dialed. */
  dials = 0;
  /** Sees everything that the gateway writes to a link, and may change it. */
  tap: (text: string, to: Node) => string = (text) => text;
  private programs = 0;
  private readonly gateways: Gateway[] = [];

  constructor({ seed = 1, limits, prepare, isBeforeNodes }: Setup = {}) {
    super(seed, 3, { ...smallLimits, ...limits });
    prepare?.(this);
    if (!isBeforeNodes) {
      this.startAll();
      this.elect();
      this.upgraded();
    }
    this.gateway = this.openGateway(GATEWAY, this.gatewayProcess, {});
    after(() => this.assertRest());
  }

  /** Ends all faults and clients. Then all places, loans and bytes must be returned. */
  private assertRest(): void {
    this.tap = (text) => text;
    this.network.healAll();
    this.gatewayProcess.resume();
    // A cut may have swallowed the reset of a connection.
    for (const { place } of this.nodes) this.network.keepAlive(place.host);
    for (const client of this.allClients) client.abandon();
    for (const node of this.nodes) {
      if (node.process === null) this.start(node);
      else node.process.resume();
    }
    const held = () => [
      ...this.gateways.flatMap((gateway) => [...gateway.leftovers(), ...gateway.linkLeftovers()]),
      ...this.nodes.flatMap(({ place, replica }) =>
        (replica?.service.leftovers() ?? []).map((what) => `${place.name}: ${what}`),
      ),
    ];
    for (let ms = 0; ms < REST_MS && held().length > 0; ms += 10) this.run(10);
    assert.deepEqual(held(), [], 'something is held after all clients have left');
  }

  /** Starts a further gateway. `program` reaches the first one, and `programAt` any. */
  addGateway(address: Address, own: OwnLimits = {}): Gateway {
    return this.openGateway(address, new SimProcess(this.scheduler), own);
  }

  private openGateway(address: Address, process: SimProcess, own: OwnLimits): Gateway {
    const { clientsMax = this.limits.clientsMax } = own;
    const network = new LendingNetwork(this.network.attach(address.host, process));
    const gateway = new Gateway({
      identity: identityAt(address),
      nodes: this.seeds.map(({ host, port }) => ({ host, port })),
      network: { connect: (to, handlers) => this.dial(network, to, handlers) },
      onLink: (stream, to) => this.tapLink(stream, to),
      clock: new SimClock(this.scheduler, process),
      random: this.scheduler.random.fork(),
      log: (line) => this.logs.push(line),
      onBug: (error) => {
        throw error;
      },
      limits: { ...this.limits, clientsMax },
    });
    this.gateways.push(gateway);
    network.listen(address, gateway.accept, () => gateway.start());
    this.run(300);
    return gateway;
  }

  private nodeAt({ host }: Address): Node {
    return this.nodes.find(({ place }) => place.host === host)!;
  }

  private dial(network: Network, address: Address, handlers: StreamHandlers): Stream {
    this.dials++;
    return network.connect(address, handlers);
  }

  private tapLink(stream: Stream, address: Address): void {
    const write = stream.write.bind(stream);
    stream.write = (bytes) => write(bytesOf(this.tap(byteString(bytes), this.nodeAt(address))));
  }

  /** Connects a program to the gateway, and runs these commands, which must succeed. */
  program(...lines: readonly string[]): Program {
    return this.programAt(GATEWAY, ...lines);
  }

  /** The same for any gateway or node. */
  programAt(address: Address, ...lines: readonly string[]): Program {
    const program = new Program(this, `program${++this.programs}`, address);
    for (const line of lines) assert.doesNotMatch(program.call(line), /^(-|\(closed)/, line);
    return program;
  }

  /** Runs a command at the leader, without the gateway. */
  direct(line: string): string {
    const client = this.client(this.elect());
    const reply = client.ask(...line.split(' '));
    client.end();
    return reply;
  }

  /** Takes all places of a node, with a client on each of many hosts. @returns those clients */
  fill(node: Node): readonly SimClient[] {
    const clients: SimClient[] = [];
    do clients.push(this.client(node));
    while (clients.at(-1)!.ask('PING') === '+PONG');
    return clients.slice(0, -1);
  }

  /** Runs until the gateway sends this word, and calls `act` just before. @returns the receiver */
  untilSent(word: string, act: (to: Node) => void = () => {}): Node {
    const { tap } = this;
    let receiver: Node | null = null;
    this.tap = (text, to) => {
      if (receiver === null && text.includes(`\n${word}\r`)) {
        receiver = to;
        act(to);
      }
      return tap(text, to);
    };
    assert.ok(
      this.reaches(() => receiver !== null, 15_000),
      `the gateway never sends ${word}`,
    );
    this.tap = tap;
    return receiver!;
  }

  /** Leaves the gateway's next request with this word without a reply. @returns its receiver */
  doubt(word: string, fate: Fate): Node {
    const { network, scheduler } = this;
    const node = this.untilSent(word, ({ place: { host } }) => {
      if (fate === 'applied') network.cutOneWay(host, GATEWAY.host);
      else if (fate === 'lost') network.cutOneWay(GATEWAY.host, host);
      else network.clogOneWay(GATEWAY.host, host, scheduler.nowMs + LATE_MS);
    });
    this.run(20);
    return node;
  }

  /** Drops the gateway's next request with this word. @returns what lets it arrive after all */
  holdBack(word: string): () => void {
    const { tap } = this;
    let held = '';
    this.tap = (text, to) => {
      if (!text.includes(`\n${word}\r`)) return tap(text, to);
      held = text;
      return '';
    };
    const late = this.client(this.untilSent(word));
    this.tap = tap;
    return () => late.raw(bytesOf(held));
  }

  /** Resets the connections between the gateway and a node, and allows new ones. */
  resetLinks({ place: { host } }: Node): void {
    this.network.breakOff(GATEWAY.host, host, () => true);
    this.network.heal(GATEWAY.host, host);
  }

  cutFromGateway({ place }: Node): void {
    this.network.cut(GATEWAY.host, place.host);
  }

  cutFromPeers(node: Node): void {
    for (const other of this.nodes)
      if (other !== node) this.network.cut(node.place.host, other.place.host);
  }

  /** Ends all faults, and runs until the gateway uses a leader that all nodes follow. */
  repair(): void {
    this.network.healAll();
    for (const node of this.nodes) {
      if (node.process === null) this.start(node);
      else node.process.resume();
    }
    const isWhole = () =>
      this.nodes.every(
        ({ replica }) => replica!.view.lastApplied === this.leader?.replica?.view.lastIndex,
      ) &&
      this.gateway.whyNotReady === null &&
      !this.gateway.stats.isForwarded;
    this.run(500);
    this.until(isWhole, 30_000);
  }
}

/** A client of the gateway. Its commands are lines with single spaces between the words. */
export class Program extends SimClient {
  private readonly cluster: World;
  private taken = 0;

  constructor(world: World, host: string, place: Address = GATEWAY) {
    super(world, host, { place }, place.port);
    this.cluster = world;
  }

  /** The replies that `take` hasn't returned yet. */
  get unread(): readonly string[] {
    return this.replies.slice(this.taken).map(show);
  }

  pipeline(...lines: readonly string[]): void {
    this.raw(concatBytes(lines.map((line) => encodeRequest(line.split(' ')))));
  }

  /** Runs until the next replies have arrived, and returns them in one line. */
  take(count = 1, withinMs = 5000): string {
    this.cluster.reaches(() => this.replies.length >= this.taken + count || this.closed, withinMs);
    const replies = this.unread.slice(0, count);
    this.taken += replies.length;
    if (replies.length < count) replies.push(this.closed ? '(closed)' : '(waiting)');
    return replies.join(' ');
  }

  call(...lines: readonly string[]): string {
    this.pipeline(...lines);
    return this.take(lines.length);
  }
}
