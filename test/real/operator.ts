import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type PortBlock, reservePorts } from './ports.ts';
import { DKVS, Program } from './program.ts';

/** Types shell commands, and reads what they print. */
export class Operator {
  readonly directory = mkdtempSync(join(tmpdir(), 'dkvs-operator-'));
  private readonly ports: PortBlock;
  private readonly jobs: Program[] = [];

  static async create(): Promise<Operator> {
    return new Operator(await reservePorts());
  }

  private constructor(ports: PortBlock) {
    this.ports = ports;
  }

  /** `host:port` of the node with this number. */
  address(number: number): string {
    return `127.0.0.1:${this.ports.first + number}`;
  }

  /** Starts a command such as `dkvs serve …`. */
  type(command: string): Program {
    const [program, main] = DKVS;
    const script = `dkvs() { exec "$PROGRAM" "$MAIN" "$@"; }\n${command}`;
    // With the INIT_CWD of `npm test`, a cluster would print commands that work only in the checkout.
    const env = { ...process.env, PROGRAM: program, MAIN: main, INIT_CWD: this.directory };
    const job = new Program(['sh', '-c', script], { cwd: this.directory, env });
    this.jobs.push(job);
    return job;
  }

  /** Runs a command to its end. @returns what it has printed */
  async run(command: string): Promise<string> {
    const job = this.type(command);
    await job.ended();
    return job.output;
  }

  /** Starts a node, and waits until it is ready. */
  async serve(command: string): Promise<Program> {
    const job = this.type(command);
    await job.prints(/^ready /m);
    return job;
  }

  async close(): Promise<void> {
    await Promise.all(this.jobs.map((job) => job.end('SIGKILL')));
    this.ports.release();
    // The nodes of a killed `dkvs cluster` end a moment later. `rmSync` would not look for their
    // last files when it tries again.
    await rm(this.directory, { recursive: true, force: true, maxRetries: 50, retryDelay: 100 });
  }
}
