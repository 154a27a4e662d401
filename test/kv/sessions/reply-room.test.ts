import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel, type FeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { type CommandSession, encodeCommand, stampTime } from '../../../src/kv/commands/command.ts';
import type { ReplicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { asOrderedId, newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import { replyText } from '../../../src/sim/reference/command-text.ts';
import { bytes } from '../commands.ts';
import { restoreMachine, takeAll } from '../snapshots.ts';

const KIB = 1024;
const sessions = {
  ...defaultLimits.sessions,
  replyBytesMax: 8 * KIB,
  sessionBytesMax: 8 * KIB,
  bytesMax: 32 * KIB,
};
const JOB = 'j'.repeat(12 * KIB);

/** A state machine in which dead gateways have filled the room of ordered sessions. */
class Crowded {
  readonly machine = new StateMachine(undefined, { ...defaultLimits, sessions });
  readonly dead: CommandSession[] = [];
  timeMs = 1_700_000_000_000;
  private sessions = 0;

  constructor(level: FeatureLevel = 14) {
    const record = unsealedRecord(encodeFeatureLevel(level));
    this.machine.apply(sealEntry(record, EntryType.FeatureLevel, term(1), index(1)));
    this.run(`SET long ${'x'.repeat(2 * KIB)}`);
    this.run(`RPUSH jobs ${JOB}`);
    for (let i = 0; i < 22; i++) {
      this.dead.push(this.session());
      this.run('GET long', this.dead.at(-1));
    }
  }

  session(): CommandSession {
    const id = newSessionId(this.timeMs, this.machine.lastApplied, [++this.sessions, 0]);
    return { id: asOrderedId(id), sequence: 1, acknowledged: 0 };
  }

  /** @returns the reply, or only its code if it is an error */
  run(line: string, session: CommandSession | null = null): string {
    const { machine } = this;
    const args = line.split(' ').map(bytes);
    const command = (resolveCommand(args) as ReplicatedCommand).parse(args, defaultLimits);
    assert.ok(command.kind !== 'error');
    const record = encodeCommand(command, undefined, machine.featureLevel, session);
    stampTime(record, this.timeMs);
    const at = index(machine.lastApplied + 1);
    const text = replyText(machine.apply(sealEntry(record, EntryType.Command, term(1), at)));
    return text.startsWith('-') ? text.split(' ')[0]! : text;
  }

  /** Lets time pass while the cluster works. */
  work(ms: number): void {
    for (const untilMs = this.timeMs + ms; this.timeMs < untilMs; this.run('GET none'))
      this.timeMs += 500;
  }

  /** How many of the dead sessions still have their reply. */
  get kept(): number {
    return this.dead.filter((session) => this.run('GET long', session).startsWith('$x')).length;
  }
}

describe('if an ordered session has no room for a reply', () => {
  test('its command is undone and refused, while shorter replies fit', () => {
    const crowded = new Crowded();
    const { revision } = crowded.machine;
    const script = "EVAL redis.call('SET','a',1)return(redis.call('LPOP','jobs')) 0";
    for (const line of ['LPOP jobs', script])
      assert.equal(crowded.run(line, crowded.session()), '-ONCEFULL');
    assert.equal(crowded.machine.revision, revision);
    assert.equal(crowded.run('SET b 1', crowded.session()), '+OK');
    assert.equal(crowded.run('EXISTS a b jobs', crowded.session()), ':2');
    assert.equal(crowded.kept, 22);
  });

  test('some, but not all, of the sessions that have been idle for five seconds lose their replies', () => {
    const crowded = new Crowded();
    const session = crowded.session();
    crowded.work(5000);
    assert.equal(crowded.run('LPOP jobs', session), '-ONCEFULL');
    crowded.work(500);
    for (let copy = 0; copy < 2; copy++) assert.equal(crowded.run('LPOP jobs', session), `$${JOB}`);
    assert.equal(crowded.kept, 7);
    assert.equal(crowded.run('INCR n', crowded.dead[0]), '-ACKNOWLEDGED');
  });

  test('an outage of the cluster does not count as idle time of the other sessions', () => {
    const crowded = new Crowded();
    crowded.timeMs += 120_000;
    assert.equal(crowded.run('LPOP jobs', crowded.session()), '-ONCEFULL');
    assert.equal(crowded.kept, 22);
  });

  test('the replies of a dead gateway are dropped even if log entries are rare', () => {
    const crowded = new Crowded();
    for (let i = 0; i < 6; i++) {
      crowded.timeMs += 30_000;
      crowded.run('GET none');
    }
    assert.equal(crowded.run('LPOP jobs', crowded.session()), `$${JOB}`);
  });

  test('the size of the stored replies is the same after loading a snapshot', () => {
    const { machine } = new Crowded();
    const restored = restoreMachine(takeAll(machine.beginSnapshot()), machine.lastApplied);
    assert.ok(machine.gatewayReplyBytes > 44 * KIB);
    assert.equal(restored.gatewayReplyBytes, machine.gatewayReplyBytes);
  });

  test('below feature level 14, the command is applied and its reply is dropped', () => {
    const crowded = new Crowded(13);
    const session = crowded.session();
    assert.equal(crowded.run('LPOP jobs', session), `$${JOB}`);
    assert.equal(crowded.run('LPOP jobs', session), '-REPLYTOOLONG');
  });
});

describe('a reply that is too long for the usual room of ordered sessions', () => {
  const LONG = 'l'.repeat(50 * KIB);

  function withLongJobs(level: FeatureLevel): Crowded {
    const crowded = new Crowded(level);
    for (let i = 0; i < 3; i++) crowded.run(`RPUSH long-jobs ${LONG}`);
    return crowded;
  }

  test('is stored in a separate room, and waits if that is full', () => {
    const crowded = withLongJobs(16);
    const { gatewayReplyBytes } = crowded.machine;
    const [first, second, third] = [crowded.session(), crowded.session(), crowded.session()];
    for (const session of [first, second, first, second])
      assert.equal(crowded.run('LPOP long-jobs', session), `$${LONG}`);
    assert.equal(crowded.machine.gatewayReplyBytes, gatewayReplyBytes);
    assert.equal(crowded.run('LPOP long-jobs', third), '-ONCEFULL');
    assert.equal(crowded.run('LLEN long-jobs', { ...first, sequence: 2, acknowledged: 1 }), ':1');
    assert.equal(crowded.run('LPOP long-jobs', third), `$${LONG}`);
  });

  test('takes the room of a dead gateway after five seconds', () => {
    const crowded = withLongJobs(16);
    for (let i = 0; i < 2; i++) crowded.run('LPOP long-jobs', crowded.session());
    crowded.work(5500);
    assert.equal(crowded.run('LPOP long-jobs', crowded.session()), `$${LONG}`);
  });

  test('stays in that room through a snapshot', () => {
    const crowded = withLongJobs(16);
    crowded.run('LPOP long-jobs', crowded.session());
    const { machine } = crowded;
    const limits = { ...defaultLimits, sessions };
    const restored = restoreMachine(takeAll(machine.beginSnapshot()), machine.lastApplied, limits);
    assert.equal(restored.gatewayReplyBytes, machine.gatewayReplyBytes);
    assert.equal(restored.hash(), machine.hash());
  });

  test('is dropped below feature level 16', () => {
    const crowded = withLongJobs(15);
    const session = crowded.session();
    assert.equal(crowded.run('LPOP long-jobs', session), `$${LONG}`);
    assert.equal(crowded.run('LPOP long-jobs', session), '-REPLYTOOLONG');
  });
});
