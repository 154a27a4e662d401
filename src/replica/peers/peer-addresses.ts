import type { Address } from '../../platform/network.ts';

const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port;

/**
 * The candidate addresses of a peer: the one in the log, the one on this node's command line, and the
 * one that the peer has announced. They can differ, because members may move while no leader can record
 * that in the log. After each failed dial, the next address is tried.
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

  /** Moves on to the next address, after a failed dial. */
  tryNext(): void {
    this.at = (this.at + 1) % this.all.length;
  }

  /** The peer has announced this address, so it is tried next. */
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
