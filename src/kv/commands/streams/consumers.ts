import type { Consumer, Group } from '../../collections/streams/group.ts';
import type { State } from '../../state.ts';

/** The consumer with this name, which is created if necessary. It has been seen now. */
export function findConsumer(
  state: State,
  key: Uint8Array,
  group: Group,
  name: Uint8Array,
): Consumer {
  const consumer = group.consumer(name) ?? createConsumer(state, key, group, name);
  consumer.seenMs = state.clockMs;
  return consumer;
}

export function createConsumer(
  state: State,
  key: Uint8Array,
  group: Group,
  name: Uint8Array,
): Consumer {
  state.notifyKeyEvent('t', 'xgroup-createconsumer', key);
  return group.createConsumer(name, state.clockMs);
}
