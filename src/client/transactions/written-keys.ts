import { nameOf } from '../checks/arguments.ts';
import type { Argument } from '../requests/argument.ts';
import { ELEMENT_READS } from './collection-reads.ts';

/** The writes that change only the elements that they name: the index of the first, and the step. */
const ELEMENT_WRITES: ReadonlyMap<Argument, readonly [first: number, step: number]> = new Map([
  ['HSET', [2, 2]],
  ['HINCRBYFLOAT', [2, 2]],
  ['HDEL', [2, 1]],
  ['SADD', [2, 1]],
  ['SREM', [2, 1]],
  ['ZADD', [3, 2]],
  ['ZINCRBY', [3, 2]],
  ['ZREM', [2, 1]],
]);

/** What a transaction is going to write. A read of a collection goes to the cluster, and can't see that. */
export class WrittenKeys {
  /** The written fields or members of each key. */
  private readonly keys = new Map<string, Set<string> | 'all'>();

  add(command: readonly Argument[]): void {
    // The library's scripts write only its own keys, and a TTL changes no element.
    if (/^(eval|pexpire|persist)/i.test(String(command[0]))) return;
    const key = nameOf(command[1]!);
    const layout = ELEMENT_WRITES.get(command[0]!);
    const elements = this.keys.get(key) ?? new Set<string>();
    this.keys.set(key, layout === undefined ? 'all' : elements);
    if (layout === undefined || elements === 'all') return;
    const [first, step] = layout;
    for (let at = first; at < command.length; at += step) elements.add(nameOf(command[at]!));
  }

  /** Whether the writes could change the reply to this read. */
  affects([name, key, ...elements]: readonly Argument[]): boolean {
    const written = this.keys.get(nameOf(key!));
    if (written === undefined) return false;
    if (written === 'all' || !ELEMENT_READS.has(name!)) return true;
    return elements.some((element) => written.has(nameOf(element)));
  }
}
