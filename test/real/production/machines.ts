import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { evidenceFor } from '../../runner/evidence.ts';
import { ROOT } from '../../structure/sources.ts';
import { untilWhile } from '../../until.ts';
import { type Command, lastLines, Program } from '../program.ts';

// A machine is Debian 13 with a real systemd, in namespaces of its own. Its disk is an overlay, in
// memory, on the root that .ci/machine-root builds. It shares the kernel with the host, so a crash
// keeps the page cache. Its cgroups have no controllers, so limits such as MemoryMax have no effect.
// It has no route out.

/** Takes away the rights to change the host's clock, modules, kernel log and security settings. */
const CONFINED = [
  'setpriv',
  '--bounding-set',
  '-sys_time,-sys_module,-sys_rawio,-syslog,-audit_control,-audit_read,-mac_admin,-mac_override,-wake_alarm',
] as const;

const LOGIN = [
  'env',
  '-i',
  'HOME=/root',
  'LANG=C.UTF-8',
  'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin',
] as const;

const shell = (script: string) => execFileSync('sh', ['-ec', script]);

const inCgroup = (cgroup: string, command: readonly string[]): Command => [
  'sh',
  '-ec',
  'mkdir -p "$0"; echo 0 > "$0/cgroup.procs"; exec "$@"',
  cgroup,
  ...command,
];

/** Machines on one switch, with their host names. Create it in a program that `startWithMachines` runs. */
export class Network {
  /** A folder in memory, which vanishes with the program. */
  readonly directory = process.env['MACHINES_FOLDER']!;
  private readonly hostsFile: string;
  private readonly machines = new Map<string, Machine>();
  private count = 0;

  constructor() {
    assert.ok(this.directory, 'the program was not started by startWithMachines');
    this.hostsFile = join(this.directory, 'hosts');
    writeFileSync(this.hostsFile, '');
    execFileSync('mount', ['--bind', this.hostsFile, '/etc/hosts']);
    shell('ip link add switch type bridge; ip link set switch up');
  }

  /** Boots an empty machine with a new IP address, and points the host name to it. */
  async add(name: string): Promise<Machine> {
    const machine = new Machine(name, ++this.count, this.directory);
    this.machines.set(name, machine);
    const lines = [...this.machines].map(
      ([host, { address }]) => `${address} ${host}.dkvs.internal ${host}\n`,
    );
    // The file never shrinks, and is not truncated, because running machines read it.
    writeFileSync(this.hostsFile, `127.0.0.1 localhost\n${lines.join('')}`, { flag: 'r+' });
    await machine.boot();
    return machine;
  }

  get(name: string): Machine {
    return this.machines.get(name)!;
  }

  /** The gateways of a machine can't reach the test runner (runner/gateway-bugs.ts). */
  assertNoGatewayBugs(): void {
    for (const [name, { journal }] of this.machines)
      assert.ok(
        !journal.includes('because of a bug in DKVS'),
        `the gateway on ${name} has had an exception`,
      );
  }

  /** Explains a failure: the last lines of each journal, and of each unfinished program. */
  get evidence(): string {
    const journals = [...this.machines].map(([name, one]) => lastLines(name, one.journal));
    return [...journals, ...evidenceFor(0)].join('\n');
  }
}

export class Machine {
  readonly name: string;
  readonly address: string;
  /** Where the test reaches /root, in which commands run. */
  readonly home: string;
  private readonly number: number;
  private readonly link: string;
  /** The process around systemd, which ends when the machine is off. */
  private power!: Program;
  /** The process ID of systemd, as the test sees it. */
  private pid = 0;
  private cgroup = '';
  private bootCount = 0;
  /** The `export` lines of earlier commands, as in a terminal that stays open. */
  private exports = '';

  constructor(name: string, number: number, directory: string) {
    this.name = name;
    this.number = number;
    this.address = `10.0.0.${number}`;
    this.link = `machine${number}`;
    this.home = join(directory, this.link, 'home');
  }

  /** Waits until systemd takes commands. The enabled services may still be starting. */
  async boot(): Promise<void> {
    const { home, link, name } = this;
    mkdirSync(home, { recursive: true, mode: 0o700 });
    this.cgroup = join(process.env['MACHINES_CGROUP']!, `${link}-boot${++this.bootCount}`);
    const command = [
      ...['unshare', '--net', '--mount', '--uts', '--ipc', '--cgroup', '--pid', '--kill-child'],
      ...[join(ROOT, 'test/real/production/boot.sh'), name, process.env['MACHINE_ROOT']!],
      ...[...CONFINED, ...LOGIN, 'container=dkvs-test', '/sbin/init'],
    ];
    this.power = new Program(inCgroup(this.cgroup, command), { cwd: join(home, '..') });
    await this.power.prints(/^process \d+\n/);
    this.pid = Number(/\d+/.exec(this.power.stdout));
    this.connect();
    this.power.process.stdin!.end('\n');
    await untilWhile(
      this.power.closed,
      // At first, the process still sees the files of the test's host.
      () => !existsSync(this.file(home)) && existsSync(this.file('/run/dbus/system_bus_socket')),
      () => `${name} to boot:\n${this.power.output}`,
    );
    await this.run('systemctl start basic.target');
  }

  private connect(): void {
    const { address, link, number, pid } = this;
    // The neighbors remember the hardware address across a reboot.
    const hardware = `02:00:00:00:00:${number.toString(16).padStart(2, '0')}`;
    shell(`ip link add ${link} type veth peer name eth0 address ${hardware} netns ${pid}
      ip link set ${link} master switch up
      nsenter --target ${pid} --net sh -ec 'ip address add ${address}/24 dev eth0; ip link set eth0 up'`);
  }

  /** Where the test reaches a file of this machine. An absolute symbolic link leads to the host. */
  file(path: string): string {
    return path.startsWith('/') ? `/proc/${this.pid}/root${path}` : join(this.home, path);
  }

  /** The messages of all boots; empty while the machine is off. */
  get journal(): string {
    if (this.power.hasEnded) return '';
    const [program, ...args] = this.inside(['journalctl', '--output', 'cat']);
    return spawnSync(program, args, { encoding: 'utf8', maxBuffer: Infinity }).stdout;
  }

  private inside(command: readonly string[]): Command {
    const spaces = ['--net', '--mount', '--uts', '--ipc', '--cgroup', '--pid'];
    const enter = ['nsenter', `--target=${this.pid}`, ...spaces, ...CONFINED, ...LOGIN];
    return inCgroup(join(this.cgroup, 'login'), [...enter, ...command]);
  }

  /** Starts a script as root. */
  start(script: string): Program {
    return new Program(this.inside(['bash', '-ec', `cd\n${this.exports}${script}`]));
  }

  /** Runs a script that must succeed. @returns its standard output */
  async run(script: string): Promise<string> {
    const program = this.start(script);
    assert.equal(await program.ended(), 0, `on ${this.name}:\n${script}\n${program.output}`);
    this.exports += script.match(/^export .*\n/gm)?.join('') ?? '';
    return program.stdout;
  }

  /**
   * Starts a script among the machine's processes, on its network and in its home, but with the
   * programs and files of the test's host, where the client libraries are installed.
   */
  startClient(script: string): Program {
    const enter = ['nsenter', `--target=${this.pid}`, '--net', '--pid'] as const;
    const env = { PATH: process.env['PATH'], HOME: this.home, LANG: 'C.UTF-8' };
    return new Program([...enter, 'bash', '-ec', `cd\n${this.exports}${script}`], { env });
  }

  /** Like `scp -rp` from the test's host: the copies keep their modes, and belong to root. */
  upload(paths: readonly string[], folder = '.'): void {
    execFileSync('cp', ['-r', '--preserve=mode', ...paths, this.file(folder)]);
  }

  /** Like `upload`, from this machine to a different one. */
  copy(paths: readonly string[], to: Machine, folder: string): void {
    const sources = paths.map((path) => this.file(path));
    to.upload(sources, folder);
  }

  unplug(): void {
    shell(`ip link set ${this.link} down`);
  }

  plugIn(): void {
    shell(`ip link set ${this.link} up`);
  }

  /** systemd stops the services in their order. */
  async shutDown(): Promise<void> {
    await this.turnOff(() => this.start('systemctl poweroff').ended());
  }

  async reboot(): Promise<void> {
    await this.shutDown();
    await this.boot();
  }

  /** All processes die, and the kernel closes their connections. */
  async kill(): Promise<void> {
    await this.turnOff(() => process.kill(this.pid, 'SIGKILL'));
  }

  /** The machine disappears without closing its connections. */
  async losePower(): Promise<void> {
    this.unplug();
    await this.kill();
  }

  private async turnOff(end: () => unknown): Promise<void> {
    await end();
    await this.power.ended();
    // The kernel removes the link too, but only after the last socket has timed out.
    spawnSync('ip', ['link', 'delete', this.link]);
  }
}
