import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { hostname } from 'node:os';
import path from 'node:path';
import { handOverSocket } from '../files/directory-owner.ts';
import { bootId, isRunning, type ProcessIdentity, processNamespace } from './process-identity.ts';

/** File systems that one kernel at a time can use: ext2 to ext4, XFS, Btrfs, F2FS, ZFS. */
const LOCAL_FILE_SYSTEMS = [0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x2fc12fc1];
/**
 * The longest path of a Unix socket. Its address has 108 bytes on Linux and 104 elsewhere,
 * including a final zero.
 */
export const SOCKET_PATH_BYTES_MAX = 103;
const HOST_CHARACTERS_MAX = 32;

const BEACON_NAME =
  /^lock\.(?<number>\d{1,15})\.(?<device>\d+)\.(?<reach>local|shared)\.[0-9a-f]{8}\.(?<host>[\w-]*)$/;

/**
 * Tells other processes that the owner of a lock is alive: a Unix socket in the data directory, on which
 * the owner listens. Pathname sockets don't depend on process or network namespaces. The kernel accepts
 * connections even if the owner is suspended, and refuses them once its last thread has ended.
 * The file name is `lock.NUMBER.DEVICE.REACH.RANDOM.HOST`.
 */
export interface Beacon {
  readonly name: string;
  /** The number of the lock that this beacon belongs to. */
  readonly number: number;
  /** The device number of the directory, as the owner sees it. */
  readonly device: string;
  /** Whether the owner sees a file system that only one kernel can use. */
  readonly isLocal: boolean;
  readonly host: string;
}

export interface CreatedBeacon {
  readonly name: string;
  remove(): void;
}

/**
 * What a beacon says about its owner. `alive` and `gone` are certain. `removed`: the beacon has just
 * disappeared, so the directory has to be listed again. `unknown`: the owner may run on another machine,
 * or use the directory through another mount.
 */
export type Probe = 'alive' | 'gone' | 'removed' | 'unknown';

/** The beacons of this process that are symbolic links, because their file system has no sockets. */
const own = new Set<string>();

export function parseBeacon(name: string): Beacon | null {
  const parts = BEACON_NAME.exec(name)?.groups;
  if (parts === undefined) return null;
  const { number, device, reach, host } = parts;
  return {
    name,
    number: Number(number),
    device: device!,
    isLocal: reach === 'local',
    host: host!,
  };
}

/**
 * Creates the beacon for a lock. When this function returns, the kernel accepts connections to it.
 * @throws what node:fs throws
 */
export function createBeacon(directory: string, number: number): CreatedBeacon {
  const reach = isLocalFileSystem(directory) ? 'local' : 'shared';
  const random = randomBytes(4).toString('hex');
  const name = `lock.${number}.${deviceOf(directory)}.${reach}.${random}.${hostLabel()}`;
  const file = path.join(directory, name);
  const server = listen(directory, name);
  if (server === null) {
    // This file system has no sockets. Processes of the same namespace can still look at /proc.
    fs.symlinkSync(namespaceLabel(), file);
    own.add(name);
  } else handOverSocket(file);
  return {
    name,
    remove() {
      own.delete(name);
      fs.rmSync(file, { force: true });
      server?.close();
    },
  };
}

function listen(directory: string, name: string): net.Server | null {
  const server = net.createServer((socket) => socket.on('error', () => {}).destroy());
  // A failure to listen is detected at once through `server.listening`, so the later error event is
  // ignored.
  server.on('error', () => {});
  withSocketPath(directory, name, (address) => server.listen(address));
  return server.listening ? server.unref() : null;
}

/**
 * Finds out from a beacon whether the owner of a lock is alive.
 * @param owner the process that the lock names
 */
export async function probeBeacon(
  directory: string,
  beacon: Beacon,
  owner: ProcessIdentity,
): Promise<Probe> {
  const file = path.join(directory, beacon.name);
  const found = fs.lstatSync(file, { throwIfNoEntry: false });
  if (found === undefined) return 'removed';
  const isSameKernel = owner.bootId === bootId() && (owner.bootId !== '' || isThisHost(beacon));
  if (!found.isSocket()) {
    if (own.has(beacon.name)) return 'alive';
    const isSameNamespace = isSameKernel && fs.readlinkSync(file) === namespaceLabel();
    if (!isSameNamespace) return 'unknown';
    return isRunning(owner) ? 'alive' : 'gone';
  }
  const answer = await connect(directory, beacon.name);
  if (answer !== 'refused') return answer;
  // A refused connection proves that the owner is gone only on the mounted file system on which the
  // socket was created. If both processes see a local file system, it is the same one, or the machine has
  // been restarted since.
  const isLocalToBoth = beacon.isLocal && isLocalFileSystem(directory);
  const isSameMount = isSameKernel && beacon.device === deviceOf(directory);
  return isLocalToBoth || isSameMount ? 'gone' : 'unknown';
}

function connect(
  directory: string,
  name: string,
): Promise<'alive' | 'refused' | 'removed' | 'unknown'> {
  return new Promise((resolve) => {
    const socket = new net.Socket();
    socket.on('connect', () => {
      socket.destroy();
      resolve('alive');
    });
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      // EAGAIN: a suspended owner has not accepted any connection for so long that the queue is full.
      if (code === 'EAGAIN') resolve('alive');
      else if (code === 'ECONNREFUSED') resolve('refused');
      else if (code === 'ENOENT') resolve('removed');
      else resolve('unknown');
    });
    withSocketPath(directory, name, (address) => socket.connect(address));
  });
}

/** Calls `use` with a path that is short enough for a socket, and valid until `use` returns. */
function withSocketPath(directory: string, name: string, use: (address: string) => void): void {
  const file = path.resolve(directory, name);
  if (Buffer.byteLength(file) <= SOCKET_PATH_BYTES_MAX) {
    use(file);
    return;
  }
  const descriptor = fs.openSync(directory, 'r');
  try {
    use(`/proc/self/fd/${descriptor}/${name}`);
  } finally {
    fs.closeSync(descriptor);
  }
}

/**
 * The target of the symbolic link that stands in for a beacon where sockets are impossible. It
 * can't be empty.
 */
const namespaceLabel = (): string => processNamespace() || 'none';

function isThisHost({ host }: Beacon): boolean {
  return host === hostLabel();
}

function hostLabel(): string {
  return hostname()
    .replace(/[^\w-]/g, '-')
    .slice(0, HOST_CHARACTERS_MAX);
}

function deviceOf(directory: string): string {
  return String(fs.statSync(directory, { bigint: true }).dev);
}

export function isLocalFileSystem(directory: string): boolean {
  return LOCAL_FILE_SYSTEMS.includes(fs.statfsSync(directory).type);
}
