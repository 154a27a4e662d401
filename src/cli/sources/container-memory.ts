import { totalmem } from 'node:os';
import { NodeMemory } from '../../host/memory.ts';
import { type MemoryPool, memoryPool } from '../../host/memory-limit.ts';
import { RecoveryError } from '../../recovery/error.ts';
import { ResidentWatch } from '../../replica/space/resident-watch.ts';

/** A replay continues while this much is free, even if that is a small share of a large container. */
const ENOUGH_BYTES = 64 * 2 ** 20;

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

  /** Whether other processes take most of the container. A node's files need the rest as page cache. */
  get isOccupied(): boolean {
    return this.residentBytes() - super.residentBytes() > this.container.limitBytes / 2;
  }
}

/**
 * Returns `Monitor.checkMemory` for a container. It collects garbage as a node does, and fails where a
 * node would refuse more data, or sooner beside a node. Outside a container it
 * does nothing, because the machine may swap.
 */
export function memoryCheck(container: MemoryPool = memoryPool()): () => void {
  const { limitBytes } = container;
  if (limitBytes >= totalmem() || process.env['DKVS_MEMORY_LIMIT'] === 'off') return () => {};
  const memory = new ContainerMemory(container);
  const watch = new ResidentWatch(memory, performance);
  return () => {
    if (performance.now() < watch.dueMs) return;
    watch.measure(performance.now());
    if (limitBytes - watch.residentBytes >= ENOUGH_BYTES) return;
    if (!watch.isCritical && !memory.isOccupied) return;
    throw new RecoveryError(
      `this command needs memory for all data, but its container has almost reached its limit of ${Math.round(limitBytes / 2 ** 20)} MiB`,
      'run it in a container of its own, with at least as much memory as a node; if the container can swap, set DKVS_MEMORY_LIMIT=off',
    );
  };
}
