import type { Prng } from '../../base/prng.ts';
import type {
  Accept,
  Address,
  Listener,
  Network,
  Stream,
  StreamHandlers,
} from '../../platform/network.ts';
import { Link, type LinkShape } from './link.ts';
import type { PipeOptions } from './pipe.ts';
import type { SimProcess } from './process.ts';
import type { Scheduler } from './scheduler.ts';
import { SimStream } from './stream.ts';

export const defaultPipeOptions: PipeOptions = {
  delayMinMs: 0.05,
  delayMaxMs: 0.5,
  chunkBytesMax: 64 * 1024,
  windowBytes: 256 * 1024,
  splitChance: 0.5,
  longChance: 0,
  delayLongMs: 0,
  closingMs: 0,
};

const EPHEMERAL_PORT_FIRST = 49_152;

/** The network between all simulated hosts, with its faults. */
export class SimNetwork {
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly options: PipeOptions;
  /** Counts how often links were cut, healed or delayed. */
  changes = 0;
  /** A hook that returns the network which a process gets. It may wrap the simulated one. */
  between: (network: Network, host: string, process: SimProcess) => Network = (network) => network;
  private readonly drawnOptions: { -readonly [K in keyof PipeOptions]: PipeOptions[K] };
  private readonly usualOptions: PipeOptions;
  private readonly hosts = new Map<string, SimHost>();
  /** For each host, those that its packets don't reach. */
  private readonly cuts = new Map<string, Set<string>>();
  /** The hosts that neither send nor receive a packet (`pauseMachine`). */
  private readonly pausedMachines = new Set<string>();
  /** For each pair of hosts, until when the link between them delays all packets. */
  private readonly clogs = new Map<string, Map<string, number>>();
  /** The links with distance and limited bandwidth, by sender and receiver. */
  private readonly links = new Map<string, Map<string, Link>>();

  constructor(scheduler: Scheduler, options: PipeOptions = defaultPipeOptions) {
    this.scheduler = scheduler;
    this.random = scheduler.random.fork();
    this.usualOptions = options;
    this.drawnOptions = { ...options };
    this.options = this.drawnOptions;
  }

  /** From now on, all packets take this much longer than usual. */
  slowDown(byMs: number): void {
    this.drawnOptions.delayMinMs = this.usualOptions.delayMinMs + byMs;
    this.drawnOptions.delayMaxMs = this.usualOptions.delayMaxMs + byMs;
  }

  /** Gives the way from one host to these others a distance, and a bandwidth that they share. */
  shape(from: string, to: readonly string[], shape: LinkShape): void {
    const link = new Link(shape);
    const links = this.links.get(from) ?? new Map<string, Link>();
    for (const host of to) links.set(host, link);
    this.links.set(from, links);
  }

  /** Connects each pair of these hosts by a link of its own. */
  shapeAll(hosts: readonly string[], shape: LinkShape): void {
    for (const from of hosts) for (const to of hosts) this.shape(from, [to], shape);
  }

  /** Undoes `shape` for all links. */
  unshape(): void {
    this.links.clear();
  }

  link(from: string, to: string): Link | null {
    return this.links.size === 0 ? null : (this.links.get(from)?.get(to) ?? null);
  }

  /** From now on, no packet has a long delay. */
  calm(): void {
    this.slowDown(0);
    this.unshape();
    this.drawnOptions.longChance = 0;
  }

  /** Returns the network for one process on `host`. After `resetAll`, a restarted process replaces the
   *  old one. */
  attach(host: string, process: SimProcess): Network {
    const attached = new SimHost(this, host, process);
    this.hosts.set(host, attached);
    return this.between(attached, host, process);
  }

  /** Does what TCP's keep-alive would do at this host after some minutes. */
  keepAlive(host: string): void {
    for (const stream of [...(this.hosts.get(host)?.streams ?? [])]) stream.keepAlive();
  }

  /** Drops all packets between the two hosts until `heal`. */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  cutOneWay(from: string, to: string): void {
    this.changes++;
    const cuts = this.cuts.get(from);
    if (cuts === undefined) this.cuts.set(from, new Set([to]));
    else cuts.add(to);
  }

  /** Restores the link between two hosts. Open connections continue with TCP's next retransmission. */
  heal(a: string, b: string): void {
    this.healOneWay(a, b);
    this.healOneWay(b, a);
  }

  healOneWay(from: string, to: string): void {
    this.changes++;
    const cuts = this.cuts.get(from);
    if (cuts?.delete(to) === true && cuts.size === 0) this.cuts.delete(from);
  }

  healAll(): void {
    this.changes++;
    this.cuts.clear();
    this.clogs.clear();
    for (const host of this.pausedMachines) this.resumeMachine(host);
  }

  /**
   * Pauses a host's process together with its kernel, like a virtual machine, until `resumeMachine` or
   * `healAll`. A process that was only stopped finds its input waiting. This one gets it with each sender's
   * next retransmission, which can take as long again as the pause.
   */
  pauseMachine(host: string): void {
    this.changes++;
    this.pausedMachines.add(host);
    this.hosts.get(host)?.process.pause();
  }

  resumeMachine(host: string): void {
    if (!this.pausedMachines.delete(host)) return;
    this.changes++;
    this.hosts.get(host)?.process.resume();
  }

  /** Delays all packets in flight, and those sent later, until this time. */
  clogOneWay(from: string, to: string, untilMs: number): void {
    this.changes++;
    const clogs = this.clogs.get(from);
    if (clogs === undefined) this.clogs.set(from, new Map([[to, untilMs]]));
    else clogs.set(to, untilMs);
  }

  /**
   * Resets some connections between the two hosts on both sides, like a firewall that has lost its
   * state.
   * @param chosen decides for each connection.
   */
  breakOff(a: string, b: string, chosen: () => boolean): void {
    this.hosts.get(a)?.breakOff(b, chosen);
  }

  /** Refuses new connections to this host until the given time, although its process runs. */
  refuse(host: string, untilMs: number): void {
    const refusing = this.hosts.get(host);
    if (refusing !== undefined) refusing.refusesUntilMs = untilMs;
  }

  /**
   * Resets all connections of a host, and refuses new ones until another process listens. Call it
   * after killing the process.
   */
  resetAll(host: string): void {
    this.hosts.get(host)?.resetAll();
  }

  passes(from: string, to: string): boolean {
    const paused = this.pausedMachines;
    if (paused.size > 0 && (paused.has(from) || paused.has(to))) return false;
    return this.cuts.size === 0 || this.cuts.get(from)?.has(to) !== true;
  }

  cloggedUntilMs(from: string, to: string): number {
    return this.clogs.size === 0 ? 0 : (this.clogs.get(from)?.get(to) ?? 0);
  }

  /** The host with this name; undefined if there is none. */
  host(name: string): SimHost | undefined {
    return this.hosts.get(name);
  }

  delayMs(from: string, to: string): number {
    const { delayMinMs, delayMaxMs } = this.options;
    const distanceMs = this.link(from, to)?.oneWayMs ?? 0;
    return distanceMs + delayMinMs + this.random.float() * (delayMaxMs - delayMinMs);
  }
}

/** One host, with its listeners and its ends of connections. It is the `Network` of its process. */
export class SimHost implements Network {
  readonly world: SimNetwork;
  readonly name: string;
  readonly process: SimProcess;
  readonly listeners = new Map<number, SimListener>();
  readonly streams = new Set<SimStream>();
  /** New connections are refused until this time (`SimNetwork.refuse`). */
  refusesUntilMs = 0;
  /** Until this time the ports of a dead process are still open: see `PipeOptions.closingMs`. */
  closingUntilMs = 0;
  private nextPort = EPHEMERAL_PORT_FIRST;

  constructor(world: SimNetwork, name: string, process: SimProcess) {
    this.world = world;
    this.name = name;
    this.process = process;
  }

  listen(address: Address, accept: Accept, done: (error: string | null) => void): Listener {
    const port = address.port === 0 ? this.ephemeralPort() : address.port;
    const listener = new SimListener(this, { host: address.host, port }, accept);
    const taken = this.listeners.has(port);
    if (!taken) this.listeners.set(port, listener);
    this.later(() => done(taken ? 'EADDRINUSE' : null));
    return listener;
  }

  connect(address: Address, handlers: StreamHandlers): Stream {
    const stream = new SimStream(this, address.host, handlers);
    stream.connect(address.port, { host: this.name, port: this.ephemeralPort() });
    return stream;
  }

  resetAll(): void {
    const { scheduler, options } = this.world;
    this.closingUntilMs = scheduler.nowMs + options.closingMs;
    this.listeners.clear();
    for (const stream of [...this.streams]) stream.abandon();
  }

  breakOff(peerHost: string, chosen: () => boolean): void {
    for (const stream of [...this.streams]) {
      if (stream.peerHost === peerHost && chosen()) stream.breakOff();
    }
  }

  /** Calls the process back at this instant, but only after its current call has returned. */
  later(callback: () => void): void {
    this.process.soon(callback);
  }

  private ephemeralPort(): number {
    const port = this.nextPort;
    this.nextPort = port === 65_535 ? EPHEMERAL_PORT_FIRST : port + 1;
    return this.listeners.has(port) ? this.ephemeralPort() : port;
  }
}

/** A port on which a process accepts connections. */
export class SimListener implements Listener {
  readonly address: Address;
  readonly accept: Accept;
  private readonly host: SimHost;

  constructor(host: SimHost, address: Address, accept: Accept) {
    this.host = host;
    this.address = address;
    this.accept = accept;
  }

  get open(): boolean {
    return this.host.listeners.get(this.address.port) === this;
  }

  close(): void {
    if (this.open) this.host.listeners.delete(this.address.port);
  }
}
