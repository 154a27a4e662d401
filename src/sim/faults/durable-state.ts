import {
  type DurableState,
  decodeSlot,
  SLOT_NAMES,
  type StateImage,
} from '../../storage/state/hard-state.ts';
import type { SimServer } from '../server.ts';

const NOTHING = new Uint8Array();

/** The hard state that a crash now would leave; null if there is none. */
export function durableState(server: SimServer): DurableState | null {
  return stateIn((name) => server.disk.durableFile(name));
}

/** Reads the hard state from the newer of its two slots that is valid; null if neither is. */
export function stateIn(read: (name: string) => Uint8Array | null): DurableState | null {
  const slots = SLOT_NAMES.map((name) => decodeSlot(read(name) ?? NOTHING));
  const valid = slots.filter((slot): slot is StateImage => typeof slot === 'object');
  valid.sort((a, b) => b.sequence - a.sequence);
  return valid[0]?.state ?? null;
}

/** Whether the node has finished its first start (docs/internals/admission.md). */
export function isEstablished(server: SimServer): boolean {
  return durableState(server)?.established === true;
}
