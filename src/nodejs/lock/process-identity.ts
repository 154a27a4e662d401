import fs from 'node:fs';

/**
 * Identifies a process uniquely. Its id alone doesn't, because ids are reused; in a container it is
 * always 1.
 */
export interface ProcessIdentity {
  readonly pid: number;
  /** When the process started, in clock ticks since the boot; '' without /proc. */
  readonly startTime: string;
  /** The boot id of the running kernel; '' without /proc. */
  readonly bootId: string;
}

/**
 * This process as /proc knows it. Its id there differs from `process.pid` when /proc belongs to another
 * process namespace, and other processes look it up in /proc.
 */
export function identifySelf(): ProcessIdentity {
  const pidInProc = Number(readLink('/proc/self'));
  return identify(pidInProc > 0 ? pidInProc : process.pid);
}

function identify(pid: number): ProcessIdentity {
  // The start time is field 22 of /proc/PID/stat. Fields are counted from the end of the second one, the
  // name in brackets, which may hold any characters.
  const stat = readText(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const isZombie = fields[0] === 'Z';
  const startTime = stat === '' || isZombie ? '' : (fields[19] ?? '');
  return { pid, startTime, bootId: bootId() };
}

/** Encodes a process identity as `PID:STARTTIME:BOOTID`, in at most 56 bytes. */
export function encodeIdentity({ pid, startTime, bootId }: ProcessIdentity): string {
  return `${pid}:${startTime}:${bootId}`;
}

/** Decodes a process identity; null if the text names no process. */
export function decodeIdentity(text: string): ProcessIdentity | null {
  const [, pid, startTime, bootId] = /^(\d+):(\d*):(.*)$/.exec(text) ?? [];
  if (pid === undefined) return null;
  return { pid: Number(pid), startTime: startTime!, bootId: bootId! };
}

/** Whether this very process runs, as far as it can be seen from this process namespace. */
export function isRunning(identity: ProcessIdentity): boolean {
  const now = identify(identity.pid);
  if (identity.bootId !== now.bootId) return false;
  if (identity.startTime !== '') return identity.startTime === now.startTime;
  // Without /proc, only the process id is known. If it equals this process's own id, it belonged to an
  // earlier process: in a container, each new main process has id 1.
  if (identity.pid === process.pid) return false;
  try {
    process.kill(identity.pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** Whether the process has the directory open; null if this user isn't allowed to find out. */
export function hasOpen(pid: number, directory: string): boolean | null {
  try {
    const { dev, ino } = fs.statSync(directory, { bigint: true });
    return fs.readdirSync(`/proc/${pid}/fd`).some((descriptor) => {
      const path = `/proc/${pid}/fd/${descriptor}`;
      const open = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
      return open?.dev === dev && open.ino === ino;
    });
  } catch {
    return null;
  }
}

/** The kernel's boot id, which differs for every boot of every machine; '' where there is no /proc. */
export function bootId(): string {
  return readText('/proc/sys/kernel/random/boot_id').trim();
}

/** Identifies this process's PID namespace, within which processes see each other under the same ids; ''
 *  where there is no /proc. */
export function processNamespace(): string {
  return readLink('/proc/self/ns/pid');
}

function readText(file: string): string {
  try {
    return fs.readFileSync(file, 'latin1');
  } catch {
    return '';
  }
}

function readLink(file: string): string {
  try {
    return fs.readlinkSync(file);
  } catch {
    return '';
  }
}
