import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { List } from '../../src/kv/collections/list.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { contextOf } from './context-of.ts';

/** Does what a faulty command may do: it changes a large list in place, and ends before it stores it. */
export function changeWithoutStoring(
  machine: StateMachine,
  key: string,
  change: 'add' | 'remove' | 'replace',
): void {
  const state = contextOf(machine);
  const list = new List(state.treeContext, state.elements(bytesOf(key)));
  const other = list.at(1).nameBytes.reverse();
  if (change !== 'add') list.remove(1);
  if (change !== 'remove') list.insert(1, other);
}
