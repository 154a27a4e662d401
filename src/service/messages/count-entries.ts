import { bytesOf, writeU32 } from '../../base/bytes/bytes.ts';
import { TERM_ZERO, type Term } from '../../base/log/ids.ts';
import { loopStep } from '../../base/long-loops.ts';
import { subscriberCounts } from '../../kv/commands/cluster/publish.ts';
import { encodeCommand } from '../../kv/commands/command.ts';
import type { Pair } from '../../kv/commands/encoding.ts';
import { hasScript } from '../../kv/commands/published.ts';
import { audienceName } from '../../kv/scripts/subscriber-counts.ts';
import { SUBSCRIPTION_COMMANDS, type SubscriptionKind } from '../../protocol/deliveries.ts';
import type { ServiceContext } from '../service-context.ts';
import type { Audiences } from './audiences.ts';

/** An entry ends above this share of the longest one. */
const ENTRY_SHARE = 1 / 16;
const PAIR_BYTES = 12;
/** If this many more channels have changed than exist, they are forgotten, and all counts are sent. */
const EXCESS_CHANGES_MAX = 1024;

/**
 * Tells the log how many subscribers this leader has, for PUBLISH in scripts
 * (kv/scripts/subscriber-counts.ts). It appends only what has changed, and only just before a script. So
 * a cluster that has no scripts, or no subscribers, gets no such entries.
 */
export class CountEntries {
  private readonly context: ServiceContext;
  private readonly audiences: Audiences;
  /** The term in which the log has this node's counts, except for `changed`; TERM_ZERO if there is none. */
  private term: Term = TERM_ZERO;
  private readonly changed: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  private hasChanges = false;
  /** Whether the next entry must delete the counts that the log has. */
  private replacesAll = false;

  constructor(context: ServiceContext) {
    this.context = context;
    this.audiences = context.subscriptions.audiences;
    this.audiences.onChange = (kind, name) => this.note(kind, name);
  }

  private note(kind: SubscriptionKind, name: string): void {
    if (this.term === TERM_ZERO) return;
    const names = this.changed[kind].add(name);
    this.hasChanges = true;
    if (names.size <= this.audiences.count(kind) + EXCESS_CHANGES_MAX) return;
    names.clear();
    this.term = TERM_ZERO;
  }

  /** Appends the entries that must precede this record.
   *  @returns false if the log has no space for them */
  appendBefore(record: Uint8Array, nowMs: number): boolean {
    const { view } = this.context;
    if (this.term === view.term && !this.hasChanges) return true;
    if (!hasScript(record) || view.role !== 'leader') return true;
    if (view.clusterLevel < subscriberCounts.featureLevel) return true;
    if (this.term !== view.term) this.begin(view.term);
    while (this.hasChanges) if (!this.appendOne(nowMs)) return false;
    return true;
  }

  /** Marks all counts as changed. */
  private begin(term: Term): void {
    const { audiences, changed } = this;
    const { machine, view } = this.context;
    this.term = term;
    // Entries that aren't applied yet may add counts.
    const isApplied = machine.lastApplied === view.log!.raft.status.log.lastIndex;
    this.replacesAll = !isApplied || machine.hasSubscriberCounts;
    this.hasChanges = this.replacesAll || !audiences.isEmpty;
    for (const { kind } of SUBSCRIPTION_COMMANDS) {
      changed[kind].clear();
      for (const name of audiences.names(kind)) changed[kind].add(name);
    }
  }

  private appendOne(nowMs: number): boolean {
    const { changed, replacesAll } = this;
    const { options, view } = this.context;
    const taken: [SubscriptionKind, string][] = [];
    const counts: Pair[] = [];
    let room = ENTRY_SHARE * options.limits.entryBytesMax;
    for (const { kind } of SUBSCRIPTION_COMMANDS) {
      for (const name of changed[kind]) {
        if (room <= 0) break;
        loopStep();
        const pair = this.pairOf(kind, name);
        room -= pair.key.length + PAIR_BYTES;
        counts.push(pair);
        taken.push([kind, name]);
      }
    }
    const command = { kind: 'subscribercounts', replacesAll, counts } as const;
    const outcome = view.log!.propose(encodeCommand(command, undefined, view.clusterLevel), nowMs);
    // Only a pattern of megabytes makes the entry too long. It must not stop all scripts.
    if (outcome === 'too-long') changed.pattern.delete(taken.at(-1)![1]);
    if (typeof outcome !== 'number') return outcome === 'too-long';
    for (const [kind, name] of taken) changed[kind].delete(name);
    this.replacesAll = false;
    this.hasChanges = room <= 0;
    return true;
  }

  private pairOf(kind: SubscriptionKind, name: string): Pair {
    const { audiences } = this;
    const value = new Uint8Array(4);
    const isReserved = kind === 'channel' && audiences.reserved.has(name);
    writeU32(value, 0, isReserved ? 0 : audiences.sizeOf(kind, name));
    return { key: bytesOf(audienceName(kind, name)), value };
  }
}
