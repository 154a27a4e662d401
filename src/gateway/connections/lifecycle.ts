import type { Departure } from './departures.ts';

/** The life of a client's connection. Only `Connection.enter` changes the state. A reset counts as closing
 *  the sending side, unless the client is blocked (`Connection.outlivesReset`). */
export type ClientState =
  | 'open'
  /** The client has sent its commands and closed its side, as scripts do. It is served like any other. */
  | 'halfClosed'
  /** The client has closed its side after an unusually long wait for a reply. It is served until its
   *  link fails, and all later writers wait for it. */
  | 'givenUp'
  /** The client has closed its side, and no more of its commands are applied. Its replies still say
   *  truthfully which were applied. */
  | 'abandoned'
  /** The gateway will close the connection, once the writes in flight are answered. */
  | 'dismissed'
  /** Like `dismissed`, but the client's writes in doubt are cancelled, as after CLIENT KILL. */
  | 'expelled'
  /** The last replies are on their way. */
  | 'ending'
  | 'closed';

/** The states that may follow each state. `dismissed` returns to `open` if, during a stop, the client's
 *  WATCH turns out to have run. */
export const legalEdges: Readonly<Record<ClientState, readonly ClientState[]>> = {
  open: ['halfClosed', 'givenUp', 'dismissed', 'expelled', 'ending', 'closed'],
  halfClosed: ['abandoned', 'expelled', 'ending', 'closed'],
  givenUp: ['abandoned', 'expelled', 'ending', 'closed'],
  abandoned: ['expelled', 'ending', 'closed'],
  dismissed: ['open', 'abandoned', 'expelled', 'ending', 'closed'],
  expelled: ['ending', 'closed'],
  ending: ['closed'],
  closed: [],
};

interface Traits {
  /** What becomes of commands that haven't been sent. */
  readonly unsent: 'run' | 'refused' | 'dropped';
  /** Whether the client gets the results of its writes in doubt. If not, they are cancelled. */
  readonly getsResults: boolean;
  /** Whether the client is served although it has closed its sending side. */
  readonly hasInputEnded: boolean;
  /** How later writes of other clients are ordered after this client's (departures.ts). */
  readonly departure: Departure | null;
}

const row = (
  unsent: Traits['unsent'],
  getsResults: boolean,
  hasInputEnded: boolean,
  departure: Departure | null,
): Traits => ({ unsent, getsResults, hasInputEnded, departure });

export const traitsOf: Readonly<Record<ClientState, Traits>> = {
  open: row('run', true, false, null),
  halfClosed: row('run', true, true, 'halfClosed'),
  givenUp: row('run', true, true, 'givenUp'),
  abandoned: row('refused', true, true, 'givenUp'),
  dismissed: row('dropped', true, false, 'givenUp'),
  expelled: row('dropped', false, false, 'givenUp'),
  ending: row('dropped', false, false, 'givenUp'),
  closed: row('dropped', false, false, 'givenUp'),
};
