import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { OK } from '../../../src/base/replies/reply.ts';
import { encodeCommand } from '../../../src/kv/commands/command.ts';
import type { StateView } from '../../../src/kv/state-view.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import { Measurements } from '../../../src/service/load/measurements.ts';
import type { Request } from '../../../src/service/requests/request.ts';
import { SlowLog } from '../../../src/service/timing/slow-log.ts';

const origin = { remote: { host: '10.0.0.7', port: 4711 }, name: 'report' };

function start(settings: readonly (readonly [string, string])[] = []) {
  const time = { nowMs: 0 };
  const clock = { now: () => time.nowMs, wallMs: () => time.nowMs } as Clock;
  const machine = { changedSettings: new Map(settings) } as unknown as StateView;
  const lines: LogLine[] = [];
  const slowLog = new SlowLog(
    clock,
    (line) => lines.push(line),
    machine,
    new Measurements(clock, machine),
  );
  const run = (ms: number, name = 'app', isReplay = false) => {
    const command = { kind: 'get', key: bytesOf('secret') } as const;
    const record = encodeCommand(command, undefined, FEATURE_LEVEL, null, { name, version: 1 });
    slowLog.begin(isReplay);
    time.nowMs += ms;
    slowLog.ran(
      record,
      { connection: { origin }, sentAs: () => ({ name: 'get' }) } as unknown as Request,
      OK,
    );
  };
  return { lines, run, slowLog, time };
}

describe('a command that blocks a node', () => {
  it('is logged from 300 ms on, without its key, even if the slow log is off', () => {
    const { lines, run, slowLog } = start([['slowlog-log-slower-than', '-1']]);
    run(299);
    run(5000, 'app', true);
    run(300);
    assert.deepEqual(
      lines.map(({ event, level, message }) => `${level} ${event}: ${message}`),
      [
        'warn slow-command: GET blocked this node for 300 ms (user app, client report, at 10.0.0.7:4711). All other clients had to wait',
      ],
    );
    assert.doesNotMatch(JSON.stringify([lines, slowLog.longCommands.recent]), /secret/);
    assert.deepEqual(slowLog.entries, []);
  });

  it('stays in the status for ten minutes, once for each user, and with two others at most', () => {
    const { run, slowLog, time } = start();
    const recent = () => slowLog.longCommands.recent.map(({ agoMs, user }) => `${user} ${agoMs}`);
    for (const user of ['a', 'b', 'c', 'd', 'd']) run(1000, user);
    assert.deepEqual(recent(), ['d 0', 'c 2000', 'b 3000']);
    time.nowMs += 598_000;
    assert.deepEqual(recent(), ['d 598000']);
  });

  it('is logged without its name and program where another node got it', () => {
    const { lines, slowLog, time } = start();
    slowLog.begin(false);
    time.nowMs += 400;
    slowLog.ran(encodeCommand({ kind: 'get', key: bytesOf('k') }), null, OK);
    assert.match(
      lines[0]!.message,
      /^A replicated command blocked this node for 400 ms \(user default\)/,
    );
  });

  it("can't control a terminal with the name of its user", () => {
    const { lines, run, slowLog } = start();
    run(300, '\x9b2J');
    assert.match(JSON.stringify([lines, slowLog.longCommands.recent]), /^[ -~]*$/);
    assert.match(lines[0]!.message, /\(user \\x9b2J, /);
  });
});
