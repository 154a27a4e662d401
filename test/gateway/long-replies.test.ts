import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { index } from '../../src/base/ids.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { bulk } from '../../src/base/reply.ts';
import { asOrderedId, newSessionId } from '../../src/kv/sessions/session-id.ts';
import { Sessions } from '../../src/kv/sessions/sessions.ts';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

describe('long replies through a failover', { skip: slow }, () => {
  it('a pipeline of pops loses no element, although its replies exceed a session', () => {
    const sessions = { ...defaultLimits.sessions, replyBytesMax: 4096, sessionBytesMax: 16_384 };
    const world = new GatewayWorld({ limits: { sessions } });
    const jobs = Array.from({ length: 40 }, (_, i) =>
      `${i}`.padEnd(i % 10 === 0 ? 16_000 : 1000, 'x'),
    );
    const program = world.program(...jobs.map((job) => `RPUSH jobs ${job}`));
    program.pipeline(...jobs.map(() => 'LPOP jobs'));
    world.kill(world.doubt('LPOP', 'applied'));
    assert.equal(program.take(jobs.length), jobs.map((job) => `$${job}`).join(' '));
  });

  it('an ordered session keeps the longest value, even through a snapshot', () => {
    const sessions = new Sessions();
    const command = {
      id: asOrderedId(newSessionId(0, index(1), [1, 2])),
      sequence: 1,
      acknowledged: 0,
    };
    const reply = bulk('v'.repeat(defaultLimits.valueBytesMax));
    assert.equal(sessions.replyTo(command, 0, index(2)), null);
    sessions.keep(command, reply);
    const restored = Sessions.decode(sessions.encode())!;
    assert.equal(restored.digest, sessions.digest);
    assert.deepEqual(restored.replyTo(command, 0, index(3)), reply);
  });
});
