import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const COUNT = 300;
const ids = Array.from({ length: COUNT }, (_, i) => `${i + 1}-0`);
const IDS = `IDS ${COUNT} ${ids.join(' ')}`;

/** A stream with many entries and groups. Only the group `own` has pending entries. */
function filled(level: number): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  for (const id of ids) kv.run(`XADD s ${id} f v`);
  for (let i = 0; i < COUNT; i++) kv.run(`XGROUP CREATE s g${i} $`);
  kv.run('XGROUP CREATE s own 0');
  kv.run('XREADGROUP GROUP own c STREAMS s >');
  return kv;
}

/** A heartbeat is due after a fixed amount of measured work. */
function heartbeatsOf(kv: TestMachine, line: string): number {
  let heartbeats = 0;
  kv.machine.whileBusy = () => heartbeats++;
  assert.notEqual(kv.run(line).kind, 'error');
  return heartbeats;
}

describe('groups without pending entries are not searched for each ID', () => {
  const cases = ['DELREF', 'ACKED'].flatMap((option) =>
    [
      `XDELEX s ${option} ${IDS}`,
      `XACKDEL s own ${option} ${IDS}`,
      `XTRIM s MAXLEN 0 ${option}`,
      `XADD s ${option} MAXLEN 0 999-0 f v`,
    ].map((line) => [option, line] as const),
  );
  for (const level of [7, FEATURE_LEVEL]) {
    for (const [option, line] of cases) {
      it(`by ${line.slice(0, 24)}, at level ${level}`, { skip: slow }, () => {
        const kv = filled(level);
        assert.ok(heartbeatsOf(kv, line) < 20);
        const isKept = option === 'ACKED' && !line.startsWith('XACKDEL');
        assert.equal((kv.plain('XPENDING s own') as unknown[])[0], isKept ? COUNT : 0);
        assert.equal(kv.plain('XLEN s'), isKept ? COUNT + Number(line.startsWith('XADD')) : 0);
      });
    }
  }
});

it('XPENDING with IDLE passes entries without searching for each', { skip: slow }, () => {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  const fill = "for i = 1, 5000 do redis.call('XADD', 's', i, 'f', 'v') end";
  kv.runWords(['EVAL', fill, '0']);
  kv.run('XGROUP CREATE s g 0');
  kv.run('XREADGROUP GROUP g c STREAMS s >');
  assert.ok(heartbeatsOf(kv, 'XPENDING s g IDLE 1000 - + 1') <= 1);
});
