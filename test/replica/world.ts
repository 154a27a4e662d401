import { byteString } from '../../src/base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { nodeId } from '../../src/base/log/ids.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import type { LogLine } from '../../src/platform/log.ts';
import type { Memory } from '../../src/platform/memory.ts';
import type { Address, Stream } from '../../src/platform/network.ts';
import type { HostStats } from '../../src/platform/process-stats.ts';
import type { Announced } from '../../src/protocol/announced.ts';
import { NONCE_BYTES } from '../../src/protocol/peer/peer-proof.ts';
import type { ReadLevel } from '../../src/protocol/read-level.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { decodeConfiguration, type Member } from '../../src/raft/configuration.ts';
import { defaultTiming } from '../../src/raft/timing.ts';
import type { TraceEvent } from '../../src/raft/trace.ts';
import type { Failure } from '../../src/replica/failure.ts';
import { Replica } from '../../src/replica/replica.ts';
import type { FollowerMode } from '../../src/service/options.ts';
import { openSimulatedNode } from '../../src/sim/open-simulated-node.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { SimDisk } from '../../src/sim/platform/disk.ts';
import { SimNetwork } from '../../src/sim/platform/network.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { Scheduler } from '../../src/sim/platform/scheduler.ts';
import { readReplies } from '../protocol/raw-replies.ts';
import { LendingNetwork } from './lending-network.ts';

const KIB = 1024;

/** Small bounds, so that segments roll and windows fill within a test. */
export const smallLimits: Limits = {
  ...defaultLimits,
  keyBytesMax: KIB,
  valueBytesMax: 16 * KIB,
  entryBytesMax: 40 * KIB,
  appendEntriesBytesMax: 16 * KIB,
  inflightMessagesMax: 8,
  inflightBytesMax: 64 * KIB,
  logWindowBytesMax: 32 * KIB,
  segmentBytes: 128 * KIB,
  batchBytesMax: 64 * KIB,
};

/** One member: its disk outlives its processes. */
export class Node {
  readonly member: Member;
  /** Where it is started next. */
  place: Member;
  disk: SimDisk;
  /** What its disk is asked for from now on takes so much longer. */
  diskDelayMs = 0;
  /** How far its time of day is ahead. */
  wallAheadMs = 0;
  /** What the build that is started next supports. */
  featureLevel = FEATURE_LEVEL;
  /** What it is started with next. */
  adminPassword: Uint8Array | null = null;
  adminUser = 'admin';
  prefersLeader = false;
  sentinelPort = 0;
  announced: Announced | undefined;
  /** The configuration that has added it to a running cluster. */
  joined: Uint8Array | null = null;
  /** With these, its next start counts as a process of its own. */
  host: HostStats | null = null;
  /** The memory of its next start; null: it has no limit. */
  memory: Memory | null = null;
  /** Whether its next start counts the memory of TLS. Nothing is encrypted. */
  hasTls = false;
  readonly logs: LogLine[] = [];
  readonly trace: TraceEvent[] = [];
  replica: Replica | null = null;
  process: SimProcess | null = null;
  clock: SimClock | null = null;
  failure: Failure | null = null;
  stopped = false;

  constructor(member: Member, disk: SimDisk) {
    this.member = member;
    this.place = member;
    this.disk = disk;
  }

  /** Of its current process. */
  get machine(): StateMachine {
    return (this.replica as unknown as { context: { machine: StateMachine } }).context.machine;
  }
}

class NodeClock extends SimClock {
  private readonly node: Node;

  constructor(scheduler: Scheduler, process: SimProcess, node: Node) {
    super(scheduler, process);
    this.node = node;
  }

  override wallMs(): number {
    return super.wallMs() + this.node.wallAheadMs;
  }
}

/** A cluster of real replicas on a simulated disk, network and clock, from one seed. */
export class World {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly nodes: Node[];
  /** Of the new cluster. */
  readonly members: readonly Member[];
  readonly limits: Limits;
  /** Of the nodes that are started from now on. */
  follower: FollowerMode = 'redirect';
  reads: ReadLevel = 'log';
  timing = defaultTiming;
  /** What the members prove to each other; null: nothing. */
  secret: Uint8Array | null = null;
  /** The secret before a change. */
  oldSecret: Uint8Array | null = null;
  /** The host of the clients that connect from now on; null: each has its own. */
  clientHost: string | null = null;
  /** All clients that have ever connected. */
  readonly allClients: Pick<SimClient, 'abandon'>[] = [];
  private clients = 0;

  constructor(seed: number, size: number, limits: Limits = smallLimits) {
    this.scheduler = new Scheduler(seed);
    this.network = new SimNetwork(this.scheduler);
    this.limits = limits;
    this.nodes = Array.from({ length: size }, (_, i) => {
      const name = `n${i + 1}`;
      return this.makeNode({ id: nodeId(i + 1), name, host: name, port: 7001, peerPort: 17001 });
    });
    this.members = this.nodes.map(({ member }) => member);
  }

  private makeNode(member: Member): Node {
    const node: Node = new Node(member, new SimDisk((callback) => this.diskLater(node, callback)));
    return node;
  }

  /** Starts a node that MEMBER ADD has added with this configuration. */
  join(configuration: Uint8Array, adminPassword: Uint8Array | null = null): Node {
    const node = this.makeNode(decodeConfiguration(configuration)!.members.at(-1)!);
    node.joined = configuration;
    node.adminPassword = adminPassword;
    this.nodes.push(node);
    this.start(node);
    return node;
  }

  /** The first members, at the addresses where they are now. */
  private get given(): readonly Member[] {
    return this.nodes.slice(0, this.members.length).map(({ place }) => place);
  }

  private diskLater({ diskDelayMs }: Node, callback: () => void): void {
    this.scheduler.after(diskDelayMs + 0.1 + this.scheduler.random.float() * 0.4, callback);
  }

  node(name: string): Node {
    return this.nodes.find((node) => node.member.name === name)!;
  }

  startAll(): void {
    for (const node of this.nodes) this.start(node);
  }

  start(node: Node): void {
    const { scheduler } = this;
    const process = new SimProcess(scheduler);
    const { host } = node.place;
    node.process = process;
    node.failure = null;
    node.stopped = false;
    const clock = new NodeClock(scheduler, process, node);
    node.clock = clock;
    const replica = openSimulatedNode(node.place, clock, scheduler.random, {
      name: node.member.name,
      members: node.joined === null ? this.given : decodeConfiguration(node.joined)!.members,
      ...(node.joined === null ? {} : { joined: node.joined }),
      disk: node.disk,
      network: new LendingNetwork(this.network.attach(host, process)),
      adminPassword: node.adminPassword,
      adminUser: node.adminUser,
      peerAuth: this.secret && {
        secret: this.secret,
        oldSecret: this.oldSecret,
        nonce: () => this.scheduler.random.bytes(NONCE_BYTES),
      },
      limits: this.limits,
      raftTiming: this.timing,
      prefersLeader: node.prefersLeader,
      follower: this.follower,
      sentinelPort: node.sentinelPort,
      announced: node.announced,
      hasTls: node.hasTls,
      reads: this.reads,
      featureLevel: node.featureLevel,
      ...(node.host === null ? {} : { host: node.host }),
      ...(node.memory === null ? {} : { memory: node.memory }),
      log: (line) => node.logs.push(line),
      trace: (event) => node.trace.push(event),
      onFatal: (failure) => {
        node.failure = failure;
        this.kill(node);
      },
    });
    if (replica instanceof Replica) {
      node.replica = replica;
      replica.start((error) => {
        if (error !== null) throw new Error(`${node.member.name}: ${error}`);
      });
    } else {
      node.failure = replica;
      node.process.kill();
      node.process = null;
    }
  }

  /** kill -9: the process is gone; what it had written stays in the page cache. */
  kill(node: Node): void {
    node.process?.kill();
    node.process = null;
    node.replica = null;
    node.disk.kill();
    this.network.resetAll(node.member.host);
  }

  /** The power goes: any subset of what was not synced is lost. */
  powerOff(node: Node): void {
    this.kill(node);
    node.disk.crash(this.scheduler.random);
  }

  /** Puts these files in the place of what the node had, while it is down. */
  restore(node: Node, image: ReadonlyMap<string, Uint8Array>): void {
    if (node.process !== null) throw new Error(`${node.member.name} is running`);
    node.disk = SimDisk.of(image, (callback) => this.diskLater(node, callback));
  }

  run(ms: number): void {
    this.scheduler.run(this.scheduler.nowMs + ms);
  }

  /** Runs until the condition holds. @throws if that takes longer than `withinMs` */
  until(done: () => boolean, withinMs = 5000): true {
    if (this.reaches(done, withinMs)) return true;
    throw new Error(`not within ${withinMs} ms: ${done}`);
  }

  /** The same for a condition that may never hold. @returns whether it did */
  reaches(done: () => boolean, withinMs = 5000): boolean {
    return this.scheduler.runUntil(done, this.scheduler.nowMs + withinMs);
  }

  /** The leader that the majority follows; null while there is none. */
  get leader(): Node | null {
    const leaders = this.nodes.filter((node) => node.replica?.view.role === 'leader');
    leaders.sort((a, b) => b.replica!.view.term - a.replica!.view.term);
    return leaders[0] ?? null;
  }

  get followers(): readonly Node[] {
    return this.nodes.filter((node) => node.replica !== null && node !== this.leader);
  }

  /** Runs until some node leads and has committed an entry of its term; returns it. */
  elect(): Node {
    const elected = () => {
      const replica = this.leader?.replica;
      return (
        replica !== null &&
        replica !== undefined &&
        replica.view.lastApplied === replica.view.lastIndex
      );
    };
    if (!this.reaches(elected)) throw new Error('no leader within 5 s');
    return this.leader!;
  }

  /** Runs until every node has applied the feature level of the cluster's builds. */
  upgraded(): void {
    const level = Math.min(...this.nodes.map(({ featureLevel }) => featureLevel));
    const isUpgraded = () => this.nodes.every((node) => node.machine.featureLevel === level);
    if (!this.reaches(isUpgraded)) throw new Error(`no feature level ${level} within 5 s`);
  }

  client(to: Node, port: number = to.place.port): SimClient {
    this.clients++;
    return new SimClient(this, this.clientHost ?? `client${this.clients}`, to, port);
  }
}

/** A client on a host of its own, speaking RESP by hand. */
export class SimClient {
  readonly replies: RespValue[] = [];
  closed = false;
  /** What has come since this was set, byte for byte; null: nobody wants to know. */
  heard: string | null = null;
  /** Called after a reply has come, or the stream is gone. */
  onChange: () => void = () => {};
  private readonly world: World;
  private readonly stream: Stream;
  private readonly read = readReplies((reply) => {
    this.replies.push(reply);
    this.onChange();
  });

  constructor(world: World, host: string, to: { readonly place: Address }, port: number) {
    this.world = world;
    world.allClients.push(this);
    const network = world.network.attach(host, new SimProcess(world.scheduler));
    this.stream = network.connect(
      { host: to.place.host, port },
      {
        onOpen: () => {},
        onBytes: (chunk) => this.onBytes(chunk),
        onEnd: () => this.stream.end(),
        onDrain: () => {},
        onClose: () => {
          this.closed = true;
          this.onChange();
        },
      },
    );
  }

  /** What the network hasn't taken yet. */
  get unsentBytes(): number {
    return this.stream.bufferedBytes;
  }

  send(...args: readonly (string | Uint8Array)[]): void {
    this.stream.write(encodeRequest(args));
  }

  /** Typed, not encoded. */
  type(line: string): void {
    this.stream.write(Uint8Array.from(`${line}\r\n`, (char) => char.charCodeAt(0)));
  }

  raw(bytes: Uint8Array): void {
    this.stream.write(bytes);
  }

  end(): void {
    this.stream.end();
  }

  /** Leaves without a word, and hears nothing more. */
  abandon(): void {
    this.onChange = () => {};
    this.stream.destroy();
  }

  pause(): void {
    this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
  }

  /** Sends one command and runs the world until it is answered. */
  ask(...args: readonly (string | Uint8Array)[]): string {
    const before = this.replies.length;
    this.send(...args);
    if (!this.world.reaches(() => this.replies.length > before || this.closed)) {
      throw new Error(`no answer to ${args[0]} within 5 s`);
    }
    const reply = this.replies[before];
    return reply === undefined ? '(closed)' : show(reply);
  }

  private onBytes(chunk: Uint8Array): void {
    if (this.heard !== null) this.heard += byteString(chunk);
    this.read(chunk);
  }
}

/** Adds a node by MEMBER ADD and starts it. */
export function add(world: World, client: SimClient, name: string, ...options: string[]): Node {
  let shown = '';
  const ask = () => {
    shown = client.ask('MEMBER', 'ADD', name, `${name}:7001`, ...options);
    return !shown.startsWith('-TRYAGAIN');
  };
  if (!world.reaches(ask)) throw new Error(shown);
  const reply = client.replies.at(-1)!;
  const configuration = reply.kind === 'array' ? reply.items[1] : undefined;
  if (configuration?.kind !== 'bulk') throw new Error(shown);
  return world.join(configuration.bytes);
}

/** A reply in one line: `+OK`, `$hello`, `:3`, `(nil)`, `-ERR …`, `[…]`, `~[…]`, `>[…]`,
 *  `{…=…}`, and `=` before a text. */
export function show(reply: RespValue): string {
  switch (reply.kind) {
    case 'simple':
      return `+${reply.text}`;
    case 'error':
      return `-${reply.text}`;
    case 'integer':
      return `:${reply.value}`;
    case 'double':
      return `,${reply.value}`;
    case 'bulk':
      return `$${byteString(reply.bytes)}`;
    case 'null':
      return '(nil)';
    case 'array':
      return `[${reply.items.map(show).join(' ')}]`;
    case 'push':
      return `>[${reply.items.map(show).join(' ')}]`;
    case 'set':
      return `~[${reply.items.map(show).join(' ')}]`;
    case 'map':
      return `{${reply.entries.map(([key, value]) => `${show(key)}=${show(value)}`).join(' ')}}`;
    case 'verbatim':
      return `=${byteString(reply.bytes)}`;
    default:
      return reply.kind;
  }
}
