import assert from 'node:assert/strict';
import type { Stream } from '../../../src/platform/network.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimNetwork } from '../../../src/sim/platform/network.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { Recorder } from '../../conformance/network.ts';
import { LendingNetwork } from '../../replica/lending-network.ts';
import { TestWorld } from '../../sim/world.ts';
import { type Side, TrunkNetwork } from './trunk-network.ts';

export const NODE = { host: 'node', port: 1 };

/** Two simulated hosts, "gateway" and "node", with links between them. */
export class TrunkWorld extends TestWorld {
  readonly tcp = new SimNetwork(this.scheduler);
  readonly gateway = this.side('gateway');
  readonly node = this.side('node');
  readonly links: TrunkNetwork;
  /** The node's ends, in the order of their opening. */
  readonly accepted: Recorder[] = [];

  constructor(seed = 1, clientsBytesMax?: number) {
    super(seed);
    this.links = new TrunkNetwork(this.gateway, this.node, clientsBytesMax);
  }

  private side(host: string): Side {
    const process = new SimProcess(this.scheduler);
    const network = new LendingNetwork(this.tcp.attach(host, process));
    return { network, clock: new SimClock(this.scheduler, process) };
  }

  listen(): this {
    const accept = (stream: Stream) => {
      const recorder = Object.assign(new Recorder(), { stream });
      this.accepted.push(recorder);
      return recorder;
    };
    this.links.listen(NODE, accept, () => {});
    return this;
  }

  /** Both ends of a new link. */
  pair(): readonly [gateway: Recorder, node: Recorder] {
    const count = this.accepted.length;
    const dialer = new Recorder();
    dialer.stream = this.links.connect(NODE, dialer);
    this.msUntil(() => this.accepted.length > count);
    return [dialer, this.accepted[count]!];
  }

  run(ms: number): void {
    this.scheduler.run(this.scheduler.nowMs + ms);
  }

  msUntil(done: () => boolean, withinMs = 60_000): number {
    const { nowMs } = this.scheduler;
    assert.ok(this.scheduler.runUntil(done, nowMs + withinMs), `not within ${withinMs} ms`);
    return this.scheduler.nowMs - nowMs;
  }
}

export const lengthOf = ({ chunks }: Recorder): number =>
  chunks.reduce((sum, { length }) => sum + length, 0);
