import { bytesOf, hex } from '../../base/bytes/bytes.ts';
import { defaultLimits } from '../../base/limits.ts';
import type { Prng } from '../../base/prng.ts';
import { VERSION } from '../../base/version.ts';
import { Gateway, type GatewayStats } from '../../gateway/gateway.ts';
import type { Address, Listener } from '../../platform/network.ts';
import type { GatewayIdentity } from '../../protocol/gateway-introduction.ts';
import type { ClientWorld } from '../clients/sim-client.ts';
import { SimClock } from '../platform/clock.ts';
import { SimNetwork } from '../platform/network.ts';
import { type ProcessHost, SimProcess } from '../platform/process.ts';
import { randomStream } from '../random-stream.ts';
import type { GatewayPlan } from './gateway-plan.ts';

/** Faults strike only the links of the first gateway, and the process of the second. */
export const GATEWAY: Address = { host: 'gateway', port: 6379 };
export const SECOND_GATEWAY: Address = { ...GATEWAY, host: 'gateway2' };

export const identityAt = ({ host, port }: Address): GatewayIdentity => ({
  id: hex(bytesOf(host)),
  host,
  listen: `${port}`,
  version: VERSION,
});

/** A name for the whole cluster. It has no address until `publishName`. */
const CLUSTER_NAME = 'cluster';
const LOOPBACK = { delayMinMs: 0.01, delayMaxMs: 0.1, longChance: 0 };
/** With `hasLongReplies`. A stream reports its drain only above 16 KiB. */
const SMALL_BUFFER_BYTES = 1024;
const SMALL_LIMITS = { ...defaultLimits, clientPauseOutputBytes: 16 * 1024 };
const MEGABITS_PER_SECOND = 1000;
/** The default of `--stop-timeout`. */
const STOP_TIMEOUT_MS = 10_000;
const RESTART_MAX_MS = 500;
/** How long a gateway may need after a start or a pause to serve as usual. */
const WARM_UP_MS = 1000;

/** Why a connection to a gateway has ended. */
export type Loss = 'killed' | 'stopped' | 'unexplained';

/** One process of a gateway. */
interface Run {
  readonly process: SimProcess;
  readonly gateway: Gateway;
  readonly listener: Listener;
}

/** A machine with a gateway, its supervisor and its programs. The gateway's exceptions fail the run. */
export class GatewayHost implements ProcessHost {
  readonly address: Address;
  readonly plan: GatewayPlan;
  /** The network between the programs and the gateway. */
  readonly loopback: SimNetwork;
  /** Counts the results that programs have got. */
  served = 0;
  /** Called after each call into the gateway's process. */
  afterCall: (() => void) | null = null;
  /** When the last stop, restart or pause ended; Infinity while one lasts. */
  disturbedUntilMs = 0;
  private readonly world: ClientWorld;
  private readonly random: Prng;
  private run: Run;
  private killedAtMs = Number.NEGATIVE_INFINITY;
  /** When the gateway last began to accept connections; Infinity while it accepts none. */
  private listensSinceMs = 0;
  private epochs = 0;
  private currentEpoch: string;
  private isNamePublished = false;

  constructor(world: ClientWorld, plan: GatewayPlan, address: Address) {
    const { network, nodes, scheduler, seed } = world;
    this.world = world;
    this.plan = plan;
    this.address = address;
    this.random = randomStream(seed, address.host);
    const buffer = plan.hasLongReplies && { windowBytes: SMALL_BUFFER_BYTES };
    this.loopback = new SimNetwork(scheduler, { ...network.options, ...LOOPBACK, ...buffer });
    this.currentEpoch = this.newEpoch();
    this.run = this.open();
    if (plan.roundTripMs === 0) return;
    const shape = { roundTripMs: plan.roundTripMs, megabitsPerSecond: MEGABITS_PER_SECOND };
    for (const { host } of nodes) {
      network.shape(host, [address.host], shape);
      network.shape(address.host, [host], shape);
    }
  }

  private open(): Run {
    const { address, world } = this;
    const { network, nodes, observer, scheduler, turns } = world;
    const process = new SimProcess(scheduler, this, turns);
    const outside = network.attach(address.host, process);
    const resolve = ({ host, port }: Address): Address => {
      const leader = host === CLUSTER_NAME && this.isNamePublished ? world.leaderHost() : null;
      return { host: leader ?? host, port };
    };
    const gateway = new Gateway({
      identity: identityAt(address),
      nodes: [...nodes, { ...nodes[0]!, host: CLUSTER_NAME }],
      network: { connect: (to, handlers) => outside.connect(resolve(to), handlers) },
      clock: new SimClock(scheduler, process),
      random: this.random.fork(),
      log: (line) => observer.gatewayLogged(address.host, line),
      onBug: (error) => this.threw(error),
      limits: this.plan.hasLongReplies ? SMALL_LIMITS : defaultLimits,
    });
    const local = this.loopback.attach(address.host, process);
    const listener = local.listen(address, gateway.accept, () => gateway.start());
    return { process, gateway, listener };
  }

  ran(): void {
    this.afterCall?.();
  }

  threw(thrown: unknown): never {
    throw thrown;
  }

  /** The operators' help after changes of the members. If the only member has moved, no address that the
   *  gateway knows leads to the cluster. */
  publishName(): void {
    this.isNamePublished = true;
  }

  // What programs and checkers may expect.

  get stats(): GatewayStats {
    return this.run.gateway.stats;
  }

  get isDisturbed(): boolean {
    return this.disturbedUntilMs === Number.POSITIVE_INFINITY;
  }

  /** What the gateway still holds for clients. */
  leftovers(): readonly string[] {
    const { gateway } = this.run;
    const held = this.isDisturbed
      ? ['its process is disturbed']
      : [...gateway.leftovers(), ...gateway.linkLeftovers()];
    return held.map((what) => `${this.address.host}: ${what}`);
  }

  /**
   * The epoch of a pipeline that is sent now. The gateway orders the writes of different connections only
   * within an epoch: a kill makes it forget them, and a pause hides the order of their arrival.
   */
  epoch(): string {
    return this.run.process.state === 'paused' ? this.newEpoch() : this.currentEpoch;
  }

  /** An epoch that no other pipeline has. */
  newEpoch(): string {
    return `${this.address.host}.${++this.epochs}`;
  }

  /** Explains the end of a connection that was opened at this time. */
  lossSince(openedAtMs: number): Loss {
    if (this.killedAtMs >= openedAtMs) return 'killed';
    return this.listensSinceMs >= openedAtMs ? 'stopped' : 'unexplained';
  }

  /** Whether nothing has failed from this time until now. */
  isCalmSince(sinceMs: number): boolean {
    const { calm } = this.plan;
    if (calm === null || this.world.scheduler.nowMs >= calm.untilMs) return false;
    return sinceMs >= Math.max(calm.fromMs, this.disturbedUntilMs + WARM_UP_MS);
  }

  // Faults. Each ends by itself, and only one may last at a time.

  pause(forMs: number): void {
    const { scheduler } = this.world;
    this.disturbedUntilMs = Number.POSITIVE_INFINITY;
    this.run.process.pause();
    scheduler.after(forMs, () => {
      this.disturbedUntilMs = scheduler.nowMs;
      this.currentEpoch = this.newEpoch();
      this.run.process.resume();
    });
  }

  kill(): void {
    this.killedAtMs = this.world.scheduler.nowMs;
    this.currentEpoch = this.newEpoch();
    this.exit();
  }

  /** Stops the process as `dkvs gateway` does after SIGTERM. */
  stop(): void {
    const { observer, scheduler } = this.world;
    const { gateway, listener, process } = this.run;
    const claim = (holds: boolean, what: string, covers: string | null) => {
      const text = () => `${this.address.host} ${what}: ${gateway.leftovers().join(', ')}`;
      observer.claimed({ invariant: 'L21', sinceMs: scheduler.nowMs, holds, text, covers });
    };
    const timeout = scheduler.after(STOP_TIMEOUT_MS, () => {
      claim(this.plan.delayMaxMs === null, "hasn't stopped in time", null);
      this.kill();
    });
    this.stopListening();
    process.deliver(() => {
      listener.close();
      gateway.stop(() => {
        timeout.cancel();
        claim(gateway.leftovers().length === 0, 'has stopped too early', 'gateway: clean stop');
        gateway.close();
        scheduler.after(0, () => this.exit());
      });
    });
  }

  private stopListening(): void {
    this.disturbedUntilMs = Number.POSITIVE_INFINITY;
    this.listensSinceMs = Number.POSITIVE_INFINITY;
  }

  private exit(): void {
    const { network, scheduler } = this.world;
    this.stopListening();
    this.run.process.kill();
    for (const each of [network, this.loopback]) each.resetAll(this.address.host);
    scheduler.after(1 + RESTART_MAX_MS * this.random.float(), () => {
      this.run = this.open();
      this.listensSinceMs = scheduler.nowMs;
      this.disturbedUntilMs = scheduler.nowMs;
    });
  }
}
