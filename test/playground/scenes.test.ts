import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { RULES, type RuleName } from '../../src/playground/rules.ts';
import type { Scene } from '../../src/playground/scenes/scene.ts';
import { SCENES, type SceneName } from '../../src/playground/scenes/scenes.ts';
import { Session } from '../../src/playground/session.ts';
import { linkTo } from '../../src/playground/story.ts';
import type { PlaybackState } from '../../src/playground/worker-messages.ts';
import { defaultSettings } from '../../src/sim/plan.ts';
import { ROOT } from '../structure/sources.ts';

const names = Object.keys(SCENES) as SceneName[];

/** Plays a scene to its end. */
function play(story: string, Played: typeof Session = Session): PlaybackState {
  const session = new Played(story);
  for (let steps = 0; !session.playback.view.isPlayed; steps++) {
    assert.ok(steps < 1000 && !session.playback.view.isOver, `${story} has no end`);
    session.receive({ kind: 'go', atMs: session.playback.view.atMs + 50 });
  }
  return session.playback;
}

describe('each scene', () => {
  for (const name of names) {
    it(`${name} tells its story, and no judge objects`, () => {
      const scene: Scene = SCENES[name];
      const { view } = play(`scene=${name}`);
      assert.deepEqual(view.verdicts, []);
      assert.equal(view.checkerError, null);
      const words = view.captions.flatMap(({ text }) => text.split(' ')).length;
      // About a minute for a reader.
      assert.ok(words <= 230, `${words} words`);
      assert.ok(name === 'free' || view.captions.length >= 3);
      assert.ok(scene.next.length > 0);
      for (const next of scene.next) {
        if (next.kind === 'scene') assert.ok(Object.hasOwn(SCENES, next.scene), next.scene);
        if (next.kind === 'break') assert.ok(scene.rule !== undefined, name);
      }
    });
  }

  it('looks the same in whatever steps the time passes', () => {
    const whole = new Session('scene=figure-8&at=7000').playback.view;
    const session = new Session('scene=figure-8');
    while (session.playback.view.atMs < 7000) {
      session.receive({ kind: 'go', atMs: Math.min(7000, session.playback.view.atMs + 3.7) });
    }
    assert.equal(session.playback.view.hash, whole.hash);
  });
});

// What the judges say first about each accident, or what a client notices.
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
    const { bundleClusters } = await import(join(ROOT, 'scripts', 'playground.mjs'));
    const options = { outdir: folder, entryPoints: [] };
    const files = await bundleClusters(ROOT, 'test/playground/broken-cluster.ts', options);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    for (const { contents, path } of files) writeFileSync(path, contents);
  });
  after(() => rmSync(folder, { recursive: true }));

  for (const rule of Object.keys(RULES) as RuleName[]) {
    it(`${rule}, its scene ends in an accident, and a judge explains it`, async () => {
      const name = names.find((one) => (SCENES[one] as Scene).rule === rule)!;
      const { Session: Broken } = await brokenCluster(folder, rule);
      const { view } = play(`scene=${name}&without=${rule}`, Broken);
      const found = view.verdicts.map(({ invariant }) => invariant);
      assert.ok(found.includes(accidents[rule]), `${found}`);
      for (const { meaning, title } of view.verdicts) {
        assert.ok(title !== 'An invariant is broken' && meaning.length > 20, title);
      }
      const told = view.captions.at(-1)!.text;
      assert.notEqual(told, play(`scene=${name}`).view.captions.at(-1)!.text);
    });
  }

  it('the link of a failed run of dkvs sim opens at the violation', async () => {
    const { runSeed, Session: Broken } = await brokenCluster(folder, 'sync-before-answer');
    const settings = { ...defaultSettings, seed: 1, seconds: 10 };
    const { failure, hash } = runSeed(settings);
    const { view } = new Broken(linkTo(settings, failure!.atMs)).playback;
    const [first] = view.verdicts;
    assert.deepEqual([first!.invariant, first!.text], [failure!.invariant, failure!.text]);
    assert.equal(first!.hash, hash);
    assert.equal(first!.atMs, view.atMs);
  });
});
