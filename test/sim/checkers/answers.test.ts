import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import { INDEX_ZERO, index, term } from '../../../src/base/log/ids.ts';
import { integer, OK } from '../../../src/base/replies/reply.ts';
import { encodeCommand, stampTime } from '../../../src/kv/commands/command.ts';
import type { Command } from '../../../src/kv/commands/definitions.ts';
import { pexpire } from '../../../src/kv/commands/keys/expiry.ts';
import { formatSessionId, newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { FreshnessChecker } from '../../../src/sim/checkers/clients/freshness.ts';
import { LinearizabilityChecker } from '../../../src/sim/checkers/clients/linearizability.ts';
import { ReadIndexChecker } from '../../../src/sim/checkers/clients/read-index.ts';
import { ReplyChecker } from '../../../src/sim/checkers/clients/replies.ts';
import { StateMachineChecker } from '../../../src/sim/checkers/consensus/state-machines.ts';
import { NIL } from '../../../src/sim/reference/store.ts';
import { CheckerHarness, catches, commandEntry, entryOf, setEntry } from './harness.ts';

const incr = (at: number) => commandEntry(at, 1, { kind: 'incrby', key: bytesOf('n'), delta: 1 });

describe('S7, S9, S22: state machines', () => {
  const machines = () => new CheckerHarness(3, (runHistory) => new StateMachineChecker(runHistory));

  test('accepts equal replies and states on all nodes', () => {
    const harness = machines();
    harness.beginTerm([entryOf(1, 1), setEntry(2, 1, 'n', '41'), incr(3)]);
    for (const id of [1, 2, 3]) for (const at of [1, 2, 3]) harness.apply(id, at);
  });

  test('compares the hash of the reference machine from time to time', () => {
    const harness = machines();
    harness.beginTerm(
      Array.from({ length: 130 }, (_, i) => setEntry(i + 1, 1, `k${i % 7}`, `${i}`)),
    );
    for (let at = 1; at <= 130; at++) harness.apply(1, at);
  });

  test('S9: reports a skipped entry', () => {
    const harness = machines();
    harness.beginTerm([entryOf(1, 1), entryOf(2, 1), entryOf(3, 1)]);
    harness.apply(1, 1);
    catches(
      'S9',
      () => harness.applyEntry(1, entryOf(3, 1), OK),
      /applies entry 3 right after entry 1/,
    );
  });

  test('S7: reports an entry that differs from the committed one, and an uncommitted one', () => {
    const harness = machines();
    harness.beginTerm();
    catches(
      'S7',
      () => harness.applyEntry(2, entryOf(1, 1, 'other'), OK),
      /not the entry committed there/,
    );
    const late = machines();
    late.beginTerm();
    late.apply(1, 1);
    catches('S7', () => late.applyEntry(1, entryOf(2, 1), OK), /committed up to 1/);
  });

  test('S7: reports an entry with a changed byte', () => {
    const harness = machines();
    const entry = setEntry(1, 1, 'k', 'value');
    harness.beginTerm([entry]);
    entry.record[entry.record.length - 1]! ^= 1;
    catches('S7', () => harness.apply(1, 1), /doesn't match its own checksum/);
  });

  test('S22: reports a reply that the reference machine would not give', () => {
    const harness = machines();
    harness.beginTerm([incr(1)]);
    catches(
      'S22',
      () => harness.applyEntry(1, incr(1), integer(2)),
      /replies 2 .* reference machine replies 1/,
    );
  });

  test('S22: reports two nodes with different states', () => {
    const harness = machines();
    const entry = setEntry(1, 1, 'k', 'v');
    harness.beginTerm([entry]);
    harness.apply(1, 1);
    catches('S22', () => harness.applyEntry(2, entry, OK), /the state of n2/);
  });
});

describe('R5: replies are true', () => {
  const answers = () => new CheckerHarness(3, (runHistory) => new ReplyChecker(runHistory));
  const committed = (harness: CheckerHarness) => {
    harness.beginTerm([setEntry(1, 1, 'k', 'v'), incr(2), incr(3)]);
    return harness;
  };

  test('accepts replies that entries gave, and any unknown outcome', () => {
    const harness = committed(answers());
    const [set, one, two] = [
      harness.invoke('SET k v'),
      harness.invoke('INCR n'),
      harness.invoke('incr n'),
    ];
    harness.return(two, { kind: 'unknown', reason: 'lost' });
    for (const at of [1, 2, 3]) harness.apply(1, at);
    harness.answer(set, '+OK');
    harness.answer(one, ':2');
  });

  describe('of a blocking pop', () => {
    const key = bytesOf('jobs');
    const attempt = (at: number) =>
      commandEntry(at, 1, { kind: 'blpop', atEnd: false, keys: [key] });
    /** The first attempt has found nothing. An element follows, and then the second attempt. */
    function waiting() {
      const harness = answers();
      const push: Command = {
        kind: 'lpush',
        atEnd: true,
        mustExist: false,
        key,
        elements: [bytesOf('job')],
      };
      harness.beginTerm([attempt(1), commandEntry(2, 1, push), attempt(3)]);
      harness.invoke('RPUSH jobs job');
      return { harness, pop: harness.invoke('BLPOP jobs') };
    }

    test('accepts several attempts for one command', () => {
      const { harness, pop } = waiting();
      for (const at of [1, 2, 3]) harness.apply(1, at);
      harness.return(pop, { kind: 'unknown', reason: 'lost' });
    });

    test('reports a timeout although an attempt takes an element', () => {
      const { harness, pop } = waiting();
      for (const at of [1, 2]) harness.apply(1, at);
      harness.answer(pop, NIL);
      catches('R5', () => harness.apply(1, 3), /applied 1 times/);
    });

    /** A pop at a gateway begins after so many entries, and times out after the next one. */
    function timeOutAtGateway(entries: number) {
      const { harness } = waiting();
      for (let at = 1; at <= entries; at++) harness.apply(1, at);
      const pop = harness.invoke('BLPOP jobs other');
      harness.checkers.sentToGateway(pop, { connection: {}, epoch: 'one' });
      harness.apply(1, entries + 1);
      return () => harness.answer(pop, NIL);
    }

    test("accepts a gateway's timeout only if its lists were empty after an entry", () => {
      timeOutAtGateway(0)();
      catches('R5', timeOutAtGateway(1), /no attempt has found the lists empty/);
    });

    test('reports a timeout without an attempt', () => {
      const { harness, pop } = waiting();
      catches('R5', () => harness.answer(pop, NIL), /no attempt has found the lists empty/);
    });
  });

  test('reports OK for a command that is not applied', () => {
    const harness = committed(answers());
    const set = harness.invoke('SET k v');
    catches('R5', () => harness.answer(set, '+OK'), /no entry with this command/);
  });

  test('reports one result delivered to two clients', () => {
    const harness = committed(answers());
    const [, one, two] = [
      harness.invoke('SET k v'),
      harness.invoke('INCR n'),
      harness.invoke('INCR n'),
    ];
    for (const at of [1, 2, 3]) harness.apply(1, at);
    harness.answer(one, ':1');
    catches('R5', () => harness.answer(two, ':1'), /not yet delivered: 2/);
  });

  test('reports a command applied although a client was told that it is not', () => {
    const denied = { kind: 'unavailable', reason: 'no leader' } as const;
    const before = committed(answers());
    const set = before.invoke('SET k v');
    before.apply(1, 1);
    catches(
      'R5',
      () => before.return(set, denied),
      /sent 1 times, 1 of them reported as not applied/,
    );
    const after = committed(answers());
    after.return(after.invoke('SET k v'), denied);
    catches('R5', () => after.apply(1, 1));
  });

  test('accepts copies of a command in a session, of which one has an effect', () => {
    const id = newSessionId(0, INDEX_ZERO, [1, 2]);
    const session = { id, sequence: 1, acknowledged: 0 };
    const record = () =>
      encodeCommand({ kind: 'incrby', key: bytesOf('n'), delta: 1 }, undefined, 7, session);
    const harness = answers();
    harness.beginTerm(
      [1, 2, 3].map((at) => sealEntry(record(), EntryType.Command, term(1), index(at))),
    );
    const words = `ONCE ${formatSessionId(id)} 1 ACK 0 INCRBY n 1`;
    const [first, second] = [harness.invoke(words), harness.invoke(words)];
    for (const at of [1, 2, 3]) harness.apply(1, at);
    const denied = { kind: 'unavailable', reason: 'no leader' } as const;
    harness.return(first, denied);
    catches('R5', () => harness.return(second, denied), /it was applied 1 times/);
  });

  test('reports an entry that no client has sent', () => {
    const harness = committed(answers());
    catches('R5', () => harness.apply(1, 1), /sent 0 times/);
  });
});

describe('R1: reads are fresh', () => {
  const fresh = () => {
    const harness = new CheckerHarness(3, (runHistory) => new FreshnessChecker(runHistory));
    harness.beginTerm([setEntry(1, 1, 'k', 'old'), setEntry(2, 1, 'k', 'new')]);
    const [old, young] = [harness.invoke('SET k old'), harness.invoke('SET k new')];
    return { harness, old, young };
  };

  test('a read that overlaps a write may see either state', () => {
    for (const reply of ['$old', '$new']) {
      const { harness, old } = fresh();
      harness.apply(1, 1);
      harness.answer(old, '+OK');
      const get = harness.invoke('GET k', 2);
      harness.apply(1, 2);
      harness.answer(get, reply);
    }
  });

  test('a read that begins after the reply sees the write', () => {
    const { harness, young } = fresh();
    harness.apply(1, 1);
    harness.apply(1, 2);
    harness.answer(young, '+OK');
    const get = harness.invoke('GET k', 2);
    catches('R1', () => harness.answer(get, '$old'), /no such value from entry 2/);
  });

  test('a read never sees an older state than an earlier read', () => {
    const { harness } = fresh();
    harness.apply(1, 1);
    harness.apply(1, 2);
    harness.answer(harness.invoke('GET k', 2), '$new');
    const get = harness.invoke('GET k', 3);
    catches('R1', () => harness.answer(get, '(nil)'));
  });

  test('a key also expires with an entry whose command no client knows', () => {
    const harness = new CheckerHarness(3, (runHistory) => new FreshnessChecker(runHistory));
    const session = { id: newSessionId(0, INDEX_ZERO, [1, 2]), sequence: 1, acknowledged: 0 };
    const key = bytesOf('k');
    const expires = pexpire.parse(['PEXPIRE', 'k', '5'].map(bytesOf), defaultLimits);
    const records = [
      encodeCommand({ kind: 'incrby', key, delta: 1 }, undefined, 7, session),
      encodeCommand(expires as Command, undefined, 7),
      // A follower has sent the command of its own session again.
      encodeCommand({ kind: 'incrby', key, delta: 1 }, undefined, 7, session),
    ];
    for (const [at, record] of records.entries()) stampTime(record, 1000 * (at + 1));
    harness.beginTerm(
      records.map((record, at) => sealEntry(record, EntryType.Command, term(1), index(at + 1))),
    );
    for (const at of [1, 2]) harness.apply(1, at);
    harness.answer(harness.invoke('GET k'), '$1');
    harness.apply(1, 3);
    harness.answer(harness.invoke('GET k'), '(nil)');
  });
});

describe('LIN: the history of the clients is linearizable', () => {
  const lin = () => new CheckerHarness(3, () => new LinearizabilityChecker(null));

  test('accepts a valid history with pending and unknown operations', () => {
    const harness = lin();
    const set = harness.invoke('SET k 1', 1);
    const lost = harness.invoke('SET k 2', 2);
    harness.answer(set, '+OK');
    harness.return(lost, { kind: 'unknown', reason: 'lost' });
    harness.invoke('SET k 3', 3);
    harness.answer(harness.invoke('GET k', 4), '$2');
    harness.answer(harness.invoke('GET k', 4), '$3');
    harness.return(harness.invoke('GET k', 4), { kind: 'unknown', reason: 'lost' });
    harness.end();
  });

  test('reports a stale read and draws a time line', () => {
    const harness = lin();
    harness.answer(harness.invoke('SET k 1', 1), '+OK');
    harness.answer(harness.invoke('SET k 2', 2), '+OK');
    harness.answer(harness.invoke('GET k', 3), '$1');
    catches(
      'LIN',
      () => harness.end(),
      /c1 .*SET k 1 -> \+OK\nc2 .*SET k 2 -> \+OK\nc3 .*GET k -> \$1/,
    );
  });

  test('reports a write that was not applied, but is seen', () => {
    const harness = lin();
    harness.return(harness.invoke('SET k 1', 1), { kind: 'unavailable', reason: 'no leader' });
    harness.answer(harness.invoke('GET k', 2), '$1');
    catches('LIN', () => harness.end());
  });

  test('treats an error as a reply like any other', () => {
    const harness = lin();
    harness.answer(harness.invoke('SET k x', 1), '+OK');
    const text = 'ERR value is not an integer or out of range';
    harness.return(harness.invoke('INCR k', 1), { kind: 'refused', text });
    harness.end();
  });

  test('above the limit, the ledger can only confirm a history', () => {
    const limits = { stepsMax: 300, windowStepsMax: 300 };
    const lost = { kind: 'unknown', reason: 'lost' } as const;
    const play = (inTheLog: number, read: string) => {
      const harness = new CheckerHarness(
        3,
        (runHistory) => new LinearizabilityChecker(runHistory, limits),
      );
      const command = (at: number, delta: number) =>
        commandEntry(at, 1, { kind: 'incrby', key: bytesOf('n'), delta });
      harness.beginTerm([command(1, inTheLog)]);
      for (let i = 0; i < 12; i++) harness.return(harness.invoke(`INCRBY n ${2 ** i}`, i), lost);
      harness.apply(1, 1);
      harness.answer(harness.invoke('GET n', 20), read);
      harness.end();
    };
    play(2048, '$2048');
    catches('LIN', () => play(1024, '$2048'), /could not be checked/);
  });

  /** The ledger sets these values in this order. The clients set 1, then 2, then read. */
  const inOrder = (ledger: readonly string[], read: string, stepsMax = 1000) => {
    const limits = { stepsMax, windowStepsMax: 1000 };
    const harness = new CheckerHarness(
      3,
      (runHistory) => new LinearizabilityChecker(runHistory, limits),
    );
    const entries = ledger.map((value, i) => setEntry(i + 1, 1, 'k', value));
    const get = commandEntry(3, 1, { kind: 'get', key: bytesOf('k') });
    harness.beginTerm([...entries, get]);
    const asked = [
      ['SET k 1', '+OK'],
      ['SET k 2', '+OK'],
      ['GET k', read],
    ] as const;
    for (const [i, [text, reply]] of asked.entries()) {
      const operation = harness.invoke(text, i + 1);
      harness.apply(1, i + 1);
      harness.answer(operation, reply);
    }
    harness.end();
  };

  test('the order of the ledger proves a history without a search', () => {
    inOrder(['1', '2'], '$2', 0);
  });

  test('the order of the ledger proves nothing that contradicts real time or a read value', () => {
    catches('LIN', () => inOrder(['2', '1'], '$1'), /contradict each other/);
    catches('LIN', () => inOrder(['1', '2'], '$1'), /contradict each other/);
  });

  test('fails if the limit is too low', () => {
    const limits = { stepsMax: 3, windowStepsMax: 3 };
    const harness = new CheckerHarness(3, () => new LinearizabilityChecker(null, limits));
    for (let i = 0; i < 9; i++) harness.answer(harness.invoke(`SET k ${i}`, 1), '+OK');
    catches('LIN', () => harness.end(), /could not be checked/);
  });
});

describe('R3: reads are applied before they are answered', () => {
  const reads = () => new CheckerHarness(3, (runHistory) => new ReadIndexChecker(runHistory));
  const get = (at: number) => commandEntry(at, 1, { kind: 'get', key: bytesOf('k') });

  test('accepts two equal reads, and a retried one', () => {
    const harness = reads();
    harness.beginTerm([entryOf(1, 1), setEntry(2, 1, 'k', 'v'), get(3), get(4), get(5), get(6)]);
    const first = harness.invoke('GET k', 1);
    const second = harness.invoke('GET k', 2);
    for (const at of [1, 2, 3, 4]) harness.apply(1, at);
    for (const at of [1, 2, 3, 4]) harness.apply(2, at);
    const third = harness.invoke('GET k', 3);
    harness.apply(2, 5);
    harness.answer(third, '$v');
    harness.answer(second, '$v');
    harness.answer(first, '$v');
    harness.apply(1, 5);
    harness.apply(1, 6);
  });

  test('reports a reply that no entry gave, as if from local state', () => {
    const harness = reads();
    harness.beginTerm([entryOf(1, 1), setEntry(2, 1, 'k', 'v'), get(3)]);
    for (const at of [1, 2]) harness.apply(1, at);
    const operation = harness.invoke('GET k');
    catches('R3', () => harness.answer(operation, '$v'), /no entry after 2 .*applied up to 2/);
  });

  test('reports a reply of an entry that was applied before the read was sent', () => {
    const harness = reads();
    harness.beginTerm([entryOf(1, 1), setEntry(2, 1, 'k', 'v'), get(3)]);
    for (const at of [1, 2, 3]) harness.apply(1, at);
    const operation = harness.invoke('GET k');
    catches('R3', () => harness.answer(operation, '$v'), /no entry after 3/);
  });

  test('reports one entry that answers two reads', () => {
    const harness = reads();
    harness.beginTerm([entryOf(1, 1), get(2)]);
    const [first, second] = [harness.invoke('GET k', 1), harness.invoke('GET k', 2)];
    for (const at of [1, 2]) harness.apply(1, at);
    harness.answer(first, '(nil)');
    catches('R3', () => harness.answer(second, '(nil)'));
  });

  test('reports a reply that differs from that of its entry', () => {
    const harness = reads();
    harness.beginTerm([entryOf(1, 1), get(2)]);
    const operation = harness.invoke('GET k');
    for (const at of [1, 2]) harness.apply(1, at);
    catches('R3', () => harness.answer(operation, '$v'), /got the reply "v"/);
  });
});
