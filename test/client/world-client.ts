import assert from 'node:assert/strict';
import { Client, type ClientOptions } from '../../src/client/client.ts';
import type { Outcome } from '../../src/client/outcome.ts';
import type { Argument } from '../../src/client/requests/argument.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { show, type World } from '../replica/world.ts';

const DEADLINE_MS = 10_000;

/** A call of the client; `text` is null until it has ended. */
export interface Called {
  text: string | null;
}

/** A reply as `show` has it; otherwise the kind of the outcome and its reason. */
function textOf(outcome: Outcome): string {
  if (outcome.kind === 'reply') return show(outcome.value);
  return outcome.kind === 'refused' ? `-${outcome.text}` : `${outcome.kind}: ${outcome.reason}`;
}

/** The client library on the simulated network of a `World`, on the host `library`. */
export class WorldClient {
  readonly client: Client;
  private readonly world: World;
  private readonly deadlineMs: number;
  private pending = 0;

  constructor(world: World, options: Partial<ClientOptions> = {}) {
    const process = new SimProcess(world.scheduler);
    const random = world.scheduler.random.fork();
    const transport = {
      network: world.network.attach('library', process),
      clock: new SimClock(world.scheduler, process),
      random: () => random.float(),
    };
    this.world = world;
    this.deadlineMs = options.deadlineMs ?? DEADLINE_MS;
    this.client = new Client(transport, {
      nodes: world.members,
      deadlineMs: this.deadlineMs,
      ...options,
    });
  }

  call(...args: readonly Argument[]): Called {
    const called: Called = { text: null };
    this.pending++;
    this.client.submit(args, this.deadlineMs, (outcome) => {
      assert.equal(called.text, null, 'a call ends once');
      called.text = textOf(outcome);
      this.pending--;
    });
    return called;
  }

  /** Runs the world until all calls have ended. */
  finish(): void {
    assert.ok(
      this.world.until(() => this.pending === 0, 10 * DEADLINE_MS),
      `${this.pending} calls are pending`,
    );
  }

  ask(...args: readonly Argument[]): string {
    const called = this.call(...args);
    this.finish();
    return called.text!;
  }
}
