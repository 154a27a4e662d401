import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { Revision } from '../../base/log/ids.ts';
import type { Databases } from '../memory/databases.ts';
import type { HashKey } from '../memory/half-sip-hash.ts';
import { DatabasesBuilder } from '../memory/keyspace-builder.ts';
import { stateHash } from './state-hash.ts';
import { StateItemReader } from './state-item-reader.ts';
import { decodeParts, partsDigest, type StateParts } from './state-parts.ts';
import { MalformedState, type StateHeader } from './state-stream.ts';

/** A complete and verified state, for a state machine to continue from. */
export interface RestoredState {
  readonly databases: Databases;
  readonly revision: Revision;
  readonly featureLevel: FeatureLevel;
  readonly clockMs: number;
  readonly parts: StateParts;
  /** The hash of the state (`StateMachine.hash`), which has been verified against the stream's
   *  trailer. */
  readonly hash: number;
}

/**
 * Builds a state from its stream (state-stream.ts) in short steps, while the node still serves the
 * old state. First it takes the chunks as they arrive, then it does the work that needs all of
 * them. Every method throws a MalformedState if the stream is malformed, and the restorer can't be
 * used afterwards.
 *
 * It needs the memory of the state and of a part of one item.
 */
export class StateRestorer {
  private readonly reader = new StateItemReader();
  private readonly builder: DatabasesBuilder;
  /** The state besides keys, such as users and sessions. Null until the header has been read. */
  private parts: StateParts | null = null;
  private building: Generator<number, Databases> | null = null;

  /**
   * @param hashKey the secret of this node, which differs from that of the node that wrote the
   * stream.
   */
  constructor(hashKey: HashKey) {
    this.builder = new DatabasesBuilder(hashKey);
  }

  /** The header of the stream, or null until it has been read. */
  get header(): StateHeader | null {
    return this.reader.header;
  }

  /** Adds the next chunk of the stream, which can be cut anywhere. The restorer doesn't keep it. */
  add(chunk: Uint8Array): void {
    const { reader, builder } = this;
    reader.push(chunk);
    while (reader.next()) builder.add(reader);
    if (this.parts === null && reader.header !== null) {
      this.parts = decodeParts(reader.header.parts);
    }
  }

  /**
   * Continues the work after the last chunk. Call it until it returns the state.
   * @param workMax the approximate amount of work, in cells of 10 to 100 ns each.
   * @returns null if there is more to do.
   */
  finish(workMax: number): RestoredState | null {
    const { reader, builder } = this;
    if (reader.header === null || !reader.ended) throw new MalformedState('it ends early');
    const { revision, keysCreated, featureLevel, clockMs } = reader.header;
    this.building ??= builder.build(keysCreated);
    for (let work = 0; work < workMax;) {
      const step = this.building.next();
      if (step.done !== true) {
        work += step.value;
        continue;
      }
      const parts = this.parts!;
      const digest = (reader.digest + partsDigest(parts)) | 0;
      const hash = stateHash(digest, revision, keysCreated);
      return { databases: step.value, revision, featureLevel, clockMs, parts, hash };
    }
    return null;
  }
}
