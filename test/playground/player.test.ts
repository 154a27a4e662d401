import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Action } from '../../src/playground/actions.ts';
import { Player } from '../../src/playground/player.ts';
import { Session } from '../../src/playground/session.ts';
import { type Story, storyOf, storyText } from '../../src/playground/story.ts';
import { viewOf } from '../../src/playground/view.ts';
import { defaultSettings } from '../../src/sim/plan.ts';
import { runSeed } from '../../src/sim/run.ts';
import { slow } from '../amount.ts';
import { cpuLimitMs } from '../runner/calibration.ts';

const open = (begins: Story['begins'] = 'free') => new Player({ begins, actions: [], atMs: null });

const LONG = 'long'.repeat(900);

/** Goes on until the condition holds, in the steps of a page. */
function playUntil(player: Player, done: () => boolean): void {
  const untilMs = player.atMs + 20_000;
  while (!done()) {
    assert.ok(player.atMs < untilMs, 'it takes too long');
    player.advance(player.atMs + 7.3);
  }
}

const answers = ({ simulation }: Player) => simulation.recording.calls.map(({ answer }) => answer);
const leaderOf = ({ simulation }: Player) => simulation.world.leader?.name ?? null;

describe('the playground', () => {
  for (const seed of [1, 2, 11]) {
    it(`gives seed ${seed} the hash of dkvs sim, in whatever steps`, { skip: slow }, async () => {
      const settings = { ...defaultSettings, seed, seconds: 6 };
      const expected = await runSeed(settings);
      const player = open(settings);
      const steps = [0.7, 13, 250.25, 1000];
      for (let i = 0; !player.simulation.isPlayed; i++) player.advance(player.atMs + steps[i % 4]!);
      assert.deepEqual(player.simulation.monitor.verdicts, []);
      // It has run on for the rest of the last step, so it goes back to the moment of the end.
      player.goTo(expected.simulatedMs);
      assert.equal(player.simulation.hash, expected.hash);
    });
  }

  it('shows the same again after going back and forth, and after a link', { skip: slow }, () => {
    const player = open();
    const actions: readonly Action[] = [
      ['ask', 'you', 'SET x 1'],
      ['kill', leaderOf(player)!],
      ['ask', 'you', 'INCR x'],
    ];
    for (const action of actions) {
      assert.ok(player.perform(action));
      player.advance(player.atMs + 400);
    }
    playUntil(player, () => !answers(player).includes(null));
    assert.deepEqual(answers(player), ['OK', '(integer) 2']);
    const { hash } = player.simulation;
    const now = player.atMs;
    player.goTo(now - 500);
    assert.notEqual(player.simulation.hash, hash);
    player.goTo(now);
    assert.equal(player.simulation.hash, hash);
    const link = storyText({ ...player.story, without: null });
    const again = new Player(storyOf(link));
    assert.equal(again.simulation.hash, hash);
    assert.deepEqual(viewOf(again, 300), viewOf(player, 300));
  });

  it('steps from event to event, and back to the same ones', { skip: slow }, () => {
    const player = open();
    player.perform(['ask', 'you', 'SET x 1']);
    const moments = Array.from({ length: 12 }, () => {
      player.step();
      return [player.atMs, player.simulation.hash];
    });
    assert.equal(new Set(moments.map(([atMs]) => atMs)).size, 12, 'each step goes on');
    for (const moment of moments.slice(0, -1).reverse()) {
      player.stepBack();
      assert.deepEqual([player.atMs, player.simulation.hash], moment);
    }
  });

  it('branches off: what was done later belongs to another story', { skip: slow }, () => {
    const player = open();
    const beganMs = player.atMs;
    player.advance(beganMs + 100);
    player.perform(['ask', 'you', 'SET x old']);
    player.advance(beganMs + 300);
    player.goTo(beganMs + 50);
    player.perform(['ask', 'you', 'SET x new']);
    player.advance(beganMs + 300);
    player.perform(['ask', 'you', 'GET x']);
    playUntil(player, () => !answers(player).includes(null));
    assert.deepEqual(answers(player), ['OK', '"new"']);
    assert.equal(player.story.actions.length, 2);
  });

  it('goes back a minute in less than a second', { skip: slow }, (t) => {
    const player = open();
    player.advance(180_000);
    while (player.prepare());
    const { hash } = player.simulation;
    // Processor time, because the machine may be busy.
    const before = process.cpuUsage();
    player.goTo(119_000);
    const { system, user } = process.cpuUsage(before);
    const tookMs = (system + user) / 1000;
    t.diagnostic(`${tookMs.toFixed()} ms`);
    assert.ok(tookMs < cpuLimitMs(1000), `${tookMs} ms`);
    player.goTo(180_000);
    assert.equal(player.simulation.hash, hash);
  });

  it('finishes preparing its checkpoints after a jump far back', { skip: slow }, () => {
    const player = open();
    for (const atMs of [170_000, 35_000]) {
      player.goTo(atMs);
      // All six checkpoints together need 1,320 slices.
      for (let slices = 0; player.prepare(); slices++) assert.ok(slices < 2000, `at ${atMs} ms`);
    }
  });

  it('shows less time in a busy run, but all of its messages and calls', { skip: slow }, () => {
    const session = new Session('sim=1&nodes=3&faults=none&at=12000');
    session.receive({ kind: 'speed', speed: 1 });
    const { view, windowMs } = session.playback;
    assert.ok(windowMs < 8000 && view.messages.length < 3000, `${view.messages.length} messages`);
    const fromMs = view.atMs - windowMs;
    assert.ok(view.messages[0]!.sentAtMs <= fromMs + 1 && view.calls[0]!.askedAtMs <= fromMs + 100);
  });

  it('loses, delays and reorders single messages', { skip: slow }, () => {
    for (const name of ['drop', 'delay', 'overtake'] as const) {
      const player = open();
      player.perform(['ask', 'you', 'SET x 1']);
      const { recording } = player.simulation;
      const entry = () =>
        recording.messages.find(
          ({ end, isNotable, kind }) => end === null && isNotable && kind === 'AppendEntries',
        );
      playUntil(player, () => entry() !== undefined);
      const message = entry()!;
      assert.ok(player.perform([name, `${message.id}`]));
      playUntil(player, () => message.end !== null && !answers(player).includes(null));
      assert.equal(message.end, name === 'drop' ? 'lost' : 'arrived');
      const tookMs = message.endedAtMs! - message.sentAtMs;
      if (name === 'delay') assert.ok(tookMs > 300, `${tookMs} ms`);
      // Raft repeats what was lost, and ignores what comes late.
      const servers = () => player.simulation.world.servers.map(({ machine }) => machine!.hash());
      playUntil(player, () => new Set(servers()).size === 1);
      assert.deepEqual(player.simulation.monitor.verdicts, []);
      assert.equal(player.perform([name, `${message.id}`]), false, 'it is no longer on its way');
    }
  });

  it('says in its headline whether writes can commit', { skip: slow }, () => {
    const player = new Player({ begins: 'free', actions: [], atMs: 0 });
    const status = () => Object.values(viewOf(player, 0).status).join(' | ');
    assert.equal(status(), 'No leader | The nodes are starting. | down');
    player.goTo(player.captionsMs[0]!);
    const leader = leaderOf(player)!;
    const [first, second] = ['n1', 'n2', 'n3'].filter((name) => name !== leader) as [
      string,
      string,
    ];
    assert.equal(status(), `${leader} leads term 1 | Writes can commit, on 3 of 3 voters. | good`);
    player.perform(['cut', leader, first]);
    assert.match(status(), /on 2 of 3 voters/);
    player.perform(['cut', leader, second]);
    assert.match(status(), /It reaches no majority, so no write can commit. \| down/);
    player.perform(['freeze', leader]);
    playUntil(player, () => leaderOf(player) !== leader);
    assert.match(status(), new RegExp(`term 2 .* ${leader} still believes that it leads term 1`));
    for (const name of [leader, leaderOf(player)!]) player.perform(['kill', name]);
    assert.equal(status(), 'No leader | No node reaches a majority, so none can win. | down');
  });

  it('says what an action can not do', { skip: slow }, () => {
    const player = open();
    const refused: readonly Action[] = [
      ['kill', 'n9'],
      ['kill'],
      ['start', 'n1'],
      ['continue', 'n1'],
      ['cut', 'n1', 'n1'],
      ['drop', 'NaN'],
      ['ask', 'you', ' '],
      ['add', 'n1'],
      ['add', '<b>'],
    ];
    for (const action of refused) assert.equal(player.perform(action), false, action.join(' '));
    assert.deepEqual(player.story.actions, []);
  });

  it('refuses writes while disks are full, and accepts them again', { skip: slow }, () => {
    const player = open();
    for (const node of ['n1', 'n2', 'n3']) player.perform(['fill', node]);
    const isRefused = () => answers(player).some((answer) => answer?.includes('MISCONF'));
    // The current file of the log has room for some more entries.
    playUntil(player, () => {
      if (!answers(player).includes(null)) player.perform(['ask', 'you', `SET x ${LONG}`]);
      return isRefused();
    });
    for (const node of ['n1', 'n2', 'n3']) player.perform(['free', node]);
    playUntil(player, () => {
      player.perform(['ask', 'you', 'SET x 2']);
      return answers(player).includes('OK');
    });
  });
});
