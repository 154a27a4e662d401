import type { Denial } from '../../base/replies/denial.ts';

/** As Redis's default of `acllog-max-len`. */
const ENTRIES_MAX = 128;
/** As in Redis, a denial joins an equal one among this many entries, if that began within this time. */
const SEARCHED_MAX = 10;
const GROUPED_MS = 60_000;

export type DenialContext = 'toplevel' | 'multi' | 'lua';

export interface AclLogEntry extends Denial {
  readonly id: number;
  readonly context: DenialContext;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  readonly count: number;
  /** The latest client, as a line of CLIENT LIST. */
  readonly client: string;
}

/** The logins that this node has refused, and the commands that users lacked a permission for. */
export class AclLog {
  /** The latest first. */
  readonly entries: AclLogEntry[] = [];
  /** The denials since the start of the node. */
  readonly totals: Record<Denial['reason'], number> = { auth: 0, command: 0, key: 0, channel: 0 };
  private nextId = 0;

  add(denial: Denial, context: DenialContext, client: string, wallMs: number, count: number): void {
    const { entries } = this;
    const { object, reason, user } = denial;
    this.totals[reason] += count;
    const at = entries
      .slice(0, SEARCHED_MAX)
      .findIndex(
        (entry) =>
          entry.reason === reason &&
          entry.context === context &&
          entry.object === object &&
          entry.user === user &&
          Math.abs(wallMs - entry.createdAtMs) <= GROUPED_MS,
      );
    const entry =
      at < 0
        ? { ...denial, id: this.nextId++, context, createdAtMs: wallMs, count: 0 }
        : entries.splice(at, 1)[0]!;
    entries.unshift({ ...entry, count: entry.count + count, client, updatedAtMs: wallMs });
    entries.splice(ENTRIES_MAX);
  }
}
