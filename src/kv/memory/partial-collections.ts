import { byteString } from '../../base/bytes/bytes.ts';
import { type CollectionBuilder, collectionBuilder } from '../collections/collection-builder.ts';
import { bytesIn, summaryOf } from '../collections/stored.ts';
import type { TreeContext } from '../collections/tree-context.ts';
import { isValueType, type ValueType } from '../collections/value-type.ts';
import { MalformedState } from '../snapshot/state-stream.ts';
import type { CollectionTable } from './collection-table.ts';
import { SerialMap } from './serial-map.ts';

interface PartialCollection {
  readonly type: ValueType;
  readonly elements: CollectionBuilder;
  readonly summary: string;
  readonly table: CollectionTable;
  /** The length of the chunks that are still to come. */
  bytesLeft: number;
}

/**
 * The large collections of a snapshot whose chunks haven't all arrived. Each moves to its table as soon
 * as its last chunk arrives, so that a loading node doesn't hold a tree for every future off-heap hash.
 */
export class PartialCollections {
  private readonly treeContext: TreeContext;
  private readonly bySerial = new SerialMap<PartialCollection>();
  private count = 0;

  constructor(treeContext: TreeContext) {
    this.treeContext = treeContext;
  }

  /** Expects the chunks of a key. @returns false if no large collection has this type */
  begin(serial: number, type: number, summary: Uint8Array, table: CollectionTable): boolean {
    if (!isValueType(type)) return false;
    const elements = collectionBuilder(type, this.treeContext);
    if (elements === null) return false;
    const bytesLeft = bytesIn(summary, 0);
    this.bySerial.set(serial, { type, elements, summary: byteString(summary), table, bytesLeft });
    this.count++;
    return true;
  }

  /** Copies the next chunk of a key.
   *  @throws MalformedState if it is malformed, or the elements contradict the summary */
  append(serial: number, packed: Uint8Array): void {
    const partial = this.bySerial.get(serial);
    if (partial === undefined || !partial.elements.append(packed))
      throw new MalformedState(`a malformed chunk of item ${serial}`);
    partial.bytesLeft -= packed.length;
    if (partial.bytesLeft > 0) return;
    const { stored } = partial.elements;
    if (stored instanceof Uint8Array || byteString(summaryOf(stored)) !== partial.summary)
      throw new MalformedState(`the elements of item ${serial} do not have its hash`);
    partial.table.add(serial, partial.type, stored);
    this.bySerial.delete(serial);
    this.count--;
  }

  /** @throws MalformedState if chunks are missing at the end of the snapshot */
  assertNoneLeft(): void {
    if (this.count > 0) throw new MalformedState(`${this.count} collections lack elements`);
  }
}
