import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel, type FeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import { type Command, encodeCommand, stampTime } from '../../../src/kv/commands/command.ts';
import { asFollowerId, asOrderedId, newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { replyText, wordsWithSession } from '../../../src/sim/reference/command-text.ts';
import { ReferenceMachine } from '../../../src/sim/reference/machine.ts';
import { bytes } from '../commands.ts';
import { restoreMachine, takeAll } from '../snapshots.ts';

const TIME_MS = 1_700_000_000_000;
const INCR: Command = { kind: 'incrby', key: bytes('n'), delta: 1 };
const GET: Command = { kind: 'get', key: bytes('n') };
const QUESTION: Command = { kind: 'outcome' };

/** One session in a new state machine. The reference machine must give the same replies. */
class OneSession {
  private machine = new StateMachine();
  private readonly reference = new ReferenceMachine();
  private readonly id: Uint8Array;

  constructor(level: FeatureLevel = 13, asId = asOrderedId) {
    const record = unsealedRecord(encodeFeatureLevel(level));
    this.machine.apply(sealEntry(record, EntryType.FeatureLevel, term(1), index(1)));
    this.reference.raiseFeatureLevel(level);
    this.id = asId(newSessionId(TIME_MS, index(1), [1, 0]));
  }

  /** @returns the reply; of an error, only its code */
  run(command: Command, sequence: number, acknowledged = 0): string {
    const { id, machine, reference } = this;
    const session = { id, sequence, acknowledged };
    const record = encodeCommand(command, undefined, machine.featureLevel, session);
    stampTime(record, TIME_MS);
    const at = index(machine.lastApplied + 1);
    const [reply] = replyText(
      machine.apply(sealEntry(record, EntryType.Command, term(1), at)),
    ).split(' ');
    assert.equal(reply, reference.apply(wordsWithSession(command, session), TIME_MS, at));
    return reply!;
  }

  increments(...sequences: readonly number[]): string {
    return sequences.map((sequence) => this.run(INCR, sequence)).join(' ');
  }

  restart(): void {
    this.machine = restoreMachine(takeAll(this.machine.beginSnapshot()), this.machine.lastApplied);
  }
}

describe('an ordered session', () => {
  test("refuses a number after a gap, and doesn't store the refusal", () => {
    assert.equal(new OneSession().increments(2, 1, 3, 1, 2, 3), '-TRYAGAIN :1 -TRYAGAIN :1 :2 :3');
  });

  test('skips the numbers that are acknowledged, and never runs them later', () => {
    const session = new OneSession();
    assert.equal(session.run(INCR, 4, 2), '-TRYAGAIN');
    assert.equal(session.increments(3, 2, 4), ':1 -ACKNOWLEDGED :2');
  });

  test('repeats the reply to a read, whatever was written after it', () => {
    const session = new OneSession();
    for (let copy = 0; copy < 2; copy++) {
      const replies: string[] = [INCR, GET, INCR].map((command, at) =>
        session.run(command, at + 1),
      );
      assert.deepEqual(replies, [':1', '$1', ':2']);
    }
  });

  test('cancels a number that is asked about before it has run, which leaves a gap', () => {
    const session = new OneSession();
    assert.equal(session.run(QUESTION, 1), '-CANCELLED');
    assert.equal(session.increments(1, 2), '-CANCELLED -TRYAGAIN');
    assert.equal(session.run(INCR, 2, 1), ':1');
  });

  test('keeps its order through a snapshot', () => {
    const session = new OneSession();
    session.increments(1, 3);
    session.restart();
    assert.equal(session.increments(3, 2, 3), '-TRYAGAIN :2 :3');
  });

  test('agrees with the reference machine on commands and questions in any order', () => {
    const random = new Prng(1);
    for (let run = 0; run < 20; run++) {
      const session = new OneSession();
      for (let step = 0; step < 20; step++) {
        const sequence = 1 + random.below(6);
        const acknowledged = random.chance(0.1) ? random.below(sequence) : 0;
        session.run(random.chance(0.2) ? QUESTION : INCR, sequence, acknowledged);
      }
    }
  });

  test("doesn't exist below feature level 13", () => {
    assert.equal(new OneSession(12).increments(1), '-NOSESSION');
  });
});

test('the sessions of clients and followers still accept any order', () => {
  for (const asId of [(id: Uint8Array) => id, asFollowerId])
    assert.equal(new OneSession(13, asId).increments(2, 1, 2), ':1 :2 :1');
});
