import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { OK } from '../../../base/replies/reply.ts';
import { shiftExpiries } from '../../shift-expiries.ts';
import { defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';

/*
 * While the clocks can't settle the time, the log's time may lag behind the true time, and a leader may
 * later step it forward. That step isn't time that has passed for a TTL which was granted meanwhile. So
 * the leader records both in the log, where they outlast its term (replica/time/time-entries.ts).
 */

/** Begins or ends a span in which the log's time may lag. */
export const timeSettled = defineOperation({
  name: 'timesettled',
  examples: [],
  featureLevel: LEVEL_WITH.unsettledTime,
  opcode: 102,
  encoding: fields({ isSettled: 'flag' }),
  apply(state, { isSettled }) {
    state.cluster.update({
      unsettledSince: isSettled
        ? null
        : (state.cluster.parts.unsettledSince ?? state.cluster.revision),
    });
    return OK;
  },
});

/** Precedes a step of the log's time, and adds it to the TTLs of the keys written in such a span. */
export const timeStep = defineOperation({
  name: 'timestep',
  examples: [],
  featureLevel: LEVEL_WITH.unsettledTime,
  opcode: 103,
  encoding: fields({ stepMs: 'u64' }),
  apply(state, { stepMs }) {
    if (state.cluster.parts.unsettledSince !== null)
      shiftExpiries(state, stepMs, state.cluster.parts.unsettledSince);
    return OK;
  },
});

/** Whether this is the code of one of these operations. */
export const isTimeOperation = (opcode: number): boolean =>
  opcode === timeSettled.opcode || opcode === timeStep.opcode;
