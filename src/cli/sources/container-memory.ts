import { totalmem } from 'node:os';
import { BackupError } from '../../backup/error.ts';
import { NodeMemory } from '../../nodejs/memory/memory.ts';
import { type MemoryPool, memoryPool, swapBytesOf } from '../../nodejs/memory/memory-limit.ts';
import { ResidentWatch } from '../../replica/space/resident-watch.ts';

/** The free memory that a replay leaves in its container. A node there needs more, for its load and as
 *  page cache for the files of Node.js. */
const RESERVE_BYTES = 16 * 2 ** 20;
const SHARED_RESERVE_BYTES = 48 * 2 ** 20;
/** A smaller process is neither a node nor a replay of much data. */
const SMALL_PROCESS_BYTES = 40 * 2 ** 20;

/** Counts all processes of the container as resident, because the kernel may kill them together. */
class ContainerMemory extends NodeMemory {
  private readonly container: MemoryPool;

  constructor(container: MemoryPool) {
    super(container.limitBytes);
    this.container = container;
  }

  override residentBytes(): number {
    return this.container.limitBytes - this.container.availableBytes();
  }

  get reserveBytes(): number {
    const ownBytes = super.residentBytes();
    const competes = Math.min(ownBytes, this.residentBytes() - ownBytes) > SMALL_PROCESS_BYTES;
    return competes ? SHARED_RESERVE_BYTES : RESERVE_BYTES;
  }
}

/**
 * Returns `Monitor.checkMemory` for a container. It collects garbage as a node does, and fails before the
 * container is full. If the container can swap, it does nothing, because a replay may exceed the limit.
 */
export function memoryCheck(
  container: MemoryPool = memoryPool(),
  hasSwap: boolean = swapBytesOf(container, 'SwapFree:') > 0,
): () => void {
  const { limitBytes } = container;
  if (limitBytes >= totalmem() || hasSwap || process.env['DKVS_MEMORY_LIMIT'] === 'off')
    return () => {};
  const memory = new ContainerMemory(container);
  const watch = new ResidentWatch(memory);
  return () => {
    if (performance.now() < watch.dueMs) return;
    watch.measure(performance.now());
    if (limitBytes - watch.residentBytes >= memory.reserveBytes) return;
    watch.collect(0);
    if (limitBytes - watch.residentBytes >= memory.reserveBytes) return;
    throw new BackupError(
      `this command needs memory for all data, but the processes in its container have almost reached the limit of ${Math.round(limitBytes / 2 ** 20)} MiB`,
      'run it in a container of its own, with at least as much memory as a node; to try it here anyway, set DKVS_MEMORY_LIMIT=off',
    );
  };
}
