import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { OK } from '../../../src/base/replies/reply.ts';
import { LinearizabilityChecker } from '../../../src/sim/checkers/clients/linearizability.ts';
import { ReadIndexChecker } from '../../../src/sim/checkers/clients/read-index.ts';
import { StaleReadChecker } from '../../../src/sim/checkers/clients/stale-reads.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

const GET = { kind: 'get', key: bytesOf('k') } as const;
/** k is 1, then 2, then 3. */
const VALUES = [1, 2, 3].map((value) => setEntry(value, 1, 'k', `${value}`));

describe('R2: the read index has what was committed when the read began', () => {
  const begin = () => {
    const harness = new CheckerHarness(3, (runHistory) => new ReadIndexChecker(runHistory));
    harness.beginTerm(VALUES);
    harness.apply(2, 1);
    return harness;
  };

  test('accepts a read that has waited for the state', () => {
    const harness = begin();
    const read = harness.beginRead(2, GET);
    for (const at of [2, 3]) harness.apply(2, at);
    harness.answerRead(2, read);
  });

  test('reports a node that answers before it has applied the index', () => {
    const harness = begin();
    const read = harness.beginRead(2, GET);
    harness.apply(2, 2);
    const words = /n2 answers GET k from its state after entry 2, but entry 3/;
    catches('R2', () => harness.answerRead(2, read), words);
  });

  test('reports a postponed read that is answered before its own entry', () => {
    const harness = begin();
    const read = { ...harness.beginRead(2, GET), level: 'log', index: 2 } as const;
    catches('R2', () => harness.answerRead(2, read), /after entry 1, but entry 2/);
    harness.apply(2, 2);
    harness.answerRead(2, read);
  });
});

describe('R3: reads without an entry follow what was applied when the client sent them', () => {
  const begin = () => {
    const harness = new CheckerHarness(3, (runHistory) => new ReadIndexChecker(runHistory));
    harness.beginTerm(VALUES);
    harness.apply(1, 1);
    harness.apply(2, 1);
    return harness;
  };

  test('accepts two reads of two nodes', () => {
    const harness = begin();
    const first = harness.invoke('GET k', 1);
    for (const at of [2, 3]) harness.apply(1, at);
    const second = harness.invoke('GET k', 2);
    for (const id of [1, 2]) {
      const read = harness.beginRead(id, GET);
      if (id === 2) for (const at of [2, 3]) harness.apply(2, at);
      harness.answerRead(id, read);
    }
    harness.answer(second, '$3');
    harness.answer(first, '$3');
  });

  test('reports a reply that the node gave before the client sent the read', () => {
    const harness = begin();
    for (const at of [2, 3]) harness.apply(1, at);
    harness.answerRead(1, harness.beginRead(1, GET));
    const operation = harness.invoke('GET k');
    catches('R3', () => harness.answer(operation, '$2'), /nor did a node that had applied 3/);
  });
});

describe('LIN: reads without an entry', () => {
  /** Two clients read 2, from different nodes, while the last write is applied. */
  const play = (reply: string, stepsMax: number) => {
    const limits = { stepsMax, windowStepsMax: 1000 };
    const harness = new CheckerHarness(
      3,
      (runHistory) => new LinearizabilityChecker(runHistory, limits),
    );
    harness.beginTerm(VALUES);
    for (const at of [1, 2]) {
      const write = harness.invoke(`SET k ${at}`);
      harness.apply(1, at);
      harness.apply(2, at);
      harness.answer(write, '+OK');
    }
    const early = harness.invoke('GET k', 2);
    const read = harness.beginRead(2, GET);
    const write = harness.invoke('SET k 3');
    harness.apply(1, 3);
    harness.answer(write, '+OK');
    harness.answerRead(2, read);
    harness.answer(early, reply);
    harness.end();
  };

  test('the states of the nodes prove a history without a search', () => {
    play('$2', 0);
  });

  test('they prove nothing if the client was told something else', () => {
    catches('LIN', () => play('$1', 1000), /contradict each other/);
  });
});

describe('R11: stale reads', () => {
  /** The entries are committed at 100, 200 and 300 ms. */
  const begin = () => {
    const harness = new CheckerHarness(3, (runHistory) => new StaleReadChecker(runHistory));
    harness.beginTerm([VALUES[0]!]);
    harness.nowMs = 100;
    harness.commit(1, 1);
    for (const at of [2, 3]) {
      harness.nowMs = at * 100;
      harness.appendEntries(1, [VALUES[at - 1]!]);
      harness.commit(1, at);
    }
    for (const at of [1, 2, 3]) {
      harness.apply(1, at);
      harness.applyEntry(2, harness.state(1).log.entryAt(index(at)), OK);
    }
    return harness;
  };
  const read = (
    harness: CheckerHarness,
    value: string,
    ageMs: number | null = null,
    connection = 1,
  ) => {
    const seen = [{ args: ['GET', 'k'], reply: value }];
    harness.staleRead({ connection, node: 'host2', sentAtMs: 350, ageMs, seen });
  };

  test('accepts every state without an age, but never an earlier one on the same connection', () => {
    const harness = begin();
    read(harness, '$2');
    read(harness, '$2');
    read(harness, '$1', null, 2);
    catches('R11', () => read(harness, '$1'), /never true there from entry 2 to entry 3/);
  });

  test('reports a value that the key never had', () => {
    catches('R11', () => read(begin(), '$4'), /GET k returned "4"/);
  });

  test('reports an age that is too low', () => {
    read(begin(), '$2', 60);
    catches('R11', () => read(begin(), '$2', 40), /an age of 40 ms/);
  });

  test('allows for a leader that doesn’t know what later ones have committed', () => {
    const harness = begin();
    harness.nowMs = 350;
    harness.hear(2, { kind: 'AppendEntries', leaderCommit: index(2), term: term(1) });
    read(harness, '$2', 0);
  });

  test('doesn’t allow for a new leader that has committed nothing yet', () => {
    const harness = begin();
    harness.nowMs = 350;
    harness.enterTerm(3, 2, 3);
    harness.lead(3);
    harness.hear(2, { kind: 'AppendEntries', leaderCommit: index(2), term: term(2) });
    catches('R11', () => read(harness, '$2', 0), /an age of 0 ms/);
  });

  test('reports an age that is too low, whatever was read', () => {
    const harness = begin();
    harness.applyEntry(2, harness.state(1).log.entryAt(index(2)), OK);
    catches('R11', () => read(harness, '(nil)', 0), /from entry 3 to entry 2/);
  });

  test('accepts a reply of the process before a restart only if the read was sent before it', () => {
    const readAfterStart = (atMs: number) => {
      const harness = begin();
      harness.nowMs = atMs;
      harness.start(2);
      read(harness, '$3');
    };
    readAfterStart(360);
    catches('R11', () => readAfterStart(340), /from entry 0 to entry 0/);
  });

  test('reports keys that were never in these states together', () => {
    const harness = begin();
    const seen = [
      { args: ['GET', 'k'], reply: '$2' },
      { args: ['EXISTS', 'k'], reply: ':0' },
    ];
    const told = { connection: 1, node: 'host1', sentAtMs: 350, ageMs: null, seen };
    catches('R11', () => harness.staleRead(told));
  });
});
