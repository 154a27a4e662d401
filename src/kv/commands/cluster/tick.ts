import { OK } from '../../../base/reply.ts';
import { defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';

/** The leader appends it when a key is due and no other command comes. It changes nothing itself: the
 *  time of its entry does. */
export const tick = defineOperation({
  name: 'tick',
  examples: [],
  featureLevel: 2,
  opcode: 100,
  encoding: fields({}),
  apply: () => OK,
});

/** The leader appends it regularly, so that all nodes hash their state after the same entry. The fields
 *  are what they found at the one before it (state-check.ts). It changes nothing itself, either. */
export const stateCheck = defineOperation({
  name: 'statecheck',
  examples: [],
  featureLevel: 7,
  opcode: 101,
  encoding: fields({ checked: 'u64', hashes: 'pairs' }),
  apply: () => OK,
});
