import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';
import type { Program } from '../program.ts';
import { STEADY_MS } from '../timing.ts';

/** A user with `npm start` in one terminal, and a second terminal. */
export class LocalUser {
  cluster!: Program;
  readonly operator: Operator;
  /** The port of n1. */
  readonly port: number;
  /** Stands for port 7099. */
  readonly redisPort: number;

  static async create(t: TestContext): Promise<LocalUser> {
    const operator = await Operator.create();
    t.after(() => operator.close());
    return new LocalUser(operator);
  }

  private constructor(operator: Operator) {
    this.operator = operator;
    this.port = Number(operator.address(0).split(':')[1]);
    this.redisPort = this.port + 4;
  }

  type(line: string): Program {
    const nodes = [0, 1, 2].map((i) => this.operator.address(i));
    return this.operator.type(
      `export DKVS_ELECTION_TIMEOUT=${STEADY_MS}ms DKVS_CONNECT=${nodes} DKVS_PORT=${this.port}
      export DKVS_GATEWAY_PORT=${this.redisPort}
      ${line}`,
    );
  }

  /** Runs a command that must end with this exit code. @returns its output */
  async run(line: string, code = 0): Promise<string> {
    const job = this.type(line);
    assert.equal(await job.ended(), code, job.output);
    return job.output;
  }

  async start(flags = ''): Promise<void> {
    this.cluster = this.type(`dkvs cluster --http=${this.port + 5} ${flags}`);
    await this.cluster.prints(/Ctrl-C stops/);
  }

  async stop(): Promise<void> {
    assert.equal(await this.cluster.end('SIGINT'), 0);
  }

  /** Waits for a text in the cluster's terminal. */
  async printed(text: RegExp): Promise<string> {
    await this.cluster.prints(text);
    return text.exec(this.cluster.output)![0];
  }

  /** Waits until the cluster's terminal shows a node with this state. @returns its name */
  shows(state: string, names: readonly string[] = ['n1', 'n2', 'n3']): Promise<string> {
    return until(
      () => names.find((name) => this.rowOf(name)?.includes(state)) ?? null,
      () => `${state} among ${names}`,
    );
  }

  /** The node's latest row in the cluster's terminal. */
  rowOf(name: string): string | undefined {
    return this.cluster.stdout.split('\n').findLast((line) => line.startsWith(`  ${name}  `));
  }

  path(name: string): string {
    return join(this.operator.directory, 'dkvs-data', name);
  }

  delete(name: string): void {
    rmSync(this.path(name), { recursive: true });
  }
}
