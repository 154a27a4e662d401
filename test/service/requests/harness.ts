import assert from 'node:assert/strict';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel, FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { INDEX_ZERO, index, nodeId, term } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import type { ReplicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import type { Address, StreamHandlers } from '../../../src/platform/network.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import type { Member } from '../../../src/raft/configuration.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import {
  newSettings,
  type OuterCommand,
  type RequestingClient,
  type RequestParts,
  type Services,
} from '../../../src/service/caller/client.ts';
import { profileOfClientPort } from '../../../src/service/caller/client-profile.ts';
import {
  defaultRequestTiming,
  type FollowerMode,
  type NodeOptions,
} from '../../../src/service/options.ts';
import { newRequest } from '../../../src/service/requests/new-request.ts';
import { Proposals } from '../../../src/service/requests/proposals.ts';
import { Request, type Requester } from '../../../src/service/requests/request.ts';
import { Router } from '../../../src/service/requests/router.ts';
import type { ServiceContext } from '../../../src/service/service-context.ts';

const CLUSTER_ID = 'a'.repeat(32);
/** The replies of a leader to the commands that set up a connection. */
export const GREETED = ['%1\r\n+proto\r\n:3', '+OK', `$40\r\n${CLUSTER_ID}00000001`, '+OK'];

export const member = (id: number): Member => {
  const name = `n${id}`;
  return { id: nodeId(id), name, host: name, port: 7001, peerPort: 17001 };
};

export const wordsOf = (command: string): Uint8Array[] => command.split(' ').map(bytesOf);

/** A reply, or that of a request, in one line. */
export function textOf(subject: Request | Reply): string {
  const reply = 'kind' in subject ? subject : subject.reply;
  if (reply === null) return 'unanswered';
  if ('text' in reply) return reply.text;
  if (reply.kind === 'array') return reply.items.map(textOf).join();
  if (reply.kind === 'bulk') return reply.bytes;
  return 'value' in reply ? String(reply.value) : reply.kind;
}

/**
 * The request routing and the state machine of node n2, which follows n1 at first. The test plays the
 * clients, the leader, the log and the clock, so it can produce any order of events.
 */
export class RequestHarness {
  usesSessions = true;
  nowMs = 0;
  /** The host of each connection that the node has opened. */
  readonly dialed: string[] = [];
  readonly machine = new StateMachine();
  /** The records that the node has appended as the leader. */
  readonly appended: Uint8Array[] = [];
  /** Why the log takes no entry although this node leads. */
  logRefusal: string | null = null;
  /** The round that a read gets; null: none can begin. */
  round: number | null = 1;
  readonly status = {
    currentTerm: 1,
    limits: defaultLimits,
    log: { clusterLevel: FEATURE_LEVEL },
    reads: { confirmed: 0, index: 0 },
  };
  readonly view = {
    self: member(2),
    leader: member(1) as Member | null,
    members: [1, 2, 3].map(member),
    voters: [1, 2, 3].map(member),
    suspects: [] as Member[],
    role: 'follower',
    phase: 'running',
    term: 1,
    clusterId: CLUSTER_ID,
    clusterLevel: FEATURE_LEVEL,
    elections: { leaders: 1 },
    storageSpace: 'ok',
    missingFile: null,
    reachableMembers: null,
    lastApplied: 1,
    stateAgeMs: 0 as number | null,
    progressAtMs: Number.NEGATIVE_INFINITY,
    ownWorkAtMs: Number.NEGATIVE_INFINITY,
    hopefulUntilMs: Number.POSITIVE_INFINITY,
    deposedAtMs: Number.POSITIVE_INFINITY,
    leaderFoundAtMs: 0,
    latencies: { answered() {} },
    levelBlockers: (): object[] => [],
    reachedAt: () => null,
    dialErrorOf: (_id: number): string | null => null,
    isConnectedTo: (_id: number): boolean => true,
    announcedBy: () => ({ client: null, sentinel: null }),
    log: {
      now: () => this.nowMs,
      timeMs: () => this.nowMs,
      leaderTimeMs: () => this.nowMs,
      hurryExpiry() {},
      growth: { lackSpaceFor: (): number[] => [], sparesLogFrom: (): boolean => false },
      raft: { status: this.status, beginRead: () => this.round },
      propose: (record: Uint8Array) => this.append(record),
    },
  };
  readonly proposals: Proposals;
  readonly router: Router;
  readonly services: Services<RequestParts>;
  readonly client: RequestingClient & Requester;
  private readonly follower: FollowerMode;
  handlers: StreamHandlers | null = null;
  private readonly commands = new Map<Request, string>();
  private readonly events: string[] = [];
  private readonly endOfTurn: (() => void)[] = [];
  private readonly sessionIds: string[] = [];
  private written = '';

  constructor(settings: Partial<NodeOptions> = {}) {
    const { machine, view } = this;
    const now = () => this.nowMs;
    const options = {
      name: 'n2',
      follower: 'proxy' as FollowerMode,
      limits: defaultLimits,
      raftTiming: defaultTiming,
      requestTiming: defaultRequestTiming,
      peerAuth: null,
      random: new Prng(1),
      clock: { now, soon: (callback: () => void) => this.endOfTurn.push(callback) },
      network: { connect: (to: Address, handlers: StreamHandlers) => this.dial(to, handlers) },
      ...settings,
    };
    this.follower = options.follower;
    this.client = this.newClient();
    const context = {
      options,
      machine,
      view,
      turns: { soon() {} },
      memory: { clientsBytesMax: Number.POSITIVE_INFINITY },
      traces: { nextSampleMs: Number.POSITIVE_INFINITY },
      slowLog: { begin() {}, ran() {} },
    } as unknown as ServiceContext;
    this.proposals = new Proposals(context.view, defaultRequestTiming);
    this.router = new Router(context, this.proposals);
    const { limits, peerAuth } = options;
    const services = { limits, machine, now, peerAuth, view };
    this.services = { ...services, router: this.router } as unknown as Services<RequestParts>;
    const level = unsealedRecord(encodeFeatureLevel(FEATURE_LEVEL));
    machine.apply(sealEntry(level, EntryType.FeatureLevel, term(1), index(1)));
  }

  /** @param fields replace those of a client that has just connected */
  newClient(fields: object = {}): RequestingClient & Requester {
    return {
      get requester() {
        return this;
      },
      profile: profileOfClientPort({ follower: this.follower }),
      settings: newSettings(),
      capabilities: { redirect: false, forward: false },
      identity: { forEntry: null, refusalTo: () => null },
      rejectedModes: { isSelectRefused: false },
      transaction: { isGuarded: false },
      counts: { entries: 0, reads: 0 },
      lastIndex: INDEX_ZERO,
      fallbackOf: (_request: Request, refusal: Reply) => refusal,
      violated: (invariant: string) => this.events.push(invariant),
      answered: (request: Request) => {
        this.events.push(`${this.commands.get(request)}: ${textOf(request).split(' ')[0]}`);
        this.router.answered(request);
      },
      ...fields,
    } as unknown as RequestingClient & Requester;
  }

  /** Makes the request for a command, without submitting it. */
  parse(command: string, client = this.client, outer: OuterCommand | null = null) {
    const args = wordsOf(command);
    const spec = resolveCommand(args) as ReplicatedCommand;
    return newRequest(client, this.services, spec, args, false, outer);
  }

  submit(command: string, client = this.client, outer: OuterCommand | null = null): Request {
    const request = this.parse(command, client, outer);
    assert.ok(request instanceof Request, textOf(request));
    this.commands.set(request, command);
    if (!this.usesSessions) request.leaveSession();
    const args = wordsOf(command);
    this.router.submit(request, resolveCommand(args) as ReplicatedCommand, args);
    return request;
  }

  /** Submits commands of one client, and lets them reach the leader. */
  forward(...commands: string[]): Request[] {
    const isConnected = this.handlers !== null;
    const requests = commands.map((command) => this.submit(command));
    if (!isConnected) this.open();
    this.takeSent();
    return requests;
  }

  /** The leader accepts the connection. */
  open(): void {
    this.handlers!.onOpen();
    this.written = '';
    this.replies(...GREETED);
  }

  /** The connection breaks, and the next one opens after the pause. */
  reconnect(): void {
    const { length } = this.dialed;
    this.handlers!.onClose('reset');
    this.pass(20);
    if (this.dialed.length > length) this.open();
  }

  replies(...lines: string[]): void {
    this.handlers!.onBytes(bytesOf(lines.map((line) => `${line}\r\n`).join('')));
  }

  /** @param id null: no leader is known */
  elect(id: number | null): void {
    this.view.leader = id === null ? null : member(id);
    this.view.role = id === 2 ? 'leader' : 'follower';
    this.router.leaderMayHaveChanged();
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.proposals.expire(this.nowMs);
    this.router.reads.expire(this.nowMs);
    if (this.router.nextDeadlineMs <= this.nowMs) this.router.expire(this.nowMs);
  }

  /** The record that the leader appends for a forwarded write. */
  copyOf({ record, sessionSlot }: Request): Uint8Array {
    return sessionSlot!.addToRecord(record, FEATURE_LEVEL);
  }

  /** Applies the next entry: a record, or the command of another node's client. */
  apply(what: Uint8Array | string): Reply {
    const record = typeof what === 'string' ? (this.parse(what) as Request).record : what;
    const { ownResults } = this.router.forwarder;
    ownResults.applying(record);
    const entry = sealEntry(record, EntryType.Command, term(1), index(++this.view.lastApplied));
    const reply = this.machine.apply(entry);
    ownResults.applied(reply);
    return reply;
  }

  /** Checks the replies to clients since the last check, each as `COMMAND: FIRST WORD`. */
  expectAnswers(...expected: string[]): void {
    assert.deepEqual(this.events.splice(0), expected);
  }

  /** Checks that these replies come after exactly this time. */
  expectAnswersAfter(ms: number, ...expected: string[]): void {
    this.pass(ms - 1);
    this.expectAnswers();
    this.pass(1);
    this.expectAnswers(...expected);
  }

  /** Checks the commands to the leader since the last check. Sessions are named S1, S2 and so on. */
  expectSent(...expected: string[]): void {
    assert.deepEqual(this.takeSent(), expected);
  }

  takeSent(): string[] {
    for (const callback of this.endOfTurn.splice(0)) callback();
    const text = this.written.replace(/[\da-f]{32}/g, (id) => {
      if (!this.sessionIds.includes(id)) this.sessionIds.push(id);
      return `S${this.sessionIds.indexOf(id) + 1}`;
    });
    this.written = '';
    const commands = text.split(/\*\d+(?=\r\n)/).slice(1);
    return commands.map((command) => command.replace(/\r\n\$\d+\r\n/g, ' ').trim());
  }

  private append(record: Uint8Array): number | string {
    if (this.view.role !== 'leader') return 'not-leader';
    return this.logRefusal ?? 1 + this.appended.push(record);
  }

  private dial({ host }: Address, handlers: StreamHandlers): object {
    this.dialed.push(host);
    this.handlers = handlers;
    const write = (bytes: Uint8Array) => {
      this.written += byteString(bytes);
    };
    return { bufferedBytes: 0, write, destroy() {} };
  }
}

/** A follower whose forwarded writes have no session, as when the cluster has no room for one. */
export function withoutSessions(settings: Partial<NodeOptions> = {}): RequestHarness {
  const harness = new RequestHarness(settings);
  harness.usesSessions = false;
  return harness;
}

export const limited = (limits: Partial<NodeOptions['limits']>): Partial<NodeOptions> => ({
  limits: { ...defaultLimits, ...limits },
});
