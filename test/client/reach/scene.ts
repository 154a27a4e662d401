import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import { Client, type ClientOptions } from '../../../src/client/client.ts';
import { clientOptions, Database } from '../../../src/client/database/database.ts';
import type { Login } from '../../../src/client/transport.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import type { Address, Network, Stream, StreamHandlers } from '../../../src/platform/network.ts';
import { defaultTiming, type RaftTiming } from '../../../src/raft/timing.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { type Node, smallLimits, World } from '../../replica/world.ts';
import { watch } from '../test-world.ts';

const TIMEOUT_MS = 10_000;

/** The limits of a real node, with the smallest log that can hold any value. */
export const largeLimits: Limits = {
  ...defaultLimits,
  batchBytesMax: defaultLimits.entryBytesMax + 2048,
  segmentBytes: defaultLimits.entryBytesMax + 4096,
};

interface SceneOptions {
  readonly follower?: FollowerMode;
  readonly limits?: Limits;
  readonly timing?: RaftTiming;
  /** Changes each node before its start. */
  readonly prepare?: (node: Node) => void;
}

/** Three simulated nodes with the timing of real ones, and programs that use the library. */
export class Scene {
  readonly world: World;
  /** The hosts of the programs. */
  readonly hosts: string[] = [];
  /** Where a connection of a program really leads, as through a port-forward. */
  route: (address: Address) => Address = (address) => address;
  /** How many bytes the programs have written. */
  sentBytes = 0;
  /** How many bytes have arrived for them. */
  receivedBytes = 0;
  /** How often the NAT has forgotten its connections. */
  private natResets = 0;
  private readonly databases: Database[] = [];
  private hasProgramRun = false;

  constructor({
    follower = 'redirect',
    limits = smallLimits,
    prepare,
    timing = defaultTiming,
  }: SceneOptions = {}) {
    installNodeNative();
    const world = new World(1, 3, limits);
    world.follower = follower;
    world.timing = timing;
    world.secret = new Uint8Array(32).fill(7);
    for (const node of world.nodes) prepare?.(node);
    world.startAll();
    world.elect();
    world.upgraded();
    world.run(200);
    this.world = world;
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs;
  }

  /** Starts a program on a host of its own. By default it is given only the leader's address. */
  connect(options: Partial<ClientOptions> = {}, login: Login | null = null): Database {
    const { leader, scheduler } = this.world;
    const name = `program${this.hosts.length + 1}`;
    const process = new SimProcess(scheduler, {
      ran: () => {
        this.hasProgramRun = true;
      },
      threw: (thrown) => {
        throw thrown;
      },
    });
    const own = this.world.network.attach(name, process);
    const network: Network = {
      listen: () => assert.fail('a client listens to nothing'),
      connect: (address, handlers) => this.throughNat(own, this.route(address), handlers),
    };
    const clock = new SimClock(scheduler, process);
    const random = scheduler.random.fork();
    const client = new Client(
      { network, clock, maintenanceClock: clock, login, random: () => random.float() },
      {
        ...clientOptions,
        nodes: [leader!.member],
        reads: 'index',
        deadlineMs: TIMEOUT_MS,
        ...options,
      },
    );
    let owners = 0;
    const host = {
      newOwner: () => `${name}:${++owners}`,
      leaseClock: clock,
      newAbort: () => new AbortController(),
      newAsyncContext: () => new AsyncLocalStorage(),
      warn: () => {},
      keepRunning: () => () => {},
    };
    this.hosts.push(name);
    this.databases.push(new Database(client, host, TIMEOUT_MS));
    return this.databases.at(-1)!;
  }

  /** From now on, the open connections of all programs drop their bytes, and no side is told. */
  forgetConnections(): void {
    this.natResets++;
  }

  private throughNat(network: Network, address: Address, handlers: StreamHandlers): Stream {
    const { natResets } = this;
    const isKnown = () => natResets === this.natResets;
    const stream = network.connect(address, {
      onOpen: () => handlers.onOpen(),
      onBytes: (chunk) => {
        this.receivedBytes += chunk.length;
        if (isKnown()) handlers.onBytes(chunk);
      },
      onEnd: () => isKnown() && handlers.onEnd(),
      onDrain: () => handlers.onDrain(),
      onClose: (...why) => isKnown() && handlers.onClose(...why),
    });
    const [write, destroy] = [stream.write.bind(stream), stream.destroy.bind(stream)];
    stream.write = (bytes) => {
      this.sentBytes += bytes.length;
      if (isKnown()) write(bytes);
    };
    stream.destroy = () => isKnown() && destroy();
    return stream;
  }

  /** Lets time pass until the condition holds, but at most `ms`. @returns whether it holds */
  async pass(ms: number, isDone: () => boolean = () => false): Promise<boolean> {
    const { scheduler } = this.world;
    const untilMs = this.nowMs + ms;
    for (await setImmediate(); !isDone(); await setImmediate()) {
      this.hasProgramRun = false;
      if (scheduler.runUntil(() => this.hasProgramRun || isDone(), untilMs)) continue;
      scheduler.run(untilMs);
      return false;
    }
    return true;
  }

  /** Lets time pass until a call has ended. */
  async finish<T>(call: Promise<T>, withinMs = 5000): Promise<T> {
    const watched = watch(call);
    assert.ok(
      await this.pass(withinMs, () => watched.state !== 'pending'),
      `no end in ${withinMs} ms`,
    );
    return await call;
  }

  close(): void {
    for (const database of this.databases) database.close();
  }
}
