import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits, type SessionLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { parseInt64 } from '../../../src/base/numbers/int64.ts';
import {
  array,
  bulk,
  error,
  integer,
  map,
  NULL,
  OK,
  type Reply,
} from '../../../src/base/replies/reply.ts';
import { type Command, encodeCommand, stampTime } from '../../../src/kv/commands/command.ts';
import { followerWritesMax } from '../../../src/kv/sessions/follower-sessions.ts';
import {
  asFollowerId,
  formatSessionId,
  isFresh,
  newSessionId,
  parseSessionId,
} from '../../../src/kv/sessions/session-id.ts';
import { Sessions } from '../../../src/kv/sessions/sessions.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { bytes, setCommand } from '../commands.ts';
import { restoreMachine, takeAll } from '../snapshots.ts';

const START_MS = 1_700_000_000_000;
const MINUTE_MS = 60_000;

/** A state machine of feature level 2 with a clock of its own. */
class Log {
  machine = new StateMachine();
  timeMs = START_MS;

  constructor() {
    const record = unsealedRecord(encodeFeatureLevel(2));
    this.machine.apply(sealEntry(record, EntryType.FeatureLevel, term(1), index(1)));
    this.apply(setCommand('n', '0'));
  }

  open(random = 1): Uint8Array {
    return newSessionId(this.machine.clockMs, this.machine.lastApplied, [random, 0]);
  }

  apply(command: Command, id?: Uint8Array, sequence = 1, acknowledged = 0): Reply {
    const session = id === undefined ? null : { id, sequence, acknowledged };
    const record = encodeCommand(command, undefined, 2, session);
    stampTime(record, this.timeMs);
    const at = index(this.machine.lastApplied + 1);
    return this.machine.apply(sealEntry(record, EntryType.Command, term(1), at));
  }

  /** Passes the time, and enough entries for an id to get old. */
  wait(ms: number): void {
    this.timeMs += ms;
    for (let i = 0; i < 1001; i++) this.apply({ kind: 'dbsize' });
  }

  restart(): void {
    const { lastApplied } = this.machine;
    this.machine = restoreMachine(takeAll(this.machine.beginSnapshot()), lastApplied);
  }
}

const incr: Command = { kind: 'incrby', key: bytes('n'), delta: 1 };
const outcome: Command = { kind: 'outcome' };
const codeOf = (reply: Reply): string =>
  reply.kind === 'error' ? reply.text.split(' ')[0]! : 'no error';

describe('a command with a session', () => {
  it('is applied once, and its reply is repeated, also from a snapshot', () => {
    const log = new Log();
    const id = log.open();
    assert.deepEqual(log.apply(incr, id), integer(1));
    log.apply(incr);
    assert.deepEqual(log.apply(incr, id), integer(1));
    log.restart();
    assert.deepEqual(log.apply(incr, id), integer(1));
    assert.deepEqual(log.apply(outcome, id), integer(1));
    assert.deepEqual(log.apply({ kind: 'get', key: bytes('n') }), bulk('2'));
  });

  it('is never applied after it was cancelled', () => {
    const log = new Log();
    const id = log.open();
    assert.equal(codeOf(log.apply(outcome, id)), 'CANCELLED');
    assert.equal(codeOf(log.apply(incr, id)), 'CANCELLED');
    assert.deepEqual(log.apply(incr, id, 2), integer(1));
  });

  it('is an error after the client has acknowledged it, whether or not it was applied', () => {
    const log = new Log();
    const id = log.open();
    log.apply(incr, id, 1);
    log.apply(incr, id, 5, 4);
    assert.deepEqual(
      [1, 2, 4, 5].map((sequence) => codeOf(log.apply(incr, id, sequence))),
      ['ACKNOWLEDGED', 'ACKNOWLEDGED', 'ACKNOWLEDGED', 'no error'],
    );
    assert.deepEqual(log.apply({ kind: 'get', key: bytes('n') }), bulk('2'));
  });

  it('is an error if the session is unknown, or was not used for ten minutes', () => {
    const log = new Log();
    const unused = log.open(1);
    const used = log.open(2);
    log.apply(incr, used);
    log.wait(9 * MINUTE_MS);
    assert.equal(codeOf(log.apply(incr, unused)), 'NOSESSION');
    assert.deepEqual(log.apply(incr, used), integer(1));
    log.wait(11 * MINUTE_MS);
    assert.equal(codeOf(log.apply(incr, used)), 'NOSESSION');
    assert.equal(codeOf(log.apply(outcome, used)), 'NOSESSION');
    assert.deepEqual(log.apply({ kind: 'get', key: bytes('n') }), bulk('1'));
  });
});

/** What the clients and the world do, in any order. */
const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      session: fc.nat({ max: 2 }),
      sequence: fc.integer({ min: 1, max: 6 }),
      acknowledged: fc.nat({ max: 5 }),
      cancels: fc.boolean(),
    }),
  },
  { weight: 1, arbitrary: fc.constantFrom('restart', 'minute', 'hour' as const) },
);

describe('the session of a follower', () => {
  it('takes all writes that it may have in flight, however long their replies, and stays bounded', () => {
    const limits = { ...defaultLimits.sessions, sessionBytesMax: 20_000 };
    const sessions = new Sessions(limits);
    const id = asFollowerId(newSessionId(START_MS, index(1), [1, 2]));
    const write = (sequence: number) => ({ id, sequence, acknowledged: 0 });
    const replyTo = (sequence: number) => sessions.replyTo(write(sequence), START_MS, index(2));
    const long = bulk('v'.repeat(3000));
    let taken = 0;
    while (taken < 1000 && replyTo(taken + 1) === null) sessions.keep(write(++taken), long);
    assert.ok(taken >= followerWritesMax(limits), `${taken} writes`);
    assert.deepEqual(replyTo(1), long);
    assert.deepEqual(
      [codeOf(replyTo(taken)!), codeOf(replyTo(taken + 1)!)],
      ['REPLYTOOLONG', 'ONCEFULL'],
    );
  });

  it('is refused below its feature level, as released builds do', () => {
    const log = new Log();
    assert.equal(codeOf(log.apply(incr, asFollowerId(log.open()))), 'NOSESSION');
  });
});

describe('sessions', () => {
  it('apply a command at most once, and never change its reply, whatever happens', {
    skip: slow,
  }, async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const log = new Log();
        const ids = [0, 1, 2].map((number) => log.open(number));
        const replies = new Map<string, Reply>();
        const over = new Set<string>();
        let applied = 0;
        for (const next of steps) {
          if (next === 'restart') log.restart();
          else if (next === 'minute' || next === 'hour') {
            log.wait(next === 'minute' ? MINUTE_MS : 60 * MINUTE_MS);
          } else {
            const { session, sequence, cancels } = next;
            const acknowledged = Math.min(next.acknowledged, sequence - 1);
            const name = `${session}:${sequence}`;
            const before = log.machine.revision;
            const command = cancels ? outcome : incr;
            const reply = log.apply(command, ids[session]!, sequence, acknowledged);
            const hasChanged = log.machine.revision > before;
            const isRefused = ['NOSESSION', 'ACKNOWLEDGED'].includes(codeOf(reply));
            if (hasChanged) {
              applied++;
              assert.ok(!replies.has(name), `${name} has an effect again`);
              assert.deepEqual(reply, integer(applied));
            }
            assert.ok(isRefused || !over.has(name), `${name} has a reply after an error`);
            if (isRefused) over.add(name);
            else {
              assert.deepEqual(reply, replies.get(name) ?? reply);
              replies.set(name, reply);
            }
          }
        }
        assert.deepEqual(log.apply({ kind: 'get', key: bytes('n') }), bulk(String(applied)));
      }),
      { numRuns: 150 },
    );
  });

  it('come back from their encoding with the same hash, whatever the replies', () => {
    const replies: Reply[] = [
      OK,
      NULL,
      integer(-7),
      integer(parseInt64('9007199254740993')!),
      error('ERR no'),
      array([bulk('a\xff\0'), NULL, array([])]),
      map([[bulk('k'), { kind: 'set', items: [integer(1)] }]]),
      { kind: 'verbatim', bytes: 'text' },
      { kind: 'double', value: -0.1 },
    ];
    const sessions = new Sessions();
    const id = newSessionId(0, index(0), [1, 2]);
    replies.forEach((reply, i) => {
      const command = { id, sequence: i + 1, acknowledged: 0 };
      assert.equal(sessions.replyTo(command, 0, index(1)), null);
      sessions.keep(command, reply);
    });
    const restored = Sessions.decode(sessions.encode().slice());
    assert.ok(restored !== null && restored.digest === sessions.digest && restored.digest !== 0);
    replies.forEach((reply, i) => {
      const command = { id, sequence: i + 1, acknowledged: 0 };
      assert.deepEqual(restored.replyTo(command, 0, index(1)), reply);
    });
    const whole = sessions.encode();
    for (let length = 1; length < whole.length; length++) {
      assert.equal(Sessions.decode(whole.slice(0, length)), null, `${length} bytes`);
    }
  });

  it('have the hash 0 once all are gone', () => {
    const sessions = new Sessions();
    for (let i = 0; i < 10; i++) {
      const command = { id: newSessionId(0, index(0), [i, 0]), sequence: 1, acknowledged: 0 };
      assert.equal(sessions.replyTo(command, 0, index(1)), null);
      sessions.keep(command, integer(i));
    }
    const late = { id: newSessionId(0, index(0), [99, 0]), sequence: 1, acknowledged: 0 };
    assert.equal(codeOf(sessions.replyTo(late, 3_600_000, index(2000))!), 'NOSESSION');
    assert.deepEqual([sessions.size, sessions.digest], [0, 0]);
  });
});

describe('the limits of sessions', () => {
  const apply = (sessions: Sessions, random: number, sequence: number, at: number, reply = OK) => {
    const command = { id: newSessionId(0, index(at - 1), [random, 0]), sequence, acknowledged: 0 };
    const earlier = sessions.replyTo(command, 0, index(at));
    if (earlier === null) sessions.keep(command, reply);
    return earlier === null ? 'applied' : codeOf(earlier);
  };
  const limited = (limits: Partial<SessionLimits>) =>
    new Sessions({ ...defaultLimits.sessions, ...limits });

  it('refuse a new session while the ids of all others are fresh, and then forget the oldest', () => {
    const sessions = limited({ sessionsMax: 2 });
    assert.deepEqual(
      [1, 2, 3].map((random) => apply(sessions, random, 1, 1)),
      ['applied', 'applied', 'ONCEFULL'],
    );
    const command = { id: newSessionId(61_000, index(5000), [4, 0]), sequence: 1, acknowledged: 0 };
    assert.equal(sessions.replyTo(command, 61_000, index(5001)), null);
    assert.equal(sessions.size, 2);
  });

  /** Two sessions with old ids. @returns what runs a command in one of them */
  const twoSessions = (sessions: Sessions) => {
    const ids = [1, 2, 3].map((random) => newSessionId(0, index(0), [random, 0]));
    const run = (one: number, sequence: number, timeMs: number) => {
      const at = timeMs === 0 ? 1 : 5000;
      const command = { id: ids[one]!, sequence, acknowledged: 0 };
      const earlier = sessions.replyTo(command, timeMs, index(at));
      if (earlier === null) sessions.keep(command, OK);
      return earlier === null ? 'applied' : codeOf(earlier);
    };
    for (const one of [0, 1]) assert.equal(run(one, 1, 0), 'applied');
    return run;
  };

  it('forget the session that was not used for longest, not the oldest', () => {
    const sessions = limited({ sessionsMax: 2 });
    const run = twoSessions(sessions);
    assert.equal(run(0, 2, 61_000), 'applied');
    const command = { id: newSessionId(62_000, index(5000), [4, 0]), sequence: 1, acknowledged: 0 };
    assert.equal(sessions.replyTo(command, 62_000, index(5001)), null);
    assert.deepEqual([run(0, 3, 62_000), run(1, 2, 62_000)], ['applied', 'NOSESSION']);
  });

  it('never forget a session for the reply to its own command', () => {
    const sessions = limited({ bytesMax: 300 });
    const run = twoSessions(sessions);
    const results = [0, 1, 1, 0, 1].map((one, i) => run(one, 2 + i, 61_000 + i));
    assert.deepEqual(results, ['applied', 'applied', 'applied', 'ONCEFULL', 'applied']);
  });

  it('refuse a command while too many replies of its session are not acknowledged', () => {
    const sessions = limited({ sessionBytesMax: 200 });
    const results = [1, 2, 3, 4, 5].map((sequence) => apply(sessions, 1, sequence, 1));
    assert.deepEqual(results, ['applied', 'applied', 'applied', 'ONCEFULL', 'ONCEFULL']);
    const next = { id: newSessionId(0, index(0), [1, 0]), sequence: 6, acknowledged: 3 };
    assert.equal(sessions.replyTo(next, 0, index(2)), null);
  });

  it('replace a reply that is too long by an error, when it is repeated', () => {
    const sessions = limited({ replyBytesMax: 100 });
    assert.equal(apply(sessions, 1, 1, 1, bulk('x'.repeat(101))), 'applied');
    assert.equal(apply(sessions, 1, 1, 1), 'REPLYTOOLONG');
  });
});

describe('the id of a session', () => {
  it('has 32 hexadecimal digits', () => {
    const id = newSessionId(START_MS, index(2 ** 40 + 5), [1, 0xffff]);
    const text = formatSessionId(id);
    assert.match(text, /^[0-9a-f]{32}$/);
    assert.deepEqual(parseSessionId(bytesOf(text)), id);
    for (const wrong of ['', text.slice(1), `${text}0`, text.replace(/^./, 'g')]) {
      assert.equal(parseSessionId(bytesOf(wrong)), null);
    }
    for (let byte = 0; byte < 256; byte++) {
      const isDigit = /[0-9a-f]/.test(String.fromCharCode(byte));
      for (const at of [0, 31])
        assert.equal(parseSessionId(bytesOf(text).with(at, byte)) !== null, isDigit);
    }
  });

  it('is fresh for a minute or a thousand entries after the point of the log where it was made', () => {
    const at = 2 ** 40 + 5;
    const id = newSessionId(START_MS, index(at), [1, 2]);
    const cases: [number, number, boolean][] = [
      [0, 0, false],
      [-1000, 1, false],
      [0, 1, true],
      [MINUTE_MS, 1e6, true],
      [60 * MINUTE_MS, 1000, true],
      [2 * MINUTE_MS, 1001, false],
    ];
    for (const [ms, entries, expected] of cases) {
      assert.equal(isFresh(id, START_MS + ms, index(at + entries)), expected, `${ms} ${entries}`);
    }
  });
});
