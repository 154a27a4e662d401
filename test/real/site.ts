import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { runDkvs } from '../cli/run-dkvs.ts';
import { until } from '../until.ts';
import type { GuidePage, Step } from './guide-page.ts';
import { type PortBlock, reservePorts } from './ports.ts';
import { DKVS, PATIENT, Program } from './program.ts';
import { STEADY } from './timing.ts';

const nameIn = (script: string): string | undefined => /--name (\w+)/.exec(script)?.[1];

/** Numbers that stand alone, such as terms, differ from run to run, and so does the width of columns. */
const comparable = (output: string): string =>
  output
    .replaceAll(/(?<![\w.:@])\d+(?![\w.:@])/g, 'N')
    .replaceAll(/^ +| +$/gm, '')
    .replaceAll(/ +/g, ' ')
    .trim();

/** From the client port of a machine to its port for HTTP. */
const HTTP_OFFSET = 9;

/** The machine for commands that don't start a node. */
export const OPERATOR = 'operator';

/**
 * The machines of an operator who follows a page of the guide. Each is a folder, and has at most one
 * running node. `dkvs` and the shell are real. What they print is compared with the page.
 */
export class Site {
  private readonly ports: PortBlock;
  /** The addresses on the page, without the port. Each has another port of 127.0.0.1 here. */
  private readonly hosts: readonly string[];
  private readonly paths: readonly (readonly [page: string, file: string])[];
  private readonly directory = mkdtempSync(join(tmpdir(), 'dkvs-site-'));
  private readonly nodes = new Map<string, Program>();
  /** The last script that started each node. */
  private readonly starts = new Map<string, Step>();
  /** What the page has exported so far. */
  private exports = '';

  /** @param paths on the page, and the files of a machine that stand for them */
  static async create(
    page: Pick<GuidePage, 'text'>,
    paths: Readonly<Record<string, string>>,
  ): Promise<Site> {
    return new Site(await reservePorts(), page, paths);
  }

  private constructor(
    ports: PortBlock,
    { text }: Pick<GuidePage, 'text'>,
    paths: Readonly<Record<string, string>>,
  ) {
    this.ports = ports;
    this.hosts = [...new Set(text.match(/\b10(\.\d+){3}(?=:7001)/g))];
    this.paths = Object.entries(paths);
    symlinkSync(DKVS[1], join(this.directory, 'dkvs'));
  }

  file(machine: string, name: string = ''): string {
    return join(this.directory, machine, name);
  }

  /** What stands for an address or a path of the page on this machine. */
  private places(machine: string): readonly (readonly [page: string, here: string])[] {
    return [
      ...this.hosts.flatMap((host, i) => {
        const port = this.ports.first + i;
        const peer = [`${host}:7001@17001`, `127.0.0.1:${port}@${port + 10_000}`] as const;
        const http = [`${host}:7100`, `127.0.0.1:${port + HTTP_OFFSET}`] as const;
        return [peer, http, [`${host}:7001`, `127.0.0.1:${port}`] as const];
      }),
      ...this.paths.map(([there, file]) => [there, this.file(machine, file)] as const),
    ];
  }

  /** The text with the addresses and paths that stand for those of the page. */
  toLocal(script: string, machine: string): string {
    return this.places(machine).reduce((all, [there, here]) => all.replaceAll(there, here), script);
  }

  private toPage(output: string, machine: string): string {
    return this.places(machine).reduce((all, [there, here]) => all.replaceAll(here, there), output);
  }

  /**
   * Runs a script of the page. One that starts a node goes on until the node is `ready`, others until
   * their end.
   * @param machine the name of its node; by default that in the script
   * @returns its standard output
   */
  async run(
    { script, shown }: Step,
    machine: string = nameIn(script) ?? OPERATOR,
  ): Promise<string> {
    const named = script.replace(/--name \w+/, `--name ${machine}`);
    // Signals must reach the node, not the shell.
    const local = this.toLocal(named, machine).replace(/^dkvs serve/m, 'exec $&');
    const shell = this.start(this.exports + local, machine);
    const isNode = script.includes('dkvs serve');
    if (isNode) {
      this.nodes.set(machine, shell);
      this.starts.set(machine, { script, shown });
    }
    if (isNode) await shell.prints(/^ready /m);
    else assert.equal(await shell.ended(), 0, `${named}\n${shell.output}`);
    this.exports += local.match(/^export .*\n/gm)?.join('') ?? '';
    if (shown === null || named !== script) return shell.stdout;
    const printed = comparable(this.toPage(shell.stdout, machine));
    assert.equal(printed, comparable(shown), shell.output);
    return shell.stdout;
  }

  /** Runs the same on each machine, with another `--name`. */
  async runOnEach(step: Step, ...machines: readonly string[]): Promise<void> {
    await Promise.all(machines.map((machine) => this.run(step, machine)));
  }

  /** Stops the node, and starts it with the same command as last time. */
  async restart(machine: string): Promise<void> {
    await this.stop(machine);
    await this.run(this.starts.get(machine)!, machine);
  }

  /** Runs `dkvs` in this process, where it finds the cluster at any address of the page. */
  async dkvs(args: string): Promise<{ readonly code: number; readonly output: string }> {
    const everywhere = this.hosts.map((host) => `${host}:7001`).join(',');
    const env = { ...PATIENT, DKVS_CONNECT: this.toLocal(everywhere, OPERATOR) };
    const { code, out, err } = await runDkvs(args.split(' '), { env });
    return { code, output: this.toPage(out + err, OPERATOR) };
  }

  /** Starts a script with local addresses and paths. The caller ends it. */
  start(script: string, machine: string): Program {
    const cwd = this.file(machine);
    mkdirSync(cwd, { recursive: true });
    const PATH = this.directory + delimiter + process.env['PATH'];
    return new Program(['sh', '-ec', script], { cwd, env: { ...process.env, ...STEADY, PATH } });
  }

  signal(machine: string, signal: NodeJS.Signals): void {
    this.nodes.get(machine)!.process.kill(signal);
  }

  /** Resolves when the nodes have ended. */
  async stop(...machines: readonly string[]): Promise<void> {
    await this.end(machines, 'SIGTERM');
  }

  private async end(machines: readonly string[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(machines.map((machine) => this.nodes.get(machine)!.end(signal)));
  }

  /** @returns the exit code of the node */
  ended(machine: string): Promise<number> {
    return this.nodes.get(machine)!.ended();
  }

  /** The machines are gone, with their disks. */
  async lose(...machines: readonly string[]): Promise<void> {
    await this.end(machines, 'SIGKILL');
    for (const machine of machines) rmSync(this.file(machine), { recursive: true });
  }

  /** Waits until exactly these members are listed, and all have a vote.
   *  @param members such as `n1 10.0.0.1` */
  async areVoters(...members: readonly string[]): Promise<void> {
    const expected = members.map((member) => `N ${member}:7001@17001 voter`).join('\n');
    let output = '';
    const areThere = async () => {
      ({ output } = await this.dkvs('member list'));
      return comparable(output).endsWith(`ROLE\n${expected}`) || null;
    };
    await until(areThere, () => `these members:\n${expected}\nbut there are:\n${output}`);
  }

  async close(): Promise<void> {
    await this.end([...this.nodes.keys()], 'SIGKILL');
    this.ports.release();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
