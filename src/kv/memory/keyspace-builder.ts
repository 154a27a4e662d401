import { borrowedBlock } from '../collections/block.ts';
import { bytesIn } from '../collections/stored.ts';
import { isValueType, ValueType } from '../collections/value-type.ts';
import type { StateItemReader } from '../snapshot/state-item-reader.ts';
import { MalformedState } from '../snapshot/state-stream.ts';
import { CellTable } from './cell-table.ts';
import { Cells, LARGE, NO_EXPIRY } from './cells.ts';
import { CollectionTable } from './collection-table.ts';
import { CreationOrder } from './creation-order.ts';
import { Databases } from './databases.ts';
import { ExpiryOrder } from './expiry-order.ts';
import type { HashKey } from './half-sip-hash.ts';
import { KeyOrder } from './key-order.ts';
import { KEY_OVERHEAD_BYTES } from './key-overhead.ts';
import type { KeyspaceParts } from './keyspace-parts.ts';
import { NumberList } from './number-list.ts';
import { PartialCollections } from './partial-collections.ts';
import { NOWHERE } from './slab.ts';

/** How many out-of-order cells are inserted between two yields, and the cost of each. */
const SLICE = 256;
const STRAY_UNITS = 4;

/** Builds all databases from the items of a snapshot. */
export class DatabasesBuilder {
  private readonly hashKey: HashKey;
  private readonly databases: Databases;
  private readonly builders: (KeyspaceBuilder | undefined)[] = [];
  private readonly partial: PartialCollections;

  constructor(hashKey: HashKey) {
    this.hashKey = hashKey;
    this.databases = new Databases(hashKey);
    this.partial = new PartialCollections(this.databases.commons.treeContext);
  }

  /** Adds the item or chunk that the reader has just read. @throws MalformedState */
  add(item: StateItemReader): void {
    const { builders, hashKey, partial } = this;
    if (item.isChunk) {
      const { bytes, keyTo, serial, valueTo } = item;
      partial.append(serial, bytes.subarray(keyTo, valueTo));
      return;
    }
    builders[item.database] ??= new KeyspaceBuilder(hashKey, partial);
    builders[item.database]!.add(item);
  }

  /** Yields the cost of each slice, in cells. @throws MalformedState */
  *build(keysCreated: number): Generator<number, Databases> {
    const { builders, databases } = this;
    this.partial.assertNoneLeft();
    databases.commons.keysCreated = keysCreated;
    databases.postponeOrder();
    for (const [database, builder] of builders.entries())
      if (builder !== undefined) databases.open(database).takeOver(yield* builder.build());
    return databases;
  }
}

/**
 * Builds a keyspace from the items of a snapshot as they arrive. It is faster than adding keys with
 * `set`: items are in the order of creation, and have their hashes.
 */
class KeyspaceBuilder {
  private readonly cells = new Cells();
  private readonly table: CellTable;
  private readonly creation = new CreationOrder(this.cells);
  private readonly expiries = new ExpiryOrder(this.cells);
  /** Cells that didn't arrive in the order of their creation. */
  private readonly strays = new NumberList();
  private dataBytes = 0;
  private digest = 0;
  private readonly partial: PartialCollections;
  private readonly collections = new CollectionTable();

  constructor(hashKey: HashKey, partial: PartialCollections) {
    this.partial = partial;
    this.table = new CellTable(this.cells, hashKey);
  }

  /** Adds the item that the reader has just read. @throws MalformedState if its key is there already */
  add(item: StateItemReader): void {
    const { cells, table } = this;
    const { keyFrom, keyTo, valueTo, bytes, serial, type, expiresAtMs } = item;
    if (type !== ValueType.String) this.checkCollection(item);
    const hash = table.hash(bytes, keyFrom, keyTo);
    if (table.find(hash, bytes, keyFrom, keyTo) !== NOWHERE) {
      throw new MalformedState('a key is in it twice');
    }
    const address = cells.restore(
      item.view,
      keyFrom,
      keyTo - keyFrom,
      valueTo - keyTo,
      serial,
      item.modRevision,
      item.share,
      expiresAtMs,
      type,
    );
    if (item.isSummed) cells.setSummed(address, true);
    table.add(hash, address);
    if (item.inOrder) this.creation.append(address);
    else this.strays.push(address);
    if (expiresAtMs !== NO_EXPIRY) this.expiries.add(address, expiresAtMs);
    const valueBytes = type < LARGE ? valueTo - keyTo : bytesIn(bytes, keyTo);
    this.dataBytes += KEY_OVERHEAD_BYTES + keyTo - keyFrom + valueBytes;
    this.digest = (this.digest + item.share) | 0;
  }

  private checkCollection({ bytes, keyTo, valueTo, serial, type }: StateItemReader): void {
    const { collections, partial } = this;
    const value = bytes.subarray(keyTo, valueTo);
    if (type >= LARGE && partial.begin(serial, type & ~LARGE, value, collections)) return;
    if (!isValueType(type) || borrowedBlock(value) === null)
      throw new MalformedState(`item ${serial} has a malformed value of type ${type}`);
    collections.add(serial, type, value);
  }

  /**
   * Yields the cost of each slice, in cells. The order of the keys is postponed (`Keyspace.arrange`).
   * @throws MalformedState if a serial occurs twice.
   */
  *build(): Generator<number, KeyspaceParts> {
    const { cells, collections, creation, dataBytes, expiries, digest, strays, table } = this;
    for (const [at, address] of strays.values.entries()) {
      const serial = cells.serial(address);
      const [next] = creation.oldestFrom(serial);
      if (next !== undefined && cells.serial(next) === serial) {
        throw new MalformedState(`two of its keys were created as number ${serial}`);
      }
      creation.insert(address);
      if (at % SLICE === 0) yield SLICE * STRAY_UNITS;
    }
    const order = new KeyOrder(cells, creation);
    order.postpone();
    return { cells, collections, table, order, creation, expiries, digest, dataBytes };
  }
}
