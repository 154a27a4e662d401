import { bytesEqual } from '../../base/bytes/bytes.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { DiskError } from '../../platform/disk.ts';
import { isUnused } from '../../server/directory/new-directory.ts';
import { isRefusal } from '../../storage/recovery/refusal.ts';
import type { DurableState } from '../../storage/state/hard-state.ts';
import { readSlots } from '../../storage/state/hard-state-files.ts';

/**
 * Whether a member of a local cluster has lost its data: the cluster has formed, but the member's
 * directory is missing, empty, or new to the others (docs/internals/admission.md). Starting the node
 * would show that too, but would create a directory where the user may want to put the old one back.
 * @param others the data directories of the other members
 */
export function isLostDirectory(path: string, others: readonly string[]): boolean {
  if (!isUnused(path)) return false;
  const states = others.flatMap((other) => hardStateIn(other) ?? []);
  const own = hardStateIn(path);
  // After an interrupted first start, the others may know a directory that has never voted.
  const isKnown = states
    .flatMap(({ bindings }) => bindings)
    .some(({ directoryId }) => own !== null && bytesEqual(directoryId, own.directoryId));
  return !isKnown && states.some(({ established }) => established);
}

/** The hard state in a data directory; null if it is missing or unreadable. */
export function hardStateIn(path: string): DurableState | null {
  let disk: NodeDisk | undefined;
  try {
    disk = new NodeDisk(path, 'read');
    const slots = readSlots(disk);
    return isRefusal(slots) ? null : slots.image.state;
  } catch (error) {
    if (error instanceof DiskError) return null;
    throw error;
  } finally {
    disk?.close();
  }
}
