import type { Address } from '../../platform/network.ts';

const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port;

/**
 * Where a peer may be: at its address in the log, where the command line of this node says, or where
 * the peer itself says. Members may move while no leader can write that to the log. After each failed
 * dial, the next place is tried.
 */
export class PeerAddresses {
  private readonly known: readonly Address[];
  private said: Address | null = null;
  private at = 0;

  constructor(known: Address, given: Address | null) {
    this.known = given === null || isSame(given, known) ? [known] : [known, given];
  }

  get current(): Address {
    return this.all[this.at]!;
  }

  /** The peer was not reached at the current place. */
  tryNext(): void {
    this.at = (this.at + 1) % this.all.length;
  }

  /** The peer says that it is there now: that is tried next. */
  heard(place: Address): void {
    const before = this.said;
    if (before !== null && isSame(before, place)) return;
    this.said = place;
    this.at = this.all.findIndex((one) => isSame(one, place));
  }

  private get all(): readonly Address[] {
    const { known, said } = this;
    return said === null || known.some((one) => isSame(one, said)) ? known : [...known, said];
  }
}
