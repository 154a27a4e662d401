import { OK } from '../../../base/replies/reply.ts';
import { defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';

/** An empty command that advances the log's clock. The leader appends it when a key has expired and no
 *  other command comes. */
export const tick = defineOperation({
  name: 'tick',
  examples: [],
  featureLevel: 2,
  opcode: 100,
  encoding: fields({}),
  apply: () => OK,
});

/** An empty command after which all nodes hash their state. The leader appends it regularly. Its fields
 *  are the hashes from the previous check (state-check.ts). */
export const stateCheck = defineOperation({
  name: 'statecheck',
  examples: [],
  featureLevel: 7,
  opcode: 101,
  encoding: fields({ checked: 'u64', hashes: 'pairs' }),
  apply: () => OK,
});
