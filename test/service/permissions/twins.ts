import assert from 'node:assert/strict';
import { defaultLimits } from '../../../src/base/limits.ts';
import { type Node, show, World } from '../../replica/world.ts';

/** A request that waits for longer has no reply, in both twins. */
const WAIT_MS = 30;

/** What a user can observe of a request. A script can measure work, by the steps that it has left. */
export interface Observed {
  readonly reply: string;
  readonly work: number;
}

/** A cluster of one node. Each request has a new connection, so it doesn't matter what it does to that. */
export class Twin {
  readonly world: World;
  readonly node: Node;

  constructor(seed: number) {
    this.world = new World(seed, 1, { ...defaultLimits, allowFlushall: true });
    this.node = this.world.nodes[0]!;
    this.world.startAll();
    this.world.elect();
    this.world.until(() => this.node.machine.featureLevel === this.node.featureLevel);
  }

  /** Runs requests as `default`, which may do everything. */
  administer(...requests: readonly (readonly string[])[]): void {
    const client = this.world.client(this.node);
    for (const request of requests) assert.doesNotMatch(client.ask(...request), /^-/);
    client.abandon();
  }

  /** @param meanwhile runs after the request has arrived */
  observe(user: string, request: readonly string[], meanwhile = () => {}): Observed {
    const client = this.world.client(this.node);
    assert.equal(client.ask('AUTH', user, 'any'), '+OK');
    const before = this.node.machine.work;
    client.send(...request);
    this.world.run(WAIT_MS);
    const work = Math.round(1024 * (this.node.machine.work - before));
    meanwhile();
    this.world.run(WAIT_MS);
    client.abandon();
    return { reply: client.replies.slice(1).map(show).join('\n'), work };
  }
}
