import { EMPTY_BYTES } from '../base/bytes/bytes.ts';
import type { Index, NodeId } from '../base/log/ids.ts';
import type { ConfigurationPoint } from '../base/log/snapshot.ts';
import { type Configuration, decodeConfiguration } from './configuration.ts';

/** The voters and learners that a configuration entry defines (§6). */
export interface Membership {
  readonly voters: readonly NodeId[];
  /** The old voters during a membership change. Each decision then needs a majority of the old and of the
   *  new voters. */
  readonly outgoing: readonly NodeId[];
  /** Members that receive the log but have no vote. */
  readonly learners: readonly NodeId[];
}

interface Change {
  readonly from: Index;
  readonly payload: Uint8Array;
  readonly configuration: Configuration;
  readonly membership: Membership;
}

/**
 * The configurations in a log. "A server always uses the latest configuration in its log, regardless of
 * whether the entry is committed" (§6), so one is in force as soon as it is appended, and the one
 * before it again if it is truncated.
 */
export class ConfigurationHistory {
  private readonly first: Membership;
  /** The configurations, sorted by the index at which they take effect. */
  private changes: Change[] = [];

  /** @param first the members that apply until the log has a configuration */
  constructor(first: Membership, points: readonly ConfigurationPoint[] = []) {
    this.first = first;
    for (const { from, payload } of points) this.append(from, payload);
  }

  get membership(): Membership {
    return this.changes.at(-1)?.membership ?? this.first;
  }

  /** The members according to the configuration before the current one. */
  get previous(): Membership {
    return this.changes.at(-2)?.membership ?? this.first;
  }

  /** The latest configuration in the log; null if the log has none. */
  get configuration(): Configuration | null {
    return this.changes.at(-1)?.configuration ?? null;
  }

  /** The configuration before the latest one; null if it isn't known. */
  get configurationBefore(): Configuration | null {
    return this.changes.at(-2)?.configuration ?? null;
  }

  /** The index of the entry with the current configuration; 0 if the log has none. */
  get since(): Index {
    return this.changes.at(-1)?.from ?? (0 as Index);
  }

  /** The encoded configuration in force at `index`, which a snapshot there must contain; empty if there
   *  is none yet. */
  payloadAt(index: Index): Uint8Array {
    return this.changes.findLast(({ from }) => from <= index)?.payload ?? EMPTY_BYTES;
  }

  /** How many configuration entries the log has after this index. */
  countAfter(index: Index): number {
    return this.changes.filter(({ from }) => from > index).length;
  }

  append(from: Index, payload: Uint8Array): void {
    const configuration = decodeConfiguration(payload);
    if (configuration === null) return;
    const membership = membershipOf(configuration);
    this.changes.push({ from, payload, configuration, membership });
  }

  /** Forgets the configurations from `from` on, because the log was truncated there. */
  truncate(from: Index): void {
    while (this.changes.length > 0 && this.changes.at(-1)!.from >= from) this.changes.pop();
  }

  /** A snapshot with this configuration has replaced the log up to `index`. */
  restore(index: Index, payload: Uint8Array): void {
    this.changes = [];
    this.append(index, payload);
  }
}

export function membershipOf({ members, voters, outgoing = [] }: Configuration): Membership {
  const all = members.map(({ id }) => id);
  if (voters === undefined) return { voters: all, outgoing: [], learners: [] };
  const learners = all.filter((id) => !voters.includes(id) && !outgoing.includes(id));
  return { voters, outgoing, learners };
}

export const isVoter = ({ voters, outgoing }: Membership, id: NodeId): boolean =>
  voters.includes(id) || outgoing.includes(id);
