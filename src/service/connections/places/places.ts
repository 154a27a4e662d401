import type { Limits } from '../../../base/limits.ts';
import type { Clock } from '../../../platform/clock.ts';

/*
 * Decides which connections a node has room for. Each takes a *place*, and belongs to a *source*: a link
 * to the trunk of its gateway, and any other connection to its host.
 *
 * 1. **One source may take `clientsMax` places.** The node has as many again in reserve.
 * 2. **No source takes the last places.** It gets another only while it holds less than four times what
 *    is still free. So beside one source that leaks, a second gets four fifths of `clientsMax`.
 * 3. **A connection without a login gives way** if that makes room for a new one.
 * 4. **If the connections fill the memory,** a source may take only as many places as a host has extra.
 *
 * DKVS's own connections have a few *extra* places at each host. So a gateway's trunk and probe take no
 * place from its clients, and `dkvs status` works beside a program that leaks.
 */

const HELD_PER_FREE = 4;
const EXTRA_PLACES = 32;
/** This share of the descriptors for refused connections may serve the reserve instead. */
const REFUSALS_SHARE = 1 / 4;
/** The search for connections that give way ends after it has passed over this many. */
const PASSED_MAX = 128;

/** A connection or a trunk. */
export interface Occupant {
  /** Whether it keeps its place. Once that is true, only a trunk and its probe are asked again. */
  readonly isInUse: boolean;
  /** Closes it, and calls `leave` before it returns. */
  shed(): void;
}

/** Where a connection comes from. */
export interface Origin {
  readonly host: string;
  /** The trunk that carries it; null if it is a socket. */
  readonly trunk: Occupant | null;
}

/** The kinds of DKVS's own connections. Each kind has its own extra places. */
export type Extra = 'gateway' | 'library';

interface Source {
  readonly key: string | Occupant;
  readonly placesMax: number;
  taken: number;
  /** Its part of `Places.doubtful`. */
  readonly doubtful: Set<Place>;
}

interface Place {
  readonly occupant: Occupant;
  readonly origin: Origin;
  readonly enteredMs: number;
  source: Source;
}

export class Places {
  private readonly limits: Limits;
  private readonly clock: Clock;
  private readonly socketsMax: number;
  private readonly all = new Map<Occupant, Place>();
  /** The sources that have a place. */
  private readonly sources = new Map<Source['key'], Source>();
  /** The places that weren't found to be in use yet, in the order in which they give way. */
  private readonly doubtful = new Set<Place>();
  private sockets = 0;
  /** Whether the memory is too full for more than this many sockets and links. */
  fillsMemory: (sockets: number, links: number, isLink: boolean) => boolean = () => false;

  /** @param socketsMax the descriptors for clients, at least `clientsMax` */
  constructor(limits: Limits, clock: Clock, socketsMax: number = Number.POSITIVE_INFINITY) {
    this.limits = limits;
    this.clock = clock;
    this.socketsMax = socketsMax;
  }

  get size(): number {
    return this.all.size;
  }

  /** How many descriptors the reserve has taken from the refused connections. */
  get borrowedSockets(): number {
    return Math.max(0, this.sockets - this.socketsMax);
  }

  /** Closes connections without a login, if that is necessary and enough for a new one.
   *  @returns whether there is room for it */
  makeRoom(origin: Origin, extra: Extra | null): boolean {
    const enteredByMs = this.clock.now() - this.limits.clientStrangerGraceMs;
    const leaving = this.whoGivesWay(origin, extra, enteredByMs);
    for (const { occupant } of leaving ?? []) occupant.shed();
    return leaving !== null;
  }

  /** Whether a client from the same origin would be refused, even after all grace periods. */
  isFullFor(occupant: Occupant): boolean {
    const origin = this.all.get(occupant)?.origin;
    return !origin || this.whoGivesWay(origin, null, Number.POSITIVE_INFINITY) === null;
  }

  /** Whether a link of this trunk is in use. Its probe isn't asked, because that has an extra place. */
  hasUsers(trunk: Occupant): boolean {
    const source = this.sources.get(trunk);
    if (source === undefined) return false;
    if (source.taken > source.doubtful.size) return true;
    for (const { occupant } of source.doubtful) if (occupant.isInUse) return true;
    return false;
  }

  /** Whether the occupant belongs to a trunk that is in use. */
  isBesideUsers(occupant: Occupant): boolean {
    const trunk = this.all.get(occupant)?.origin.trunk ?? null;
    return trunk !== null && this.hasUsers(trunk);
  }

  /** Whether the occupant has an extra place, and belongs to a trunk that is in use. */
  servesUsers(occupant: Occupant): boolean {
    const place = this.all.get(occupant);
    return place?.source.key !== place?.origin.trunk && this.isBesideUsers(occupant);
  }

  enter(occupant: Occupant, origin: Origin, extra: Extra | null): void {
    const source = this.sourceOf(origin, extra);
    const place = { occupant, origin, enteredMs: this.clock.now(), source };
    this.all.set(occupant, place);
    if (origin.trunk === null) this.sockets++;
    this.join(place, source);
  }

  /** Called for a new trunk, and for each probe. Gives it an extra place if one is free. The connections
   *  of a working gateway give way last, because it probes all the time. */
  usedByGateway(occupant: Occupant): void {
    const place = this.all.get(occupant);
    if (place === undefined) return;
    const extra = this.sourceOf(place.origin, 'gateway');
    const source = extra.taken < extra.placesMax ? extra : place.source;
    this.part(place);
    this.join(place, source);
    if (place.origin.trunk !== null) this.usedByGateway(place.origin.trunk);
  }

  leave(occupant: Occupant): void {
    const place = this.all.get(occupant);
    if (place === undefined) return;
    this.all.delete(occupant);
    this.part(place);
    const { trunk } = place.origin;
    if (trunk === null) this.sockets--;
    // That may have been its last user.
    else this.doubt(this.all.get(trunk));
  }

  private sourceOf({ host, trunk }: Origin, extra: Extra | null): Source {
    const key = extra === null ? (trunk ?? host) : `${host} ${extra}`;
    const placesMax = extra === null ? this.limits.clientsMax : EXTRA_PLACES;
    return this.sources.get(key) ?? { key, placesMax, taken: 0, doubtful: new Set() };
  }

  private join(place: Place, source: Source): void {
    place.source = source;
    if (source.taken++ === 0) this.sources.set(source.key, source);
    this.doubt(place);
  }

  private part(place: Place): void {
    const { source } = place;
    this.trust(place);
    if (--source.taken === 0) this.sources.delete(source.key);
  }

  private doubt(place: Place | undefined): void {
    if (place === undefined) return;
    this.doubtful.add(place);
    place.source.doubtful.add(place);
  }

  private trust(place: Place): void {
    this.doubtful.delete(place);
    place.source.doubtful.delete(place);
  }

  /**
   * @param enteredByMs a younger connection may still log in, so it stays
   * @returns the places that must be freed for a new connection; null if that wouldn't be enough
   */
  private whoGivesWay(origin: Origin, extra: Extra | null, enteredByMs: number): Place[] | null {
    const { clientRefusalsMax, clientsMax } = this.limits;
    const source = this.sourceOf(origin, extra);
    const placesMax = 2 * clientsMax + EXTRA_PLACES;
    const socketsMax = this.socketsMax + Math.floor(REFUSALS_SHARE * clientRefusalsMax);
    let held = source.taken;
    let places = this.all.size;
    let { sockets } = this;
    const heldMax = this.fillsMemory(sockets, places - sockets, origin.trunk !== null)
      ? Math.min(EXTRA_PLACES, source.placesMax)
      : source.placesMax;
    const hasPlace = () => held < heldMax && held < HELD_PER_FREE * (placesMax - places);
    const hasSocket = () =>
      origin.trunk !== null ||
      sockets < clientsMax ||
      held < HELD_PER_FREE * (socketsMax - sockets);
    const leaving: Place[] = [];
    for (const isOwn of [true, false]) {
      let passed = 0;
      for (const place of isOwn ? source.doubtful : this.doubtful) {
        if (hasPlace() && hasSocket()) return leaving;
        if (passed === PASSED_MAX || (!isOwn && held >= heldMax)) break;
        if (!isOwn && place.source === source) continue;
        const isSocket = place.origin.trunk === null;
        const helps = (isSocket || !hasPlace()) && place.occupant !== origin.trunk;
        if (place.occupant.isInUse) this.trust(place);
        else if (place.enteredMs > enteredByMs || !helps) passed++;
        else {
          leaving.push(place);
          places--;
          if (isOwn) held--;
          if (isSocket) sockets--;
        }
      }
    }
    return hasPlace() && hasSocket() ? leaving : null;
  }
}
