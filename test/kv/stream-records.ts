import assert from 'node:assert/strict';
import { byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import { PartReader } from '../../src/kv/collections/streams/parts.ts';
import { Kind } from '../../src/kv/collections/streams/record-keys.ts';
import { Stream } from '../../src/kv/collections/streams/stream.ts';
import { ValueType } from '../../src/kv/collections/value-type.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { contextOf } from './context-of.ts';

/** Checks that the records of all streams agree (src/kv/collections/streams/record-keys.ts): a group, a
 *  consumer and a pending entry have all of theirs, and what was removed has left none.
 *  @returns how many entries are pending */
export function checkStreams(machine: StateMachine): number {
  const state = contextOf(machine);
  let pending = 0;
  for (const key of machine.keysFrom('')) {
    const name = bytesOf(key);
    if (state.keyspace.typeOf(name) !== ValueType.Stream) continue;
    pending += checkRecords(new Stream(state.treeContext, state.elements(name)), key);
  }
  return pending;
}

function checkRecords({ records }: Stream, key: string): number {
  const groups = new Set<number>();
  /** What each kind of record says, in the same words as the one that it belongs to. */
  const said = new Map<number, string[]>(Object.values(Kind).map((kind) => [kind, []]));
  for (const { bytes, keyFrom, valueFrom, to } of records.elements()) {
    const kind = bytes[keyFrom]! >> 4;
    const inKey = new PartReader(bytes, keyFrom);
    const inValue = new PartReader(bytes, valueFrom);
    const say = (...words: readonly unknown[]) => said.get(kind)!.push(words.join(' '));
    if (kind === Kind.Group) groups.add(inValue.number());
    if (kind < Kind.Consumer || kind > Kind.Held) continue;
    const group = inKey.number();
    assert.ok(groups.has(group), `${key} has a record of kind ${kind} of a group that is gone`);
    if (kind === Kind.Consumer) {
      say(group, inValue.number(), byteString(bytes, inKey.at, valueFrom));
    } else if (kind === Kind.Name) say(group, inKey.number(), byteString(bytes, valueFrom, to));
    else if (kind === Kind.Pending) say(group, inValue.number(), inKey.id());
    else say(group, inKey.number(), inKey.id());
  }
  const of = (kind: number) => said.get(kind)!.sort();
  assert.deepEqual(of(Kind.Name), of(Kind.Consumer), `${key}: the consumers and their names`);
  assert.deepEqual(
    of(Kind.Held),
    of(Kind.Pending),
    `${key}: what is pending, by consumer and by ID`,
  );
  return of(Kind.Pending).length;
}
