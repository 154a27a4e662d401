import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Player } from '../../src/playground/player.ts';
import type { RecordedCall } from '../../src/playground/recording.ts';
import { viewOf } from '../../src/playground/view.ts';
import { shownReply } from '../../src/sim/reference/command-text.ts';
import { slow } from '../amount.ts';

const NODES = ['n1', 'n2', 'n3'];

const open = () => new Player({ begins: 'free', actions: [], atMs: null });
const wait = (player: Player, ms: number) => player.advance(player.atMs + ms);

function lastAnswer(player: Player): RecordedCall {
  const call = player.simulation.recording.calls.at(-1)!;
  while (call.answer === null && !player.simulation.isOver) wait(player, 5);
  assert.deepEqual(player.simulation.monitor.verdicts, []);
  return call;
}

function ask(player: Player, line: string): RecordedCall {
  player.perform(['ask', 'you', line]);
  return lastAnswer(player);
}

/** Asserts that the board shows exactly the members of the cluster, and returns those that vote. */
function votersOf(player: Player): readonly string[] {
  wait(player, 1500);
  const nodes = viewOf(player, 0).nodes.filter(({ condition }) => condition === 'runs');
  assert.deepEqual(
    nodes.map(({ name }) => name),
    player.simulation.world.leader!.replica!.view.members.map(({ name }) => name),
  );
  assert.deepEqual(player.simulation.monitor.verdicts, []);
  return nodes.filter(({ isVoter }) => isVoter).map(({ name }) => name);
}

describe('full disks in the playground', () => {
  it('are marked at once, and the headline and the replies explain them', { skip: slow }, () => {
    const player = open();
    assert.equal(ask(player, 'SET a 0').note, null);
    for (const node of NODES) player.perform(['fill', node]);
    assert.ok(viewOf(player, 0).nodes.every(({ isDiskFull }) => isDiskFull));
    assert.match(viewOf(player, 0).status.text, /^Disks are full/);
    const { answer, note } = ask(player, 'SET a 1');
    assert.equal(answer, 'OK');
    assert.match(note!, /allocated in advance/);
    assert.equal(ask(player, 'GET a').note, null);
    wait(player, 2000);
    assert.match(ask(player, 'SET b 1').answer!, /MISCONF/);
    assert.match(viewOf(player, 0).status.text, /^Disks are full/);
  });

  it('never refuse a write while the headline says that writes can commit', { skip: slow }, () => {
    for (const filled of [['n1'], ['n2'], ['n1', 'n2'], ['n1', 'n3'], NODES]) {
      const player = open();
      const tones = new Set<string>();
      for (const action of ['fill', 'free'] as const) {
        for (const node of filled) player.perform([action, node]);
        const untilMs = player.atMs + 2500;
        while (player.atMs < untilMs) {
          const { text, tone } = viewOf(player, 0).status;
          const { answer } = ask(player, `SET k${Math.round(player.atMs)} 1`);
          if (tone === 'good') assert.equal(answer, 'OK', `${action} ${filled}: ${text}`);
          tones.add(tone);
        }
      }
      assert.equal(tones.has('down'), filled.length > 1, `${filled}`);
      assert.equal(viewOf(player, 0).status.text, 'Writes can commit, on 3 of 3 voters.');
    }
  });
});

describe('a change of the members in the playground', () => {
  it('appears on the board and is answered in words, whether typed or clicked', {
    skip: slow,
  }, () => {
    const player = open();
    assert.match(ask(player, 'MEMBER ADD n9 n9:7001@17001').answer!, /^n9 joins\./);
    assert.deepEqual(votersOf(player), [...NODES, 'n9']);
    assert.match(ask(player, 'member add n5 n5:7001 replace n9').answer!, /in place of n9/);
    assert.deepEqual(votersOf(player), [...NODES, 'n5']);
    player.perform(['add', 'n6']);
    assert.match(lastAnswer(player).answer!, /^n6 joins\./);
    assert.deepEqual(votersOf(player), [...NODES, 'n5', 'n6']);
    player.perform(['remove', 'n5']);
    assert.equal(lastAnswer(player).answer, 'n5 leaves the cluster.');
    assert.deepEqual(votersOf(player), [...NODES, 'n6']);
  });

  it('is refused if no machine could follow it', { skip: slow }, () => {
    const player = open();
    const lines = [
      ...['MEMBER ADD n4 n1:7002', 'MEMBER ADD you you:7001', 'MEMBER ADD n4 n4:7001@9'],
      ...['MEMBER ADD n1 n1:7001', 'MEMBER MOVE n1 elsewhere:7001'],
      ...['EXPLAIN MEMBER ADD n4 n4:7001', 'AS default MEMBER ADD n4 n4:7001'],
    ];
    for (const line of lines) assert.notEqual(ask(player, line).outcome, 'reply', line);
    assert.deepEqual(votersOf(player), NODES);
  });
});

describe('a command that needs a connection of its own', () => {
  it('is refused in the words of the playground', () => {
    const player = open();
    const lines = [
      ...['MULTI', 'exec', 'DISCARD', 'WATCH a', 'UNWATCH', 'SUBSCRIBE a', 'PSUBSCRIBE a*'],
      ...['SUNSUBSCRIBE', 'HELLO 3', 'QUIT', 'CLIENT SETNAME a', 'READS stale'],
    ];
    for (const line of lines) {
      assert.match(ask(player, line).answer!, /the playground .* can't work here/, line);
    }
  });

  it('gets advice that works when it is typed', { skip: slow }, () => {
    const advised = {
      MULTI: '1) OK\n2) (integer) 1',
      'WATCH a': '1) OK',
      '""': 'OK',
      'MEMBER ADD ann ann:1': 'n4 joins.',
    };
    for (const [line, expected] of Object.entries(advised)) {
      const player = open();
      const [, advice] = ask(player, line).answer!.split('Try: ');
      const { answer } = ask(player, advice!);
      assert.ok(answer!.startsWith(expected), `${advice}: ${answer}`);
    }
  });
});

it('a violation shows replies without the marks of their types', () => {
  const replies = [
    '$1',
    '$$a :b',
    '$\xc3\xbc',
    ':-2',
    '+OK',
    '-ERR no',
    '(nil)',
    '[$a b [:1 $] (nil)]',
  ];
  assert.deepEqual(replies.map(shownReply), [
    '"1"',
    '"$a :b"',
    '"ü"',
    '-2',
    'OK',
    '(error) ERR no',
    '(nil)',
    '["a b" [1 ""] (nil)]',
  ]);
});
