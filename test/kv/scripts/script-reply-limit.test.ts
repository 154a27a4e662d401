import assert from 'node:assert/strict';
import { it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { RETURNED_BYTES_MAX } from '../../../src/lua/limits.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const MIB = 1024 ** 2;

for (const field of ['err', 'ok']) {
  it(`the texts of {${field} = …} count for the length of a script's reply`, { skip: slow }, () => {
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    // The strings alone fit.
    const script = `redis.call('SET', 'written', 1)
      local text, reply = string.rep('x', ${MIB}), {}
      for i = 1, ${RETURNED_BYTES_MAX / MIB - 1} do reply[i] = text end
      for i = 1, 2 do table.insert(reply, {${field} = text}) end
      return reply`;
    const reply = kv.runWords(['EVAL', script, '0']);
    assert.match(
      reply.kind === 'error' ? reply.text : reply.kind,
      /reply of the script is too large/,
    );
    assert.deepEqual(kv.runWords(['EXISTS', 'written']), { kind: 'integer', value: 0 });
  });
}
