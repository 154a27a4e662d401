import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { Player } from '../../../src/playground/player.ts';
import { RULES, type RuleName } from '../../../src/playground/rules.ts';
import { SCENE_NAMES, sceneOf } from '../../../src/playground/scenes/scenes.ts';
import { page as fileAt } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { checkAccessibility } from '../accessibility.ts';
import { PlaygroundVisitor } from '../playground-visitor.ts';

/** A browser that needs longer for an empty page runs on a busy machine. */
const EMPTY_MAX_MS = 30;

const median = (values: readonly number[]) =>
  [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;

const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 360, height: 740 };

/** How many times real time this process simulates the same cluster now. A browser isn't much slower. */
function speedHere(): number {
  const player = new Player({ begins: 'free', actions: [], atMs: null });
  player.advance(10_000);
  const startMs = performance.now();
  player.advance(40_000);
  return 30_000 / (performance.now() - startMs);
}
/** The page also draws, and shares the machine with the browser. */
const BROWSER_SHARE = 0.25;

describe('the playground in a browser', { skip: missingTool('chromium') }, () => {
  let visitor: PlaygroundVisitor;
  let page: Page;
  let url = '';
  let offences: readonly string[];

  before(async () => {
    visitor = await PlaygroundVisitor.start();
    ({ offences, page, url } = visitor);
  });
  after(() => visitor?.close());

  const open = (story: string) => visitor.open(story);
  const stepThrough = (seen?: () => Promise<void>) => visitor.stepThrough(seen);
  const hash = async () => /hash (\w+)/.exec((await page.textContent('#proof'))!)![1]!;
  const pause = async () => {
    if ((await page.textContent('#play')) === 'Pause') await page.click('#play');
    await page.locator('#play', { hasText: 'Play' }).waitFor();
  };

  it('opens within a second, and keeps to its security policy', async (t) => {
    const timeOf = async (act: () => Promise<unknown>) => {
      const startMs = performance.now();
      await act();
      return performance.now() - startMs;
    };
    // By turns, how long the machine needs for a page without anything.
    const times = { playground: [] as number[], empty: [] as number[] };
    for (let i = 0; i < 7; i++) {
      times.empty.push(await timeOf(() => page.goto(`${url}icon.svg`)));
      times.playground.push(await timeOf(() => open('scene=free')));
    }
    const [ours, least] = [median(times.playground), median(times.empty)];
    t.diagnostic(`opens in ${ours.toFixed()} ms, an empty page in ${least.toFixed()} ms`);
    assert.ok(ours < 1000 * Math.max(1, least / EMPTY_MAX_MS), `${ours} ms, and ${least} ms`);
    assert.deepEqual(offences, []);
  });

  /** Waits until the page has adapted to the screen. It hears of a new size with the next frame. */
  async function resize(screen: typeof PHONE): Promise<void> {
    await page.setViewportSize(screen);
    await page.waitForFunction((width) => innerWidth === width, screen.width);
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(resolve)));
  }

  /** Checks that the caption and all logs are on the screen, and nothing sticks out at its side. */
  async function checkFit(): Promise<void> {
    const { bottom, caption, width } = await page.evaluate(() => ({
      caption: document.getElementById('caption')!.textContent,
      bottom: document.getElementById('nodes')!.getBoundingClientRect().bottom + scrollY,
      width: document.documentElement.scrollWidth,
    }));
    const screen = page.viewportSize()!;
    assert.ok(bottom <= screen.height && width <= screen.width, `${width}×${bottom}: ${caption}`);
  }

  /** Checks that the page shows the lines that the rule's patch removes, and links to them in their file. */
  async function checkRemovedCode(rule: RuleName): Promise<void> {
    const patch = fileAt(`test/mutants/${RULES[rule].patch}.patch`).text;
    const removed = patch.match(/(?<=^-)(?!--).*/gm)!;
    const shown = page.locator('.removed:visible');
    assert.deepEqual(await shown.locator('del').allTextContents(), removed);
    const path = (await shown.getByRole('link').textContent())!;
    await shown.getByRole('link').click();
    assert.equal(await page.textContent(':target'), removed[0]);
    await page.waitForLoadState();
    const lines = await page.locator('.code > *').allTextContents();
    assert.equal(lines.join('\n'), fileAt(path).text.trimEnd());
  }

  describe('while nothing plays by itself', () => {
    before(() => page.emulateMedia({ reducedMotion: 'reduce' }));
    after(async () => {
      await page.emulateMedia({ reducedMotion: 'no-preference' });
      await page.setViewportSize(LAPTOP);
    });

    for (const name of SCENE_NAMES) {
      it(`leads through the scene ${name}, with caption and logs on a laptop and a phone`, async () => {
        await open(`scene=${name}`);
        await stepThrough(async () => {
          for (const screen of [PHONE, LAPTOP]) {
            await resize(screen);
            await checkFit();
          }
        });
        assert.notEqual(await page.textContent('#caption'), '');
        assert.equal(await page.locator('.verdict').count(), 0);
        assert.deepEqual(offences, []);
      });
    }

    for (const rule of Object.keys(RULES) as RuleName[]) {
      it(`scrolls to the scene of the rule ${rule}, and shows the accident without it`, async () => {
        await page.setViewportSize(LAPTOP);
        await open('scene=free');
        await page.getByRole('button', { name: `Switch off: ${RULES[rule].text}` }).click();
        await page.getByText(`Switched off: ${RULES[rule].text}`).waitFor();
        assert.equal(await page.evaluate(() => scrollY), 0);
        await stepThrough(checkFit);
        await page.locator('.verdict').waitFor();
        assert.match(page.url(), new RegExp(`scene=${sceneOf(rule)}&without=${rule}`));
        await checkRemovedCode(rule);
        assert.deepEqual(offences, []);
      });
    }

    const legend = () => page.locator('#legend li:visible').allTextContents();

    it('begins with the first scene, and explains each symbol when it appears', async () => {
      await page.goto('about:blank');
      await page.goto(url);
      await page.locator('#step-count', { hasText: '1 of' }).waitFor();
      assert.equal(await page.inputValue('#scene'), 'election');
      const first = await legend();
      assert.ok(first.includes('election timer') && first.length <= 3, `${first}`);
      await stepThrough();
      const last = await legend();
      for (const key of ['pre-votes', 'votes', 'leader', 'heartbeats', 'applied']) {
        assert.ok(last.includes(key), key);
      }
      assert.ok(!last.includes('cut link'));
      await page.selectOption('#scene', 'figure-8');
      await page.locator('#legend li:visible', { hasText: 'cut link' }).waitFor();
      await page.goBack();
      await page.locator('#caption', { hasText: 'sends heartbeats' }).waitFor();
      assert.ok(!(await legend()).includes('cut link'));
    });

    it('shows OK for the lost write of Figure 8 only without its rule', async () => {
      for (const [story, answer] of [
        ['scene=figure-8', /^→ perhaps applied/],
        ['scene=figure-8&without=count-own-term', /^→ OK$/],
      ] as const) {
        await open(story);
        await stepThrough();
        assert.match((await page.textContent('.clients .answer'))!, answer);
      }
    });

    it('opens a node and a message, and drops the message', async () => {
      await page.setViewportSize(LAPTOP);
      await open('scene=replication');
      await page.getByRole('button', { name: 'Next ›' }).click();
      await page.locator('#step-count', { hasText: '2 of' }).waitFor();
      assert.ok((await page.locator('#diagram').boundingBox())!.width > LAPTOP.width / 2);
      const names = () => page.locator('#inspector dt').allTextContents();
      await page.click('[data-role="leader"] .ring');
      const state = 'currentTerm votedFor log[] commitIndex lastApplied nextIndex[] matchIndex[]';
      assert.deepEqual(await names(), state.split(' '));
      await page.locator('.message', { hasText: 'x=1' }).first().click();
      const fields = 'term leaderId prevLogIndex prevLogTerm entries[] leaderCommit';
      assert.deepEqual(await names(), fields.split(' '));
      await page.getByRole('button', { name: 'Drop' }).click();
      await page.getByText('It will be dropped.').waitFor();
      await page.getByRole('button', { name: 'Restart the scene' }).waitFor();
      await page.keyboard.press('Escape');
      await page.locator('#inspector').waitFor({ state: 'hidden' });
    });
  });

  it('shows full disks and new members, and explains their replies', async () => {
    const fills = ['n1', 'n2', 'n3'].map((name) => `do=2500~fill~${name}`).join('&');
    await open(`scene=free&do=1500~add~n9&${fills}&do=2500~ask~you~SET%20a%201&at=2700`);
    await page.locator('.reply', { hasText: 'n9 joins.' }).waitFor();
    await page.getByRole('button', { name: 'Open n9' }).waitFor();
    await page.locator('.exchange .hint', { hasText: 'allocated in advance' }).waitFor();
    assert.equal(await page.locator('.node .trouble', { hasText: 'disk full' }).count(), 3);
  });

  it('answers help, and passes the checks of axe-core', async () => {
    await open('scene=free&do=1500~kill~n1&do=2500~ask~you~EXPLAIN%20SET%20a%201&at=7000');
    await page.locator('.waterfall').waitFor();
    for (const [line, hasText] of [
      ['help', 'sorted sets'],
      ['HELP get', 'GET key'],
      ['help nonsense', 'no command or topic'],
    ] as const) {
      await page.fill('#line', line);
      await page.press('#line', 'Enter');
      await page.locator('.reply', { hasText }).waitFor();
    }
    await pause();
    await checkAccessibility(page);
  });

  it('shows no reply from the future', async () => {
    await open('scene=free');
    await page.fill('#line', 'KEYS *');
    await page.press('#line', 'Enter');
    await page.locator('.reply', { hasText: 'empty array' }).waitFor();
    const askedAtMs = Number(
      /do=([\d.]+)/.exec(await page.waitForURL(/do=/).then(() => page.url()))![1],
    );
    await visitor.goTo(askedAtMs + 1);
    await page.locator('.reply', { hasText: '…' }).waitFor();
    await visitor.goTo(askedAtMs - 1);
    await page.locator('.exchange').waitFor({ state: 'detached' });
  });

  it('shows the same after a reload, and after steps back and forward', async () => {
    await open('scene=free');
    await page.fill('#line', 'SET greeting hello');
    await page.press('#line', 'Enter');
    await page.locator('.reply', { hasText: 'OK' }).waitFor();
    await pause();
    const changed = async (key: string) => {
      // The address names the moment more exactly than the clock.
      const address = page.url();
      await page.locator('body').press(key);
      await page.waitForFunction((old) => location.href !== old, address);
      return hash();
    };
    const shown = { hash: await changed('ArrowRight'), clock: await page.textContent('#clock') };
    await page.waitForFunction(() => location.hash.includes('ask'));
    await page.reload();
    await page.waitForFunction(
      (clock) => document.getElementById('clock')!.textContent === clock,
      shown.clock,
    );
    assert.equal(await hash(), shown.hash);
    await changed('ArrowRight');
    assert.equal(await changed('ArrowLeft'), shown.hash);
  });

  it('runs at twenty times real time, and goes back a minute in less than a second', async (t) => {
    await open('scene=free');
    const seconds = async () => Number.parseFloat((await page.textContent('#clock'))!);
    await page.selectOption('#speed', '100');
    await page.waitForFunction(
      () => Number.parseFloat(document.getElementById('clock')!.textContent!) > 10,
    );
    const [from, startMs] = [await seconds(), performance.now()];
    await page.waitForFunction(
      () => Number.parseFloat(document.getElementById('clock')!.textContent!) > 150,
    );
    const factor = ((await seconds()) - from) / ((performance.now() - startMs) / 1000);
    const here = speedHere();
    const speeds = `${factor.toFixed(1)} times real time, ${here.toFixed(1)} in this process`;
    t.diagnostic(speeds);
    assert.ok(factor >= Math.min(20, BROWSER_SHARE * here), speeds);
    await pause();
    const backMs = await page.evaluate(async () => {
      const moment = document.getElementById('moment') as HTMLInputElement;
      const goal = Number(moment.value) - 60_000;
      const fromMs = performance.now();
      moment.value = String(goal);
      moment.dispatchEvent(new Event('input'));
      while (Number.parseFloat(document.getElementById('clock')!.textContent!) * 1000 > goal + 1) {
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      return performance.now() - fromMs;
    });
    t.diagnostic(`back in ${backMs.toFixed()} ms`);
    // To go there by playing again would take this long, also if other programs are busy by now.
    const speed = Math.min(factor, BROWSER_SHARE * speedHere());
    assert.ok(backMs < Math.max(1000, 60_000 / speed), `${backMs} ms`);
  });

  it('can be used with the keyboard alone', async () => {
    await open('scene=free');
    await page.locator('#play', { hasText: 'Pause' }).waitFor();
    await page.locator('body').press('Space');
    await page.locator('#play', { hasText: 'Play' }).waitFor();
    const leader = await page.textContent('[data-role="leader"] .ring');
    const kill = page.getByRole('button', { name: `Kill: ${leader}` });
    await kill.focus();
    await page.keyboard.press('Enter');
    const start = page.getByRole('button', { name: `Start: ${leader}` });
    await start.waitFor();
    assert.ok(await start.evaluate((button) => button === document.activeElement));
  });

  it('moves nothing by itself if the visitor prefers that', async () => {
    await page.emulateMedia({ reducedMotion: 'reduce' });
    await open('scene=election');
    await page.locator('#play', { hasText: 'Play' }).waitFor();
    const clock = await page.textContent('#clock');
    await page.click('#step');
    await page.waitForFunction(
      (old) => document.getElementById('clock')!.textContent !== old,
      clock,
    );
    await page.emulateMedia({ reducedMotion: 'no-preference' });
  });
});
