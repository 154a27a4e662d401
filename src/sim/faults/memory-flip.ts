import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import { encodeCommand } from '../../kv/commands/command.ts';
import type { StateView } from '../../kv/state-view.ts';
import { pick } from '../pick.ts';

/**
 * Flips one bit of a value in the memory of a node, so that clients read something else. It doesn't
 * depend on how values are stored, because it searches all byte arrays that the state machine holds.
 * @param key the key to damage, as a byte string; by default, one is drawn
 * @returns the key; null if there is no value to change
 */
export function flipValue(machine: StateView, random: Prng, key?: string): string | null {
  const keys = (key === undefined ? [...machine.keysFrom('')] : [key]).filter(
    (each) => readValue(machine, each) !== '',
  );
  if (keys.length === 0) return null;
  const chosen = pick(random, keys);
  const value = readValue(machine, chosen);
  const isFlipped = flipBit(machine, value, random, () => readValue(machine, chosen) !== value);
  return isFlipped ? chosen : null;
}

/**
 * Flips a bit in the copy of a value that clients read, and not in its copies in the change feed.
 * @returns false if there is no such copy
 */
export function flipBit(
  machine: StateView,
  value: string,
  random: Prng,
  matters: () => boolean,
): boolean {
  const [offset, bit] = [random.below(value.length), 1 << random.below(8)];
  for (const bytes of byteArraysOf(machine)) {
    for (let at = find(bytes, value, 0); at >= 0; at = find(bytes, value, at + 1)) {
      bytes[at + offset]! ^= bit;
      if (matters()) return true;
      bytes[at + offset]! ^= bit;
    }
  }
  return false;
}

/** The value that a client would read; empty if there is none. @param key a byte string */
export function readValue(machine: StateView, key: string): string {
  const record = encodeCommand({ kind: 'get', key: bytesOf(key) });
  const reply = machine.read(record, machine.clockMs, false);
  if (reply?.kind === 'blob') return byteString(reply.bytes);
  return reply?.kind === 'bulk' ? reply.bytes : '';
}

/** All byte arrays that can be reached from this object. */
function byteArraysOf(root: object): readonly Uint8Array[] {
  const seen = new Set<object>([root]);
  const buffers = new Set<ArrayBufferLike>();
  for (const object of seen) {
    if (ArrayBuffer.isView(object)) {
      buffers.add(object.buffer);
      continue;
    }
    const inside = object instanceof Map ? [...object.values()] : Object.values(object);
    for (const value of inside) if (typeof value === 'object' && value !== null) seen.add(value);
  }
  return [...buffers].map((buffer) => new Uint8Array(buffer));
}

/** The first position of `value` in `bytes` from this offset on; -1 if there is none. */
function find(bytes: Uint8Array, value: string, from: number): number {
  const first = value.charCodeAt(0);
  for (let at = bytes.indexOf(first, from); at >= 0; at = bytes.indexOf(first, at + 1)) {
    let same = 1;
    while (same < value.length && bytes[at + same] === value.charCodeAt(same)) same++;
    if (same === value.length) return at;
  }
  return -1;
}
