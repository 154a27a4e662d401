import type { Database } from 'dkvs';

export interface Item {
  readonly left: number;
  readonly sold: number;
}

/** `conflict`: an order with this id is for another item. */
export type Outcome = 'bought' | 'sold-out' | 'conflict';

/** Stock and orders. It knows nothing of HTTP or nodes, so its tests need neither. */
export class Shop {
  private readonly db: Database;

  constructor(db: Database) {
    this.db = db;
  }

  /** @returns how many are left */
  restock(item: string, count: number): Promise<number> {
    return this.db.increment(`left:${item}`, count);
  }

  async item(item: string): Promise<Item> {
    const [left, sold] = await this.db.getMany([`left:${item}`, `sold:${item}`]);
    return { left: Number(left), sold: Number(sold) };
  }

  /** Sells one item. The customer chooses the id of the order, so that a retry buys nothing more. */
  order(id: string, item: string): Promise<Outcome> {
    return this.db.transaction(async (tx) => {
      const ordered = await tx.get(`order:${id}`);
      if (ordered !== null) return ordered === item ? 'bought' : 'conflict';
      if (Number(await tx.get(`left:${item}`)) < 1) return 'sold-out';
      tx.increment(`left:${item}`, -1);
      tx.increment(`sold:${item}`);
      tx.set(`order:${id}`, item, { ttl: '30d' });
      return 'bought';
    });
  }
}
