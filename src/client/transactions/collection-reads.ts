import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { nameOf } from '../checks/arguments.ts';
import type { Argument } from '../requests/argument.ts';
import type { ElementGuard, Guard } from '../requests/transaction.ts';

/** The reads whose arguments after the key are elements, and whose replies depend on nothing else. */
export const ELEMENT_READS: ReadonlySet<Argument> = new Set([
  'HGET',
  'HMGET',
  'HEXISTS',
  'SISMEMBER',
  'ZSCORE',
]);

/** Guards on elements repeat their values in the log. Beyond these totals, reads guard whole keys. */
const ELEMENTS_MAX = 10_000;
const LENGTH_MAX = 4 * 1024 * 1024;

/**
 * What a run of a transaction has read of collections. Either `revisions` protects these reads, or
 * `wholeKeys` together with `elements`, which conflict less often.
 */
export class CollectionReads {
  /** The revision at each read. A key is listed twice if it changed in between. */
  readonly revisions: Map<string, Guard> = new Map();
  /** The revisions at the reads that `elements` doesn't cover. */
  readonly wholeKeys: Map<string, Guard> = new Map();
  readonly elements: ElementGuard[] = [];
  private length = 0;

  add(guard: Guard, command: readonly Argument[], reply: RespValue): void {
    const name = `${guard.revision} ${nameOf(guard.key)}`;
    this.revisions.set(name, guard);
    const elements = elementGuardsOf(command, reply);
    const length = elements
      .flatMap(({ read, reply }) => [...read, reply ?? ''])
      .reduce((sum, word) => sum + word.length, this.length);
    const fits = this.elements.length + elements.length <= ELEMENTS_MAX && length <= LENGTH_MAX;
    if (elements.length > 0 && fits) {
      this.elements.push(...elements);
      this.length = length;
    } else this.wholeKeys.set(name, guard);
  }
}

function elementGuardsOf(
  [name, key, ...elements]: readonly Argument[],
  reply: RespValue,
): ElementGuard[] {
  if (!ELEMENT_READS.has(name!)) return [];
  const replies = reply.kind === 'array' ? reply.items : [reply];
  return elements.map((element, i) => ({
    read: [name!, key!, element],
    reply: wordOf(replies[i]!),
  }));
}

function wordOf(reply: RespValue): Argument | null {
  // The bytes are copied, because a slice would keep all that arrived with it in memory.
  if (reply.kind === 'bulk') return new Uint8Array(reply.bytes);
  return reply.kind === 'integer' ? String(reply.value) : null;
}
