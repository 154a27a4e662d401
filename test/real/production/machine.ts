import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../../structure/sources.ts';
import { UNSHARE } from '../cut-off/namespaces.ts';
import { lastLines, Program } from '../program.ts';

/** Gives a machine its own copy of every folder that the guide writes to. */
const BOOT = `
for path in /etc /usr/local /var/lib; do
  mkdir -p upper$path work$path
  mount -t overlay overlay -o lowerdir=$path,upperdir=upper$path,workdir=work$path $path
done
mount -t tmpfs -o mode=755 run /run
mount --bind ../hosts /etc/hosts
[ -e /usr/local/bin/node ] || touch /usr/local/bin/node
mount --bind "$1" /usr/local/bin/node
cp "$2" /usr/local/bin/
mount -t tmpfs -o mode=755 mnt /mnt
touch /run/journal
ip link set lo up
echo booted
sleep infinity & wait`;

const shell = (script: string) => execFileSync('sh', ['-ec', script]);

/** Machines on one switch, with their host names. Create it in separate network and mount namespaces. */
export class Network {
  readonly directory = mkdtempSync(join(tmpdir(), 'dkvs-production-'));
  private readonly machines = new Map<string, Machine>();
  private bootCount = 0;

  constructor() {
    execFileSync('mount', ['-t', 'tmpfs', 'machines', this.directory]);
    shell('ip link add switch type bridge; ip link set switch up');
  }

  /** Boots an empty machine with a new IP address, and points the host name to it. */
  async add(name: string): Promise<Machine> {
    const machine = new Machine(name, ++this.bootCount, this.directory);
    this.machines.set(name, machine);
    const lines = [...this.machines].map(([host, one]) => `${one.address} ${host}.dkvs.internal\n`);
    // The file never shrinks, and is not truncated, because running machines read it.
    const flag = this.bootCount === 1 ? 'w' : 'r+';
    writeFileSync(join(this.directory, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`, {
      flag,
    });
    await machine.boot();
    return machine;
  }

  get(name: string): Machine {
    return this.machines.get(name)!;
  }

  get journals(): string {
    return [...this.machines].map(([name, one]) => lastLines(name, one.journal)).join('\n');
  }
}

/** Namespaces with their own network, processes and system folders. */
export class Machine {
  readonly name: string;
  readonly address: string;
  /** Where commands run. All machines see this folder. */
  readonly home: string;
  private readonly link: string;
  private init!: Program;
  /** The `export` lines of earlier commands, as in a terminal that stays open. */
  private exports = '';

  constructor(name: string, number: number, directory: string) {
    this.name = name;
    this.address = `10.0.0.${number}`;
    this.link = `machine${number}`;
    this.home = join(directory, this.link, 'home');
  }

  async boot(): Promise<void> {
    const { address, home, link } = this;
    mkdirSync(home, { recursive: true });
    const programs = [process.execPath, join(ROOT, 'test/real/production/systemctl')];
    const cwd = join(home, '..');
    this.init = new Program(['unshare', ...UNSHARE, 'sh', '-ec', BOOT, 'sh', ...programs], { cwd });
    await this.init.prints(/^booted/m);
    shell(`ip link add ${link} type veth peer name eth0 netns ${this.init.process.pid}
      ip link set ${link} master switch up`);
    await this.run(`ip address add ${address}/24 dev eth0; ip link set eth0 up`);
  }

  /** The path at which the test reaches a file of this machine. */
  file(path: string): string {
    return path.startsWith('/')
      ? `/proc/${this.init.process.pid}/root${path}`
      : join(this.home, path);
  }

  get journal(): string {
    return this.init.hasEnded ? '' : readFileSync(this.file('/run/journal'), 'utf8');
  }

  start(script: string): Program {
    const spaces = `/proc/${this.init.process.pid}/ns`;
    const enter = [
      `--net=${spaces}/net`,
      `--mount=${spaces}/mnt`,
      `--pid=${spaces}/pid_for_children`,
    ];
    const PATH = `/usr/local/bin:/usr/sbin:/usr/bin:${process.env['PATH']}`;
    const env = { PATH, HOME: this.home, LANG: 'C.UTF-8', npm_config_offline: 'true' };
    return new Program(['nsenter', ...enter, 'sh', '-ec', `cd\n${this.exports}${script}`], { env });
  }

  /** Runs a script that must succeed. @returns its standard output */
  async run(script: string): Promise<string> {
    const program = this.start(script);
    assert.equal(await program.ended(), 0, `on ${this.name}:\n${script}\n${program.output}`);
    this.exports += script.match(/^export .*\n/gm)?.join('') ?? '';
    return program.stdout;
  }

  /** Like `scp -rp`: the copies keep their modes, and belong to root. */
  copy(paths: readonly string[], to: Machine, folder: string): void {
    const sources = paths.map((path) => this.file(path));
    execFileSync('cp', ['-r', '--preserve=mode', ...sources, to.file(folder)]);
  }

  /** The machine disappears without closing its connections. */
  async losePower(): Promise<void> {
    shell(`ip link set ${this.link} down`);
    await this.init.end('SIGKILL');
  }
}
