import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { SlowRelay } from '../../bench/servers/slow-relay.ts';
import { type ClientTls, connect } from '../../src/api/client.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { Writers } from '../../src/cli/demo/writers.ts';
import { GATEWAY_OFFSET } from '../../src/cli/local/local-ports.ts';
import { type NodeExit, Supervisor } from '../../src/cli/local/supervisor.ts';
import { formatAddress } from '../../src/client/address.ts';
import type { Client } from '../../src/client/client.ts';
import { UnknownOutcomeError } from '../../src/client/errors.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { type OpenGateway, openGateway } from '../../src/server/gateway/open-gateway.ts';
import { PEER_PORT_OFFSET, parseMembers } from '../../src/server/settings/member-addresses.ts';
import { explainFailures } from '../runner/evidence.ts';
import { until } from '../until.ts';
import { defaultProfile } from './default-profile.ts';
import { Endpoint } from './endpoint.ts';
import { startGateway } from './gateway/gateway-program.ts';
import { LinkProxy } from './link-proxy.ts';
import { type PortBlock, reservePorts } from './ports.ts';
import { type LibraryOptions, libraryOptions, type Profile, type User } from './profile.ts';
import { type Command, lastLines, type Program } from './program.ts';
import { STEADY_MS, USUAL_MS } from './timing.ts';

export interface ClusterOptions {
  /** By default that of the test file (default-profile.ts). */
  readonly profile?: Profile;
  /** The number of nodes: n1, n2, … Three by default. */
  readonly size?: number;
  /** Connects the nodes through a LinkProxy. */
  readonly proxied?: boolean;
  /** Members and clients reach the nodes through this relay. The cluster closes it. */
  readonly relay?: SlowRelay;
  /** `start` also serves a gateway in this process, at `gatewayPort`. */
  readonly withGateway?: boolean;
  /** STEADY_MS by default. */
  readonly electionTimeoutMs?: (name: string) => number;
  /** Additional flags of a node's `serve`. They override those of the profile. */
  readonly flags?: (name: string) => readonly string[];
  /** How clients connect to nodes whose `flags` name certificates of the test's own. */
  readonly tls?: ClientTls;
  /** Called with the cluster's directory before the first start. */
  readonly prepare?: (directory: string) => void;
  /**
   * The program for a node in the cluster's `directory`, asked at every start; null for
   * SMALL_DKVS.
   */
  readonly program?: (name: string, directory: string) => Command | null;
}

export interface GatewayOptions {
  /** `gatewayPort` by default. */
  readonly port?: number;
  readonly flags?: readonly string[];
  /** This build by default. */
  readonly dkvs?: Command;
}

/** The fields of STATUS that these tests use. */
export interface Status {
  readonly name: string;
  readonly role: 'leader' | 'follower' | 'candidate';
  readonly term: number;
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly lastIndex: number;
  readonly revision: number;
  readonly phase: string;
  readonly leader: string | null;
  readonly storage: 'ok' | 'full';
  /** What this build supports. The first release doesn't say it: 1. */
  readonly featureLevel?: number;
  /** What the cluster uses. */
  readonly clusterLevel?: number;
  /** Only on a leader. */
  readonly followers: readonly { readonly name: string; readonly matchIndex: number }[];
}

export interface Answer {
  readonly text: string;
  readonly afterMs: number;
}

/** `dkvs` with small log files, for the nodes of a cluster. */
export const SMALL_DKVS: Command = [
  process.execPath,
  fileURLToPath(new URL('small-log.js', import.meta.url)),
];

/** For tests of what the usual timeout achieves. The leader may change at any moment. */
export const USUAL_TIMING: ClusterOptions = { electionTimeoutMs: () => USUAL_MS };

/** With a proxy or relay, nodes listen this far above the ports that the others know. */
const BEHIND_PROXY = 10;
/** Of clients that shouldn't give up on a busy machine. */
const PATIENCE_MS = 120_000;
/** Short, so that a writer whose leader is frozen soon tries the next node. */
const WRITER_DEADLINE_MS = 1000;
/** Leaves processor time to the tests that run at the same time. */
const WRITER_PAUSE_MS = 2;

/**
 * Nodes in their own processes, with real files and sockets, and a client. If a test fails meanwhile, the
 * report shows the last lines of each node's log.
 */
export class Cluster extends Supervisor {
  readonly directory: string;
  readonly profile: Profile;
  /** Logged in as `admin`, if the profile has users. */
  readonly client: Client;
  /** Null without `proxied`. */
  readonly proxy: LinkProxy | null;
  /** The lines that each node has written to standard error. */
  readonly logs: ReadonlyMap<string, string[]>;
  /** How the last process of each node ended. */
  readonly exits: Map<string, NodeExit>;
  /** Loads must stop now. */
  isClosed = false;
  private readonly loads: Writers[] = [];
  private readonly gateways: Program[] = [];
  private readonly relay: SlowRelay | null;
  private ownGateway: OpenGateway | null = null;
  private readonly ports: PortBlock;
  private readonly tls: ClientTls | undefined;
  private readonly isOver: () => void;

  /** Starts all nodes; resolves after the first successful write, when all features of their
   *  builds can be used. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      await cluster.startAll();
      await cluster.firstWrite();
      await cluster.levelRaised();
      await cluster.setUp();
      if (options.withGateway) await cluster.openOwnGateway();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Like `start`, without starting a node. The user `app` exists only after `setUp`. */
  static async create(options: ClusterOptions = {}): Promise<Cluster> {
    const ports = await reservePorts();
    const { size = 3 } = options;
    const proxy = options.proxied === true ? await listenProxy(ports.first, size) : null;
    for (let port = ports.first; port < ports.first + size; port++) {
      for (const at of [port, port + PEER_PORT_OFFSET])
        await options.relay?.forward(at, at + BEHIND_PROXY);
    }
    return new Cluster(options, ports, proxy);
  }

  private constructor(options: ClusterOptions, ports: PortBlock, proxy: LinkProxy | null) {
    const { prepare, profile = defaultProfile(), relay = null, size = 3, tls } = options;
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-real-'));
    prepare?.(directory);
    const places = Array.from({ length: size }, (_, i) => `n${i + 1}=127.0.0.1:${ports.first + i}`);
    const members = parseMembers(places.join());
    const logs = new Map<string, string[]>(members.map(({ name }) => [name, []]));
    const exits = new Map<string, NodeExit>();
    super({
      members,
      directory,
      flags: ({ name, port, peerPort }) => [
        ...(proxy === null ? [] : [`--listen=127.0.0.1:${port}@${peerPort + BEHIND_PROXY}`]),
        ...(relay === null ? [] : [`--listen=127.0.0.1:${port + BEHIND_PROXY}`]),
        `--election-timeout=${options.electionTimeoutMs?.(name) ?? STEADY_MS}ms`,
        ...profile.nodeFlags,
        ...(options.flags?.(name) ?? []),
      ],
      program: (name) => {
        const program = options.program?.(name, directory) ?? SMALL_DKVS;
        return proxy?.around(members.findIndex((one) => one.name === name) + 1, program) ?? program;
      },
      onLogLine: (name, line) => logs.get(name)!.push(line),
      onExit: (name, exit) => exits.set(name, exit),
    });
    this.directory = directory;
    this.profile = profile;
    this.ports = ports;
    this.proxy = proxy;
    this.relay = relay;
    this.tls = tls;
    this.logs = logs;
    this.exits = exits;
    this.client = this.connect();
    const logOf = (name: string) => lastLines(`${name} logged last`, this.log(name));
    this.isOver = explainFailures(() => this.names.map(logOf).join('\n'));
  }

  get gatewayPort(): number {
    return this.ports.first + GATEWAY_OFFSET;
  }

  private async openOwnGateway(): Promise<void> {
    const { authority } = this.profile;
    this.ownGateway = await openGateway({
      nodes: this.members,
      tls: authority && { mode: 'required', files: { ca: authority.file } },
      listen: { host: '127.0.0.1', port: this.gatewayPort },
      listenTls: null,
      clientsMax: defaultLimits.clientsMax,
      log: () => {},
    });
    this.ownGateway.gateway.start();
  }

  /** Starts `dkvs gateway`. It ends with the cluster, at the latest. */
  async startGateway({
    port = this.gatewayPort,
    flags = [],
    dkvs,
  }: GatewayOptions = {}): Promise<Program> {
    const all = [...this.profile.gatewayFlags, ...flags];
    const gateway = await startGateway(this.addresses, port, all, dkvs);
    this.gateways.push(gateway);
    return gateway;
  }

  /** How a Redis client reaches a node. */
  atNode(name: string, user: User = 'app'): Endpoint {
    const { authority, logins } = this.profile;
    return new Endpoint(this.member(name).port, authority, logins?.[user]);
  }

  atNodes(user: User = 'app'): readonly Endpoint[] {
    return this.names.map((name) => this.atNode(name, user));
  }

  /** How a Redis client reaches a gateway, which has no TLS on loopback. */
  atGateway(user: User = 'app', port: number = this.gatewayPort): Endpoint {
    return new Endpoint(port, null, this.profile.logins?.[user]);
  }

  /** For `connect` of the client library. */
  libraryOptions(user: User = 'app'): LibraryOptions {
    return { ...libraryOptions(this.profile, user), ...(this.tls && { tls: this.tls }) };
  }

  /** The flags with which a command of `dkvs` reaches the nodes, as `admin`. */
  get cliFlags(): readonly string[] {
    return [`--connect=${this.addresses.join()}`, ...this.profile.cliFlags];
  }

  /** The same as variables, which the client library reads too. */
  get environment(): Readonly<Record<string, string>> {
    return { DKVS_CONNECT: this.addresses.join(), ...this.profile.cliEnvironment };
  }

  /** Replaces the ports of `dkvs cluster` in an example with the ports of this cluster. */
  withPorts(text: string): string {
    return text.replace(
      /\b70(0[123]|99)\b/g,
      (port) => `${Number(port) - 7001 + this.ports.first}`,
    );
  }

  private firstWrite(): Promise<void> {
    return this.insist(['SET', 'started', 'yes']);
  }

  /** Creates the users of the profile. */
  async setUp(): Promise<void> {
    for (const command of this.profile.setup) await this.insist(command);
  }

  /** The first leader may lose its office before it answers. */
  private async insist(command: readonly string[]): Promise<void> {
    const isLost = (error: unknown) => {
      if (error instanceof UnknownOutcomeError) return null;
      throw error;
    };
    await until(
      () => this.client.command(command).catch(isLost),
      () => `the reply to ${command[0]}`,
    );
  }

  /** A client with its own connections. */
  connect(deadlineMs: number = PATIENCE_MS, user: User = 'admin'): Client {
    return connect(this.addresses, { ...this.libraryOptions(user), deadlineMs });
  }

  /** Starts writers that remember every outcome. They stop with the cluster, at the latest. */
  startWriters(count: number, name: string): Writers {
    const writers = new Writers(() => this.connect(WRITER_DEADLINE_MS), count, {
      name,
      pauseMs: WRITER_PAUSE_MS,
    });
    this.loads.push(writers);
    writers.start();
    return writers;
  }

  /** Stops the writers, and fails unless the data matches what they were told. */
  async verify(writers: Writers): Promise<void> {
    await writers.stop();
    assert.deepEqual((await writers.verify(this.client)).faults, []);
  }

  address(name: string): string {
    return formatAddress(this.member(name));
  }

  /** Where a client reaches the node without the relay. */
  addressBehindRelay(name: string): string {
    return `127.0.0.1:${this.member(name).port + BEHIND_PROXY}`;
  }

  /** The id of a node in peer messages. */
  id(name: string): number {
    return this.members.indexOf(this.member(name)) + 1;
  }

  override pid(name: string): number {
    return super.pid(name)!;
  }

  /** Null if the node doesn't answer. */
  async status(name: string, deadlineMs: number = 2000): Promise<Status | null> {
    try {
      const bytes = await this.client.statusOf(this.address(name), { deadlineMs });
      return JSON.parse(Buffer.from(bytes).toString()) as Status;
    } catch {
      return null;
    }
  }

  /** The status of a node that runs. Waits for its answer, since a busy machine delays it. */
  async runningStatus(name: string): Promise<Status> {
    return await until(
      () => this.status(name),
      () => `the status of ${name}`,
    );
  }

  /** Waits until one of these nodes leads. Of several, the one with the latest term counts. */
  async leader(among: readonly string[] = this.names): Promise<string> {
    const find = async () => {
      const all = await Promise.all(among.map((name) => this.status(name)));
      const leaders = all.filter((status) => status?.role === 'leader');
      return leaders.sort((a, b) => b!.term - a!.term)[0]?.name ?? null;
    };
    return await until(find, () => `a leader among ${among.join(', ')}`);
  }

  /** Hands the leadership to this node. */
  async makeLeader(name: string): Promise<void> {
    const leads = async () => {
      const leader = await this.leader();
      if (leader !== name) await this.ask(leader, 'TRANSFER', name);
      return leader === name || null;
    };
    await until(leads, () => `${name} to lead`);
  }

  /** Waits until every node knows that the cluster has the feature level of their builds. It rises with
   *  the first heartbeats. */
  async levelRaised(): Promise<void> {
    const isRaised = async () => {
      const all = await Promise.all(this.names.map((name) => this.status(name)));
      const lowest = Math.min(...all.map((status) => status?.featureLevel ?? 1));
      return all.every((status) => status !== null && (status.clusterLevel ?? 1) >= lowest) || null;
    };
    await until(isRaised, () => 'the feature level');
  }

  /** Waits until these nodes have applied everything that is committed now. */
  async caughtUp(names: readonly string[] = this.names, patienceMs?: number): Promise<void> {
    const { commitIndex } = await this.runningStatus(await this.leader());
    for (const name of names) {
      await until(
        async () => ((await this.status(name))?.lastApplied ?? -1) >= commitIndex || null,
        () => `${name} catching up to ${commitIndex}; it said:\n${this.log(name)}`,
        patienceMs,
      );
    }
  }

  /** This node's own reply, without following redirects: `OK`, `"value"` or an error. */
  async ask(name: string, ...args: string[]): Promise<Answer> {
    const startedMs = performance.now();
    const command = this.client.commandTo(this.address(name), args, { deadlineMs: PATIENCE_MS });
    const text = await command.then(show, (error: Error) => error.message);
    return { text, afterMs: performance.now() - startedMs };
  }

  /** What a node has written to standard error. */
  log(name: string): string {
    return this.logs.get(name)!.join('\n');
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.ownGateway?.close();
    this.isOver();
    for (const writers of this.loads) writers.stop().catch(() => {});
    this.client.close();
    await Promise.all(this.gateways.map((gateway) => gateway.end('SIGKILL')));
    await this.killAll();
    this.proxy?.close();
    this.relay?.close();
    this.ports.release();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Runs `body` with a cluster. */
export async function withCluster(
  options: ClusterOptions,
  body: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await Cluster.start(options);
  try {
    await body(cluster);
  } finally {
    await cluster.close();
  }
}

function listenProxy(firstPort: number, size: number): Promise<LinkProxy> {
  return LinkProxy.listen(
    Array.from({ length: size }, (_, i) => {
      const known = firstPort + i + PEER_PORT_OFFSET;
      return { node: i + 1, known, target: known + BEHIND_PROXY };
    }),
  );
}

function show(value: RespValue): string {
  if (value.kind === 'bulk') return JSON.stringify(Buffer.from(value.bytes).toString());
  if (value.kind === 'simple' || value.kind === 'error') return value.text;
  return value.kind === 'integer' ? String(value.value) : value.kind;
}
