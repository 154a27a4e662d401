import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Player } from '../../src/playground/player.ts';
import { RULES, type RuleName } from '../../src/playground/rules.ts';
import { SCENE_NAMES, type SceneName, sceneOf } from '../../src/playground/scenes/scenes.ts';
import { Session } from '../../src/playground/session.ts';
import { linkTo } from '../../src/playground/story.ts';
import type { PlaybackState } from '../../src/playground/worker-messages.ts';
import { defaultSettings } from '../../src/sim/plan.ts';
import { slow } from '../amount.ts';
import { ROOT } from '../structure/sources.ts';
import { checkCaptions } from './caption-claims.ts';

/** Watches a scene as a page does, frame by frame, until it stops at its result. */
function watch(session: Session, seen: (playback: PlaybackState) => void = () => {}): number {
  let realMs = 0;
  for (let { playback } = session; !playback.progress.hasEnded; { playback } = session) {
    assert.ok(playback.isPlaying && realMs < 300_000, 'the scene has no end');
    seen(playback);
    session.tick(FRAME_MS);
    realMs += FRAME_MS;
  }
  return realMs;
}
const FRAME_MS = 100;

const playerOf = (begins: SceneName, Played = Player) =>
  new Played({ begins, actions: [], atMs: null });

function wait(session: Session, ms: number): void {
  session.receive({ kind: 'go', atMs: session.playback.view.atMs + ms });
}

describe('each scene', () => {
  for (const name of SCENE_NAMES) {
    it(`${name} says only what its trace shows, and no checker objects`, { skip: slow }, () => {
      const player = playerOf(name);
      checkCaptions(player);
      player.advance(player.atMs + 300);
      const { isPlayed, monitor } = player.simulation;
      assert.deepEqual([isPlayed, monitor.verdicts, monitor.checkerError], [true, [], null]);
    });

    if (name === 'free') continue;
    it(`${name} takes about a minute, and stops at its result`, { skip: slow }, (t) => {
      const session = new Session(`scene=${name}`);
      const seconds = watch(session) / 1000;
      t.diagnostic(`${seconds} s`);
      assert.ok(seconds > 20 && seconds < 70, `${seconds} s`);
      assert.equal(session.playback.isPlaying, false);
    });
  }

  it("figure-8 has the paper's numbers for its nodes", { skip: slow }, () => {
    const player = playerOf('figure-8');
    checkCaptions(player);
    assert.match(
      player.simulation.captions.map(({ text }) => text).join(' '),
      /^n1 leads.* only n2.* n5 wins .* n3 and n4.* n1 is back.* to n3.* n5 wins/,
    );
  });

  it('shows each caption long enough to read it, at any speed', { skip: slow }, () => {
    const session = new Session('scene=replication');
    session.receive({ kind: 'speed', speed: 100 });
    const shownMs = new Map<string, number>();
    watch(session, ({ progress: { caption } }) => {
      shownMs.set(caption!, (shownMs.get(caption!) ?? 0) + FRAME_MS);
    });
    assert.equal(shownMs.size, session.playback.progress.captionsMs.length - 1);
    for (const [caption, ms] of shownMs) assert.ok(ms > 200 * caption.split(' ').length, caption);
  });

  it('gives way to free play when the visitor interferes, and releases the nodes that it holds', {
    skip: slow,
  }, () => {
    const session = new Session('scene=figure-8');
    wait(session, 30);
    const isHeld = () =>
      session.playback.view.nodes.some(({ condition }) => condition === 'frozen');
    assert.ok(isHeld());
    session.receive({ kind: 'do', action: ['ask', 'you', 'GET x'] });
    wait(session, 3000);
    const { progress, view } = session.playback;
    assert.deepEqual([progress.caption, progress.step, progress.hasEnded], [null, 1, false]);
    assert.deepEqual([isHeld(), view.status.tone], [false, 'good']);
  });

  it('looks the same in whatever steps the time passes', { skip: slow }, () => {
    const whole = new Session('scene=figure-8&at=7000').playback.view;
    const session = new Session('scene=figure-8');
    while (session.playback.view.atMs < 7000) {
      session.receive({ kind: 'go', atMs: Math.min(7000, session.playback.view.atMs + 3.7) });
    }
    assert.equal(session.playback.view.hash, whole.hash);
  });
});

// What the checkers say first about each accident, or what a client notices.
const accidents: Readonly<Record<RuleName, string>> = {
  'votes-are-stored': 'S2',
  'sync-before-answer': 'R1',
  'count-own-term': 'S11',
  'majority-before-read': 'R1',
  'pre-vote': 'L3',
};

const brokenCluster = (
  folder: string,
  rule: RuleName,
): Promise<typeof import('./broken-cluster.ts')> =>
  import(join(folder, `cluster-without-${rule}.js`));

describe('without a rule of Raft', () => {
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-playground-'));
  before(async () => {
    const { bundleClusters } = await import(join(ROOT, 'scripts/playground/main.mjs'));
    const options = { outdir: folder, entryPoints: [] };
    const files = await bundleClusters(ROOT, 'test/playground/broken-cluster.ts', options);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    for (const { contents, path } of files) writeFileSync(path, contents);
  });
  after(() => rmSync(folder, { recursive: true }));

  for (const rule of Object.keys(RULES) as RuleName[]) {
    it(`${rule}, its scene ends in an accident, and a checker explains it`, {
      skip: slow,
    }, async () => {
      const broken = await brokenCluster(folder, rule);
      checkCaptions(playerOf(sceneOf(rule), broken.Player));
      const session = new broken.Session(`scene=${sceneOf(rule)}&without=${rule}`);
      session.receive({ kind: 'speed', speed: 1 });
      watch(session);
      const { verdicts } = session.playback.view;
      const found = verdicts.map(({ invariant }) => invariant);
      assert.ok(found.includes(accidents[rule]), `${found}`);
      for (const { meaning, title } of verdicts) {
        assert.ok(title !== 'An invariant is broken' && meaning.length > 20, title);
      }
    });
  }

  it('the headline names two leaders of one term', { skip: slow }, async () => {
    const { Session: Broken } = await brokenCluster(folder, 'votes-are-stored');
    const session = new Broken('scene=two-votes');
    session.receive({ kind: 'go', atMs: session.playback.progress.captionsMs.at(-1)! });
    const { headline, text } = session.playback.view.status;
    assert.match(`${headline}. ${text}`, /^n\d and n\d have both won term \d. Raft must never/);
  });

  for (const [write, read, expected] of [
    ['SET x', 'GET x', ['R2', 'R1']],
    ['HSET h f', 'HVALS h', ['R2']],
  ] as const) {
    it(`a stale ${read} is found, also after commands that the reference machine lacks`, {
      skip: slow,
    }, async () => {
      const { Session: Broken } = await brokenCluster(folder, 'majority-before-read');
      const session = new Broken('scene=free');
      const ask = (client: string, line: string, waitMs = 300) => {
        session.receive({ kind: 'do', action: ['ask', client, line] });
        wait(session, waitMs);
      };
      for (const line of ['KEYS *', 'SETBIT x 1 1', 'BLPOP list 0.1', 'SCRIPT FLUSH'])
        ask('you', line);
      ask('you', `${write} old`);
      const { name } = session.playback.view.nodes.find(({ role }) => role === 'leader')!;
      for (const action of ['freeze', 'cut-off'] as const)
        session.receive({ kind: 'do', action: [action, name] });
      ask('another', `${write} new`, 3000);
      ask('you', read, 30);
      session.receive({ kind: 'do', action: ['continue', name] });
      wait(session, 100);
      assert.deepEqual(
        session.playback.view.verdicts.map(({ invariant }) => invariant),
        expected,
      );
    });
  }

  it('the link of a failed run of dkvs sim opens at the violation', { skip: slow }, async () => {
    const { runSeed, Session: Broken } = await brokenCluster(folder, 'sync-before-answer');
    const settings = { ...defaultSettings, seed: 1, seconds: 10 };
    const { failure, hash } = await runSeed(settings);
    const { view } = new Broken(linkTo(settings, failure!.atMs)).playback;
    const [first] = view.verdicts;
    assert.deepEqual([first!.invariant, first!.text], [failure!.invariant, failure!.text]);
    assert.equal(first!.hash, hash);
    assert.equal(first!.atMs, view.atMs);
  });
});
