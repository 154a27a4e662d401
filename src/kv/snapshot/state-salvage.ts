import { byteString } from '../../base/bytes/bytes.ts';
import { LARGE } from '../memory/cells.ts';
import type { HashKey } from '../memory/half-sip-hash.ts';
import { DatabasesBuilder } from '../memory/keyspace-builder.ts';
import { CollectionVerifier } from './collection-verifier.ts';
import { stateHash } from './state-hash.ts';
import { StateItemReader } from './state-item-reader.ts';
import { decodeParts, partsDigest } from './state-parts.ts';
import type { RestoredState } from './state-restorer.ts';
import { MalformedState } from './state-stream.ts';

/** Passes the whole stream of a state to `onChunk`, as often as it is called. */
export type ReadStream = (onChunk: (chunk: Uint8Array) => void) => void;

export interface SalvagedState {
  readonly state: RestoredState;
  /** The keys that were left out, as byte strings. */
  readonly lostKeys: readonly string[];
}

/**
 * Loads a state without the large collections that contradict their summaries. Builds up to feature level
 * 7 can write such a snapshot after a command has failed halfway. Everything else must be right.
 * @throws MalformedState
 */
export function salvageState(read: ReadStream, hashKey: HashKey): SalvagedState {
  let streamBytes = 0;
  read((chunk) => {
    streamBytes += chunk.length;
  });
  const broken = findBroken(read, streamBytes);
  const builder = new DatabasesBuilder(hashKey);
  const { header } = visitItems(read, streamBytes, (item) => {
    if (!broken.has(item.serial)) builder.add(item);
  });
  const { clockMs, featureLevel, keysCreated, revision } = header!;
  const building = builder.build(keysCreated);
  let step = building.next();
  while (step.done !== true) step = building.next();
  const parts = decodeParts(header!.parts);
  const hash = stateHash((step.value.digest + partsDigest(parts)) | 0, revision, keysCreated);
  const state = { databases: step.value, revision, featureLevel, clockMs, parts, hash };
  return { state, lostKeys: [...broken.values()] };
}

/** Finds the large collections that contradict their summaries. @returns their keys, by serial */
function findBroken(read: ReadStream, streamBytes: number): ReadonlyMap<number, string> {
  const large = new Map<number, { key: string; elements: CollectionVerifier | null }>();
  visitItems(read, streamBytes, ({ bytes, isChunk, keyFrom, keyTo, serial, type, valueTo }) => {
    const value = bytes.subarray(keyTo, valueTo);
    const known = large.get(serial);
    if (!isChunk && type >= LARGE) {
      const elements = CollectionVerifier.of(type - LARGE, value);
      large.set(serial, { key: byteString(bytes, keyFrom, keyTo), elements });
    } else if (known?.elements?.add(value) === false) known.elements = null;
  });
  const broken = [...large].filter(([, { elements }]) => elements?.isWhole !== true);
  return new Map(broken.map(([serial, { key }]) => [serial, key]));
}

function visitItems(
  read: ReadStream,
  streamBytes: number,
  visit: (item: StateItemReader) => void,
): StateItemReader {
  const reader = new StateItemReader(streamBytes);
  read((chunk) => {
    reader.push(chunk);
    while (reader.next()) visit(reader);
  });
  if (!reader.ended) throw new MalformedState('it ends early');
  return reader;
}
