import { createServer, type Server } from 'node:net';

/**
 * Ports that belong to this process until it releases them. A restarted cluster doesn't use its
 * ports for a moment, so one port of the block serves as a lock. All are below the range from which
 * Linux takes ports for outgoing connections.
 */
export interface PortBlock {
  /** The first of `size` ports; those 10000 higher belong to the block, too. */
  readonly first: number;
  release(): void;
}

const RANGE_FIRST = 21_000;
const BLOCKS = 88;
const BLOCK_PORTS = 20;
/** Without the lock and the last port. A `dkvs cluster` at a block's first port has its gateway 98
 *  higher, which is the last port of another block. */
export const BLOCK_SIZE: number = BLOCK_PORTS - 2;

const locks = new Set<Server>();

/** Called when a test file has ended. Many files run in one process, which would take all blocks. */
export function releaseAllPorts(): void {
  for (const lock of locks) release(lock);
}

function release(lock: Server): void {
  if (locks.delete(lock)) lock.close();
}

export async function reservePorts(): Promise<PortBlock> {
  const start = Math.floor(Math.random() * BLOCKS);
  for (let i = 0; i < BLOCKS; i++) {
    const lockPort = RANGE_FIRST + ((start + i) % BLOCKS) * BLOCK_PORTS;
    const lock = await listen(lockPort);
    if (lock === null) continue;
    if (await hasNodes(lockPort + 1)) {
      lock.close();
      continue;
    }
    locks.add(lock);
    return { first: lockPort + 1, release: () => release(lock) };
  }
  throw new Error('every block of ports is taken');
}

/** The nodes of a killed `dkvs cluster` keep their peer ports for a moment after their test. */
async function hasNodes(first: number): Promise<boolean> {
  for (const port of [first, first + 1, first + 2]) {
    const server = await listen(port + 10_000);
    if (server === null) return true;
    server.close();
  }
  return false;
}

function listen(port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', () => resolve(null));
    server.listen(port, '127.0.0.1', () => resolve(server.unref()));
  });
}
