import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss, missingTool } from '../../tools.ts';
import { type PortBlock, reservePorts } from '../ports.ts';
import { Program } from '../program.ts';
import { Drive } from './drive.ts';
import { serveDrive } from './nbd.ts';

/** The folder that `.ci/guest` has filled. */
const MACHINE = process.env['KERNEL_GUEST'];
/** The built checkout whose `dkvs` runs in the guest. */
const CHECKOUT = process.env['DKVS_KERNEL_BUILD'] ?? ROOT;
const QEMU = 'qemu-system-x86_64';
const MIB = 1024 * 1024;
const WAKE_MS = 1000;
const KERNEL_FLAGS =
  'console=ttyS0 loglevel=1 panic=-1 mitigations=off cryptomgr.notests init_on_alloc=0 ' +
  'no_timer_check tsc=reliable nowatchdog';

/** The flags of `mkfs`. ext4 gets the blocks of a large disk, and reserves over a segment for root. */
const FORMATS = { ext4: ['-T', 'default', '-m', '10'], xfs: [] } as const;
type FileSystem = keyof typeof FORMATS;
export const FILE_SYSTEMS = Object.keys(FORMATS) as readonly FileSystem[];

/** The rest of each large value, after its number. */
export const FILLER: string = 'large value '.repeat(75_000);

export const missingGuest = (): string | false =>
  MACHINE === undefined
    ? mayMiss('kernel-guest', 'only with `.ci/run kernel`')
    : missingTool(QEMU, 'mkfs.ext4', 'mkfs.xfs');

/** The last acknowledged number of each key. */
export type Acknowledged = Readonly<Record<string, number>>;

/**
 * Linux under software emulation, without a network card. Its clock counts instructions, so a busy host
 * causes no timeouts. It runs shell commands, with the functions of init.sh.
 */
export class Guest {
  readonly drive: Drive;
  private readonly ports: PortBlock;
  private readonly folder = fs.mkdtempSync(join(tmpdir(), 'dkvs-vm-'));
  private readonly transfer = this.image('transfer', 400);
  private readonly server: Server;
  private readonly qemu: Program;
  /** Each with the number of the drive's events before it. */
  private acks: { key: string; number: number; events: number }[] = [];
  private lines: string[] = [];
  private onEnd: (code: number) => void = () => {};

  static async boot(type: FileSystem): Promise<Guest> {
    const guest = new Guest(type, await reservePorts());
    try {
      await guest.outputOf('the boot');
      await guest.run(`TYPE=${type} PORT=${guest.port}; dkvs serve --help > /dev/null`);
      return guest;
    } catch (error) {
      await guest.close();
      throw error;
    }
  }

  private constructor(type: FileSystem, ports: PortBlock) {
    this.ports = ports;
    const empty = this.image('data', 320);
    execFileSync(`mkfs.${type}`, ['-q', ...FORMATS[type], empty]);
    this.drive = new Drive(fs.readFileSync(empty));
    this.server = serveDrive(this.drive, join(this.folder, 'nbd'));
    const drives = [
      `${join(MACHINE!, 'root.img')},readonly=on`,
      `${this.productImage()},cache=unsafe`,
      'nbd+unix:///?socket=nbd,werror=report',
      `${this.transfer},cache=unsafe`,
    ];
    const flags = [
      ...'-accel tcg -icount shift=0 -cpu Nehalem -m 2048 -no-reboot'.split(' '),
      ...drives.flatMap((drive) => ['-drive', `format=raw,if=virtio,file=${drive}`]),
      ...['-kernel', join(MACHINE!, 'vmlinuz'), '-initrd', join(MACHINE!, 'initrd.cpio')],
      ...['-append', KERNEL_FLAGS],
      ...'-nodefaults -nic none -display none -serial stdio -name guest'.split(' '),
    ];
    this.qemu = new Program([QEMU, ...flags], { cwd: this.folder });
    const input = this.qemu.process.stdout!;
    createInterface({ input, crlfDelay: Infinity }).on('line', (line) => this.hear(line));
    this.server.once('connection', () => this.keepAwake());
  }

  /**
   * With `-icount`, QEMU 7.2 sometimes misses a wake-up: its processor and its main loop both sleep, and
   * the guest's clock stands still. SIGALRM only wakes that loop, which exists before the drives do.
   */
  private keepAwake(): void {
    const timer = setInterval(() => this.qemu.process.kill('SIGALRM'), WAKE_MS);
    void this.qemu.closed.then(() => clearInterval(timer));
  }

  /** The port of the guest's node. It is reserved on the host too, for a node with the same files. */
  get port(): number {
    return this.ports.first;
  }

  /** Runs commands, each of which must succeed. @returns the output of the last one */
  async run(...commands: readonly string[]): Promise<string> {
    let output = '';
    for (const command of commands) {
      this.qemu.process.stdin!.write(`${command}\n`);
      output = await this.outputOf(command);
    }
    return output;
  }

  /** Ends the node, and mounts an empty file system. */
  async reset(): Promise<void> {
    this.drive.fails = () => false;
    await this.run('crash; ! grep -q /data /proc/mounts || umount /data');
    this.drive.rewind(0);
    this.acks = [];
    await this.run('attach');
  }

  /** The writes that clients had seen succeed while the drive had at most this many events. */
  acknowledged(events = Infinity): Acknowledged {
    const early = this.acks.filter((ack) => ack.events <= events);
    return Object.fromEntries(early.map(({ key, number }) => [key, number]));
  }

  /** Mounts the drive, which replays its journal. @returns a folder of the host with its files */
  async exportFiles(): Promise<string> {
    const listing = await this.run('attach && export_files && umount /data');
    const folder = join(this.folder, 'files');
    fs.rmSync(folder, { recursive: true, force: true });
    const transfer = fs.openSync(this.transfer, 'r');
    for (const line of listing.split('\n').filter(Boolean)) {
      const [at, size, name] = line.split(' ');
      const [path, bytes] = [join(folder, name!), Buffer.allocUnsafe(Number(size))];
      fs.readSync(transfer, bytes, 0, bytes.length, Number(at) * MIB);
      fs.mkdirSync(dirname(path), { recursive: true });
      fs.writeFileSync(path, bytes);
    }
    fs.closeSync(transfer);
    return folder;
  }

  async close(): Promise<void> {
    await this.qemu.end('SIGKILL');
    await new Promise((resolve) => this.server.close(resolve));
    this.ports.release();
    fs.rmSync(this.folder, { recursive: true });
  }

  private async outputOf(command: string): Promise<string> {
    const ended = new Promise<number>((resolve) => (this.onEnd = resolve));
    const code = await Promise.race([ended, this.qemu.closed]);
    const output = this.lines.splice(0).join('\n').trim();
    assert.ok(code === 0, `failed in the guest: ${command}\n${output}${this.qemu.stderr}`);
    return output;
  }

  private hear(line: string): void {
    const [, key, number] = /^ACK (\w+) (\d+)$/.exec(line) ?? [];
    if (key !== undefined) {
      this.acks.push({ key, number: Number(number), events: this.drive.events.length });
      return;
    }
    const [text, code] = line.split('@@END ');
    this.lines.push(text!);
    if (code !== undefined) this.onEnd(Number(code));
  }

  private image(name: string, mebibytes: number): string {
    const path = join(this.folder, `${name}.img`);
    fs.writeFileSync(path, '');
    fs.truncateSync(path, mebibytes * MIB);
    return path;
  }

  private productImage(): string {
    const [tree, image] = [join(this.folder, 'dkvs'), this.image('dkvs', 80)];
    const filter = (path: string) => !/bundles.(compiled|types)/.test(path);
    for (const part of ['package.json', 'bin', 'build/bundles'])
      fs.cpSync(join(CHECKOUT, part), join(tree, part), { recursive: true, filter });
    fs.copyFileSync(join(ROOT, 'test/real/kernel/init.sh'), join(tree, 'init.sh'));
    fs.writeFileSync(join(tree, 'filler'), FILLER);
    execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-d', tree, image]);
    return image;
  }
}
