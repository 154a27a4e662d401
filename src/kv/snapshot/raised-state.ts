import { ByteWriter } from '../../base/bytes/bytes.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import { stateHash } from './state-hash.ts';
import { partsWithHistoryFrom } from './state-parts.ts';
import {
  encodeStateHeader,
  STREAM_TRAILER_BYTES,
  type StateHeader,
  trailerHash,
} from './state-stream.ts';

/**
 * A restore from a backup raises the revision by this much. The old cluster may have issued more
 * revisions after the backup, as fencing tokens and as positions in the change feed, and these must not
 * be reused.
 */
const RAISE = 2 ** 32;
/** The highest raised revision. It leaves room for RAISE more writes below 2^53. */
const RAISED_MAX = 2 ** 53 - RAISE;

/**
 * The revision from which a restored state continues; null if there is no room for it below 2^53.
 * @param last the highest known revision of the old cluster, which may have accepted more writes since.
 */
export function raisedRevision(last: number): Revision | null {
  return last + RAISE <= RAISED_MAX ? revision(last + RAISE) : null;
}

/** The facts that are known about a state once its whole stream has been read. */
export interface ReadState {
  readonly state: StateHeader;
  /** The digest of the state's items (state-hash.ts). */
  readonly digest: number;
  /** The length of the state's stream, in bytes. */
  readonly stateBytes: number;
}

/**
 * Copies the stream of a state with a higher revision. Only the header and the hash at the end change:
 * keys keep their revisions, and the history of changes begins after the new one.
 */
export class RaisedState {
  /** The new stream consists of `start`, then the results of `items`, then `end`. */
  readonly start: readonly Uint8Array[];
  readonly end: Uint8Array;
  private readonly itemsFrom: number;
  private readonly itemsTo: number;
  /** How much of the old stream was passed to `items`. */
  private position = 0;

  constructor({ state, digest, stateBytes }: ReadState, raised: Revision) {
    const parts = partsWithHistoryFrom(state.parts, revision(raised + 1));
    const header = { ...state, revision: raised, parts };
    const hash = trailerHash(stateHash(digest, raised, state.keysCreated), header);
    this.start = encodeStateHeader(header);
    this.end = new ByteWriter(STREAM_TRAILER_BYTES).u32(hash).view();
    this.itemsFrom = encodeStateHeader(state).reduce((sum, { length }) => sum + length, 0);
    this.itemsTo = stateBytes - STREAM_TRAILER_BYTES;
  }

  /** Returns the items in the next chunk of the old stream, which can be cut anywhere. */
  items(chunk: Uint8Array): Uint8Array {
    const { position, itemsFrom, itemsTo } = this;
    this.position += chunk.length;
    return chunk.subarray(Math.max(0, itemsFrom - position), Math.max(0, itemsTo - position));
  }
}
