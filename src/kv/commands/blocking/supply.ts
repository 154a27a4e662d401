import { unreachable } from '../../../base/assert.ts';
import { bytesEqual } from '../../../base/bytes/bytes.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import type { StreamId } from '../../collections/streams/stream-id.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { streamOf } from '../streams/arguments.ts';

/** What a blocking command wants of one key. */
export type Want =
  /** A blocking pop wants elements of a list or a sorted set. */
  | { readonly kind: 'elements'; readonly type: ValueType }
  /** XREAD wants stream entries with an ID above `after`. */
  | { readonly kind: 'entries'; readonly after: StreamId }
  /** XREADGROUP wants stream entries that haven't been delivered to the group yet. */
  | { readonly kind: 'deliveries'; readonly group: Uint8Array }
  /** XREADGROUP with CLAIM also wants entries that have been pending for a minimum time. */
  | { readonly kind: 'claims'; readonly group: Uint8Array; readonly minIdleMs: number };

/** What a key can currently give to the blocked commands that want the same thing of it. */
export interface Supply {
  /** How many elements the blocked commands can take now; Infinity if all of them would get a reply. */
  readonly count: number;
  /** The log time from which the blocked commands can claim a pending entry; Infinity if never. */
  readonly claimableAtMs: number;
}

const NEVER = Number.POSITIVE_INFINITY;
const NOTHING: Supply = { count: 0, claimableAtMs: NEVER };
const FOR_ALL: Supply = { count: Number.POSITIVE_INFINITY, claimableAtMs: NEVER };

/** Tells a node which waiting commands would find something in a key. Valid until the state changes. */
export class KeySupply {
  private readonly state: CommandContext;
  private readonly database: number;
  private readonly key: Uint8Array;
  /** The key's stream and the ID of its last entry; null until they are needed. */
  private opened: { readonly stream: Stream | null; readonly topId: StreamId } | null = null;
  /** Caches the last result of `idleSinceMs`, which is asked again for each consumer with another
   *  `minIdleMs`. */
  private idle: { readonly group: Uint8Array; readonly sinceMs: number } | null = null;

  constructor(state: CommandContext, database: number, key: Uint8Array) {
    this.database = database;
    this.state = state;
    this.key = key;
  }

  for(want: Want): Supply {
    return this.state.entry.inDatabase(this.database, () => this.find(want));
  }

  private find(want: Want): Supply {
    switch (want.kind) {
      case 'elements': {
        const { type, count } = this.state.elementsOf(this.key);
        return type === want.type ? { count, claimableAtMs: NEVER } : NOTHING;
      }
      case 'entries':
        return want.after < this.open().topId ? FOR_ALL : NOTHING;
      case 'deliveries': {
        const { stream } = this.open();
        const group = stream?.group(want.group);
        // If the group is gone, its consumers stop waiting and get an error.
        if (stream === null || group === undefined) return FOR_ALL;
        const { from, to } = stream.range(group.lastId + 1n);
        return { count: to - from, claimableAtMs: NEVER };
      }
      case 'claims':
        return { count: 0, claimableAtMs: this.idleSinceMs(want.group) + want.minIdleMs };
      default:
        return unreachable(want);
    }
  }

  /** When the group's longest idle entry was delivered; Infinity if it has none. */
  private idleSinceMs(group: Uint8Array): number {
    if (this.idle === null || !bytesEqual(this.idle.group, group)) {
      const oldest = this.open().stream?.group(group)?.longestIdle(0);
      this.idle = { group, sinceMs: oldest?.deliveredMs ?? NEVER };
    }
    return this.idle.sinceMs;
  }

  private open(): NonNullable<KeySupply['opened']> {
    const { key, state } = this;
    if (this.opened !== null) return this.opened;
    const stream = state.hasOtherType(key, ValueType.Stream) ? null : streamOf(state, key);
    this.opened = { stream, topId: stream?.topId ?? 0n };
    return this.opened;
  }
}
