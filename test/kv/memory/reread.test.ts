import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { index, revision } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import { Users } from '../../../src/kv/access/users.ts';
import { History, SET } from '../../../src/kv/changes/history.ts';
import { type Reread, RereadFindings } from '../../../src/kv/memory/reread.ts';
import { ScriptCache } from '../../../src/kv/scripts/script-cache.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { Sessions } from '../../../src/kv/sessions/sessions.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { flipBit, flipValue } from '../../../src/sim/faults/memory-flip.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { bytes, commandOver } from '../commands.ts';
import { applyTo, machineOfLevel2 } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

function reread(machine: StateMachine): RereadFindings {
  const findings = new RereadFindings();
  for (const _ of machine.reread(findings));
  return findings;
}

/** One value in each size of cell, from a few bytes to a page of its own. */
function machineWithAllSizes(): TestMachine {
  const kv = new TestMachine();
  for (let length = 4; length < 300_000; length = Math.ceil(length * 1.12)) {
    kv.run(`SET k${length} ${String(length).padEnd(length, '.')}`);
  }
  return kv;
}

test('whatever commands run meanwhile, a walk through intact memory finds nothing', {
  skip: slow,
}, async () => {
  const fewKeys = fc.constantFrom('a', 'b', 'c', 'ab', 'abcdefgh').map(bytes);
  const fewValues = fc.constantFrom('', 'x', '7', 'v'.repeat(90), 'w'.repeat(70_000)).map(bytes);
  const command = commandOver(fewKeys, fewValues).filter((one) => {
    return one.kind !== 'setrange' || one.offset < 100 || one.offset > 2 ** 33;
  });
  /** A number stands for so many steps of the walk. */
  const actions = fc.array(fc.oneof(command, fc.integer({ min: 1, max: 3 })), { maxLength: 80 });
  const property = fc.property(actions, (actions) => {
    const machine = machineOfLevel2();
    const findings = new RereadFindings();
    let walk = machine.reread(findings);
    for (const action of actions) {
      if (typeof action !== 'number') applyTo(machine, action, machine.clockMs + 2);
      else
        for (let step = 0; step < action; step++) {
          if (walk.next().done === true) walk = machine.reread(findings);
        }
    }
    for (const _ of walk);
    assert.equal(findings.difference, 0);
  });
  await fc.assert(property, { numRuns: 300 });
});

test('a flipped bit is found in a value of any size, and is gone after the next write', {
  skip: slow,
}, () => {
  const kv = machineWithAllSizes();
  const { machine } = kv;
  const random = new Prng(1);
  const hash = machine.hash();
  for (const key of [...machine.keysFrom('')]) {
    assert.equal(flipValue(machine, random, key), key);
    const { count, difference } = reread(machine);
    assert.equal(count, 1, key);
    assert.notEqual(difference, 0);
    kv.run(`SET ${key} new`);
    assert.equal(reread(machine).difference, 0, key);
  }
  assert.notEqual(machine.hash(), hash);
});

test('a flipped bit is found in any element of a large collection', { skip: slow }, () => {
  const random = new Prng(2);
  for (let flipped = 0; flipped < 300; flipped += 30) {
    const kv = new TestMachine();
    for (let i = 0; i < 300; i++) kv.run(`HSET hash field${i} <value${i}>`);
    assert.equal(reread(kv.machine).difference, 0);
    const value = `<value${flipped}>`;
    const isWrong = () => kv.plain(`HGET hash field${flipped}`) !== value;
    assert.ok(flipBit(kv.machine, value, random, isWrong));
    assert.equal(reread(kv.machine).count, 1, value);
  }
});

test('a walk reads every part of the state that can be read again', () => {
  const { machine } = new TestMachine();
  const { state } = machine as unknown as { state: { parts: Record<string, unknown> } };
  const missing = new Set<string>();
  for (const [name, part] of Object.entries(state.parts)) {
    if (typeof part !== 'object' || part === null || !('reread' in part)) continue;
    missing.add(name);
    part.reread = function* () {
      missing.delete(name);
      yield 0;
    };
  }
  assert.ok(missing.size >= 4);
  reread(machine);
  assert.deepEqual([...missing], []);
});

test('the same damage of two values gives different findings', () => {
  const differences = ['a', 'b'].map((key) => {
    const kv = new TestMachine();
    kv.run('SET a value');
    kv.run('SET b value');
    flipValue(kv.machine, new Prng(7), key);
    return reread(kv.machine).difference;
  });
  assert.notEqual(differences[0], differences[1]);
});

test('changes of a reply that a session keeps, a script and a user are found', () => {
  const found = (part: { reread(findings: RereadFindings): Reread }) => {
    const findings = new RereadFindings();
    for (const _ of part.reread(findings));
    return findings.count;
  };
  const sessions = new Sessions();
  const replies = Array.from({ length: 20 }, (_, i) => ({ kind: 'bulk' as const, bytes: `${i}` }));
  for (const [i, reply] of replies.entries()) {
    const id = newSessionId(0, index(1), [i >> 1, 0]);
    const command = { id, sequence: 1 + i, acknowledged: 0 };
    assert.equal(sessions.replyTo(command, 0, index(2)), null);
    sessions.keep(command, reply);
  }
  assert.equal(found(sessions), 0);
  Object.assign(replies[7]!, { bytes: '5' });
  assert.equal(found(sessions), 1);

  const scripts = new ScriptCache();
  scripts.evaluate(sha1Hex(bytes('return 1')), 'return 1');
  assert.equal(found(scripts), 0);
  scripts.load(sha1Hex(bytes('return 2')), 'return 3');
  assert.equal(found(scripts), 1);

  const users = new Users();
  assert.equal(found(users), 0);
  users.set('ann', ['on', 'nopass', '+@read']);
  assert.equal(found(users), 0);
  Object.assign(users.find('ann')!, { created: 9 });
  assert.equal(found(users), 1);
});

test('a change of the history is found once it was read', () => {
  const history = new History();
  history.begin(revision(1));
  const append = (at: number) => {
    const record = bytes(`key${at}`);
    history.append(SET, revision(at), record, 0, record.length, record, 0, record.length);
  };
  const findings = () => {
    const found = new RereadFindings();
    for (const _ of history.reread(found));
    return found.count;
  };
  for (let at = 1; at < 100; at++) append(at);
  assert.equal(findings(), 0);
  for (let at = 100; at < 200; at++) append(at);
  assert.equal(findings(), 0);
  // The chunks of a snapshot are the memory of the history.
  history.encode()[1]![200]! ^= 1;
  assert.equal(findings(), 1);
});
