import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, type ConnectOptions, connect } from '../../src/api/client.ts';
import { PATIENCE_MS } from '../until.ts';
import { defaultProfile } from './default-profile.ts';
import { Endpoint } from './endpoint.ts';
import { Operator } from './operator.ts';
import { libraryOptions } from './profile.ts';
import { type Program, shellWord } from './program.ts';
import { STEADY_MS } from './timing.ts';

/** A cluster whose members come and go, as an operator runs it: with `dkvs serve` and `dkvs member`. */
export class Machines {
  private readonly profile = defaultProfile();
  private readonly operator: Operator;
  /** The nodes that run now. */
  private readonly nodes = new Map<string, Program>();

  static async create(): Promise<Machines> {
    return new Machines(await Operator.create());
  }

  private constructor(operator: Operator) {
    this.operator = operator;
  }

  /** Where the nodes that run now can be reached. */
  get addresses(): readonly string[] {
    const running = [...this.nodes].filter(([, node]) => !node.hasEnded);
    return running.map(([name]) => this.addressOf(name));
  }

  /** How programs reach the nodes that run now. */
  get endpoints(): readonly Endpoint[] {
    const { authority, logins } = this.profile;
    return this.addresses.map(
      (address) => new Endpoint(Number(address.split(':')[1]), authority, logins?.app),
    );
  }

  /** A client of these nodes, which logs in as `admin`. */
  connect(options: ConnectOptions = {}, nodes: readonly string[] = this.addresses): Client {
    return connect(nodes, { ...libraryOptions(this.profile, 'admin'), ...options });
  }

  /** The first node of the cluster. */
  async found(name: string): Promise<void> {
    await this.serve(name, `--cluster ${name}=${this.addressOf(name)}`);
    await using client = this.connect({ deadlineMs: PATIENCE_MS });
    for (const command of this.profile.setup) await client.command(command);
  }

  /** Starts a node that joins the cluster, or one that has joined before. */
  async join(name: string, ...flags: readonly string[]): Promise<void> {
    const others = this.addresses.filter((address) => address !== this.addressOf(name));
    const place = `--address ${this.addressOf(name)} --join ${others.join()}`;
    await this.serve(name, place, ...flags);
  }

  /** Runs a command of `dkvs` with the cluster, and returns what it prints. */
  async dkvs(command: string): Promise<string> {
    const flags = [`--connect=${this.addresses.join()}`, ...this.profile.cliFlags].map(shellWord);
    const job = this.operator.type(`dkvs ${command} ${flags.join(' ')}`);
    const code = await job.ended();
    if (code !== 0) throw new Error(`dkvs ${command}: exit code ${code}: ${job.output}`);
    return job.output;
  }

  /** Resolves when the process has ended. */
  async end(name: string, signal: NodeJS.Signals): Promise<void> {
    await this.nodes.get(name)!.end(signal);
  }

  /** The machine is gone, with its disk. */
  async lose(name: string): Promise<void> {
    await this.end(name, 'SIGKILL');
    rmSync(join(this.operator.directory, name), { recursive: true });
  }

  async close(): Promise<void> {
    await this.operator.close();
  }

  private addressOf(name: string): string {
    return this.operator.address(Number(name.slice(1)));
  }

  private async serve(name: string, ...flags: readonly string[]): Promise<void> {
    const command = [
      'dkvs serve --name',
      name,
      '--data',
      name,
      `--election-timeout=${STEADY_MS}ms`,
      ...this.profile.nodeFlags.map(shellWord),
      ...flags,
    ];
    this.nodes.set(name, await this.operator.serve(command.join(' ')));
  }
}
