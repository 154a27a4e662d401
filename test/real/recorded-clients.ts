import assert from 'node:assert/strict';
import type { Client, ConnectOptions } from '../../src/api/client.ts';
import { UnavailableError, UnknownOutcomeError } from '../../src/client/errors.ts';
import type { Operation } from '../../src/sim/linearizability/history.ts';
import { keyspace } from '../../src/sim/linearizability/keyspace-model.ts';
import {
  type CheckLimits,
  checkLinearizability,
  defaultCheckLimits,
} from '../../src/sim/linearizability/linearizability.ts';
import { timeLine } from '../../src/sim/linearizability/time-line.ts';
import { respText } from '../../src/sim/reference/command-text.ts';
import { sleep } from '../until.ts';

type Recorded = Operation<readonly string[], string>;

/** Few, so that operations of different clients on the same key overlap. */
const REGISTERS = 4;
const COUNTERS = 2;
/** Leaves processor time to the nodes, and keeps the history short enough to be checked in seconds. */
const PAUSE_MS = 10;

const DEADLINE_MS = 120_000;

/**
 * Clients that read and write the same keys, and record every command with its outcome. Every second one
 * retries its writes (`exactlyOnce`), so it should get a reply to each.
 */
export class RecordedClients {
  readonly history: Recorded[] = [];
  /** Commands that ended without a reply. Writes of unknown outcome count only with `exactlyOnce`. */
  readonly failures: string[] = [];
  private readonly clients: readonly Client[];
  private running: Promise<unknown> = Promise.resolve();
  private isStopped = false;
  /** Numbers the invocations and replies of all clients in their order. */
  private now = 0;

  constructor(connect: (options: ConnectOptions) => Client, count: number) {
    this.clients = Array.from({ length: count }, (_, i) =>
      connect({ deadlineMs: DEADLINE_MS, exactlyOnce: i % 2 === 0 }),
    );
  }

  start(): void {
    this.running = Promise.all(this.clients.map((client, i) => this.run(client, `c${i}`)));
    // `stop` reports a failure.
    this.running.catch(() => {});
  }

  /** Resolves when every command has its outcome, and the final value of every key has been read. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
    const registers = Array.from({ length: REGISTERS }, (_, i) => `r${i}`);
    const counters = Array.from({ length: COUNTERS }, (_, i) => `n${i}`);
    for (const key of [...registers, ...counters, ...counters]) {
      await this.record(this.clients[0]!, 'last', ['GET', key]);
    }
  }

  close(): void {
    this.isStopped = true;
    for (const client of this.clients) client.close();
  }

  private async run(client: Client, name: string): Promise<void> {
    // What this client last saw in each register, for conditional writes.
    const seen = new Map<string, string>();
    for (let n = 0; !this.isStopped; n++) {
      const args = draw(seen, `${name}.${n}`);
      const reply = await this.record(client, name, args);
      if (reply?.startsWith('$')) seen.set(args[1]!, reply.slice(1));
      if (reply === '+OK') seen.set(args[1]!, args[2]!);
      await sleep(PAUSE_MS * Math.random());
    }
  }

  /** @returns the reply as the checker's model has it; null if there was none. */
  private async record(
    client: Client,
    name: string,
    input: readonly string[],
  ): Promise<string | null> {
    const invokedAt = this.now++;
    try {
      const output = respText(await client.command(input));
      this.history.push({ client: name, input, output, invokedAt, returnedAt: this.now++ });
      return output;
    } catch (error) {
      const isUnknown = error instanceof UnknownOutcomeError;
      if (!isUnknown && !(error instanceof UnavailableError)) throw error;
      const isExpected = isUnknown && this.clients.indexOf(client) % 2 === 1;
      if (!isExpected) this.failures.push(`${input.join(' ')}: ${error.message}`);
      // A command that certainly wasn't applied is not part of the history.
      if (!isUnknown) return null;
      const returnedAt = Number.POSITIVE_INFINITY;
      this.history.push({ client: name, input, output: null, invokedAt, returnedAt });
      return null;
    }
  }
}

/** @param value written by no other command, so that a read tells which write it saw. */
function draw(seen: ReadonlyMap<string, string>, value: string): readonly string[] {
  const counter = `n${below(COUNTERS)}`;
  const register = `r${below(REGISTERS)}`;
  switch (below(5)) {
    case 0:
      return ['INCR', counter];
    case 1:
      return ['GET', below(4) === 0 ? counter : register];
    case 2:
      return ['GET', register];
    case 3:
      return ['SET', register, value];
    default:
      return ['SET', register, value, 'IFEQ', seen.get(register) ?? 'nothing'];
  }
}

const below = (end: number): number => Math.floor(Math.random() * end);

/** The same history, but the last read of a counter missed an increment that an earlier read saw. */
export function withStaleRead(history: readonly Recorded[]): readonly Recorded[] {
  const at = history.findLastIndex(({ input }) => input[0] === 'GET' && input[1]!.startsWith('n'));
  const read = history[at]!;
  return history.with(at, { ...read, output: `$${Number(read.output!.slice(1)) - 1}` });
}

/** Fails unless the history is linearizable. A search that exceeds its limit fails, too. */
export function assertLinearizable(
  history: readonly Recorded[],
  limits: CheckLimits = defaultCheckLimits,
): void {
  const verdict = checkLinearizability(history, keyspace, limits);
  const details =
    verdict.kind === 'not linearizable'
      ? `; these operations contradict each other:\n${timeLine(verdict.window, keyspace)}`
      : '';
  assert.equal(verdict.kind, 'linearizable', `the history is ${verdict.kind}${details}`);
}
