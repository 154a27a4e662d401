import type { Database, Hash, Queue, Scored, SortedSet, TypedMap } from 'dkvs';

export interface Item {
  readonly left: number;
  readonly sold: number;
}

export interface Order {
  readonly id: string;
  readonly item: string;
}

/** `conflict`: an order with this id is for another item. */
export type Outcome = 'bought' | 'sold-out' | 'conflict';

/** Stock and orders. It knows nothing of HTTP or nodes, so its tests need neither. */
export class Shop {
  private readonly db: Database;
  private readonly orders: TypedMap<Order>;
  private readonly receipts: Queue<Order>;
  private readonly sales: SortedSet;
  private readonly reports: Hash<Scored[]>;

  constructor(db: Database) {
    this.db = db;
    this.orders = db.map('order:', { ttl: '30d' });
    this.receipts = db.queue('receipts');
    this.sales = db.sortedSet('sales');
    this.reports = db.hash('reports');
  }

  /** Starts this instance's share of the background work, which ends with the client. */
  start(sendReceipt: (order: Order) => Promise<void>): void {
    // A receipt may be sent twice if an instance dies, but it is counted once.
    this.receipts.work(
      async (order, { tx }) => {
        await sendReceipt(order);
        tx.increment('receipts-sent');
      },
      { concurrency: 4 },
    );
    this.db.every('ranking', '1m', async ({ tx }) => {
      tx.in(this.reports).set('bestsellers', await this.sales.top(3));
    });
  }

  /** The items that had sold best at the last full minute. */
  async bestsellers(): Promise<Scored[]> {
    return (await this.reports.get('bestsellers')) ?? [];
  }

  /** @returns 0 if this supplier may restock now, otherwise the time to wait in ms */
  async restockDelay(supplier: string): Promise<number> {
    return (await this.db.limit(`restocks:${supplier}`, { count: 10, per: '1m' })).retryAfter;
  }

  /** @returns how many are left */
  restock(item: string, count: number): Promise<number> {
    return this.db.increment(`left:${item}`, count);
  }

  async item(item: string): Promise<Item> {
    const [left, sold] = await Promise.all([this.db.get(`left:${item}`), this.sales.score(item)]);
    return { left: Number(left), sold: Number(sold) };
  }

  /** Sells one item. The customer chooses the id of the order, so that a retry buys nothing more. */
  order(id: string, item: string): Promise<Outcome> {
    return this.db.transaction(async (tx) => {
      const ordered = await tx.in(this.orders).get(id);
      if (ordered !== null) return ordered.item === item ? 'bought' : 'conflict';
      if (Number(await tx.get(`left:${item}`)) < 1) return 'sold-out';
      tx.increment(`left:${item}`, -1);
      tx.in(this.sales).increment(item);
      tx.in(this.orders).set(id, { id, item });
      tx.in(this.receipts).add({ id, item });
      return 'bought';
    });
  }
}
