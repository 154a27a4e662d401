import { byteString } from '../../base/bytes/bytes.ts';
import { loopStep } from '../../base/long-loops.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { READ } from '../../kv/access/user.ts';
import type { Load } from '../../protocol/top.ts';
import { Ranking, Tally } from './ranking.ts';

export type Cost = Pick<Load, 'ms' | 'inBytes' | 'outBytes'>;

export const NO_COST: Cost = { ms: 0, inBytes: 0, outBytes: 0 };

/** A key with its database, as one string. */
export const keyId = (database: number, key: Uint8Array): string =>
  String.fromCharCode(database) + byteString(key);

export const keyIn = (id: string): string => id.slice(1);

export class KeyTally extends Tally {
  readonly database: number;
  readonly key: string;

  constructor(id: string) {
    super();
    this.database = id.charCodeAt(0);
    this.key = keyIn(id);
  }
}

/** The load by key, for TOP and HOTKEYS. */
export class KeyLoads {
  private readonly ranking = new Ranking((id) => new KeyTally(id));

  /** @param isRepeat whether the command was counted before */
  add(costs: ReadonlyMap<string, Cost>, isRepeat: boolean): void {
    for (const [id, cost] of costs) {
      loopStep();
      const row = this.ranking.rowOf(id);
      row.add(cost);
      if (!isRepeat) row.commands++;
    }
  }

  /** The rows of the keys that a user may read. No other method gives names away. */
  visibleTo(permissions: Permissions | null): readonly KeyTally[] {
    return this.ranking.rows.filter(
      ({ database, key }) => permissions?.maySelect(database) && permissions.mayAccess(key, READ),
    );
  }
}
