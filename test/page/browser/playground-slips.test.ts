import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { missingTool } from '../../tools.ts';
import { PlaygroundVisitor } from '../playground-visitor.ts';

/** The parts of the playground must agree with each other, and with what has happened in its cluster. */

const TORN_LOG = 'scene=torn-log&without=sync-before-answer';

/** Runs in the browser: for each tenth of the diagram's past, whether a message passes below n1's line. */
function tenthsWithMessages(canvas: HTMLCanvasElement): readonly boolean[] {
  const [left, width] = [50, Math.floor((canvas.width - 200) / 10)];
  const y = Math.round(40 + (canvas.height - 40) / document.querySelectorAll('.node').length);
  return Array.from({ length: 10 }, (_, tenth) => {
    const { data } = canvas.getContext('2d')!.getImageData(left + tenth * width, y, width, 1);
    // The scale has at most one line in a tenth.
    return data.filter((alpha, at) => at % 4 === 3 && alpha > 0).length > 3;
  });
}

describe('an attentive visitor of the playground', { skip: missingTool('chromium') }, () => {
  let visitor: PlaygroundVisitor;
  let page: Page;

  before(async () => {
    visitor = await PlaygroundVisitor.start();
    ({ page } = visitor);
    await page.emulateMedia({ reducedMotion: 'reduce' });
  });
  afterEach(() => assert.deepEqual(visitor.offences, []));
  after(() => visitor?.close());

  const shows = (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText }).first().waitFor();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const titlesOf = (text: string) =>
    page
      .locator('.log li', { hasText: text })
      .evaluateAll((cells) => cells.map((cell) => (cell as HTMLElement).title));

  for (const scene of [13, 14]) {
    it(`finds each time of scene ${scene} in the chart, whose steps add up to it`, async () => {
      await visitor.open('scene=free');
      await page.selectOption('#scene', { index: scene });
      await shows('#caption', 'How long does a write take?');
      let charts = 0;
      await visitor.stepThrough(async () => {
        const [, ms] = /^(\d+) ms/.exec((await page.textContent('#caption'))!) ?? [];
        if (ms === undefined) return;
        const chart = page.locator('.waterfall').first();
        assert.match((await chart.locator('.costs').textContent())!, new RegExp(`^${ms} ms `));
        const times = await chart.locator('.step:not(.aside) .step-time').allTextContents();
        const sum = times.reduce((all, time) => all + Number.parseFloat(time), 0);
        // The total and up to four steps are rounded to whole milliseconds.
        assert.ok(Math.abs(sum - Number(ms)) <= 2.5, `${times} don't add up to ${ms} ms`);
        // The scene says that each message takes 12 ms or more, and the leader's clock has whole ms.
        for (const time of [times[0]!, times.at(-1)!]) assert.match(time, /^1[1-5] ms$/);
        charts++;
      });
      assert.equal(charts, 3);
    });
  }

  it('opens a link from after the first hour, and sees how far the replay is', async () => {
    const story = 'scene=free&do=3600500~ask~you~SET%20late%201&at=3601000';
    await visitor.open(story);
    assert.match((await page.textContent('#summary'))!, /^Replaying up to 3601\.000 s: \d+ %/);
    assert.equal(new URL(page.url()).hash, `#${story}`);
    await page.locator('#clock', { hasText: '3601.000 s' }).waitFor({ timeout: 600_000 });
    assert.equal(await page.textContent('.clients .told'), 'SET late 1→ OK');
    assert.equal(await page.textContent('#play'), 'Play');
  });

  it('can stop a replay that would take too long', async () => {
    await visitor.open('scene=free&at=99999999999');
    assert.match((await page.textContent('#summary'))!, /^Replaying/);
    await press('Pause');
    await shows('#summary', 'Writes can commit');
  });

  it('is told which parts of a damaged link were left out', async () => {
    await visitor.open('scene=failover&do=1500~explode~n1&at=17oo');
    assert.match(await page.innerText('body'), /left out: do=1500~explode~n1, at=17oo/);
    await page.selectOption('#scene', 'election');
    await page.locator('#notice').waitFor({ state: 'hidden' });
  });

  it('never sees a write on a disk from which a power cut removes it', async () => {
    await visitor.open(TORN_LOG);
    await page.getByRole('button', { name: 'Go to step 3' }).click();
    await shows('#caption', 'the power fails on all nodes');
    const titles = await titlesOf('x=2');
    assert.equal(titles.length, 3);
    for (const title of titles) assert.match(title, /in memory$/);
    await press('Step');
    await shows('.node .trouble', 'down');
    assert.deepEqual(await titlesOf('x=2'), []);
  });

  it('reads that the acknowledged write is lost', async () => {
    await visitor.open(TORN_LOG);
    assert.match((await page.textContent('.verdict h2'))!, /disk/);
    await visitor.stepThrough();
    assert.equal(await page.textContent('.verdict h2'), 'A committed entry is lost');
  });

  it('reads values in a violation as in a reply', async () => {
    await visitor.open(TORN_LOG);
    await visitor.stepThrough();
    assert.match((await page.textContent('.verdict details'))!, /GET x, returns "1",/);
  });

  it('pauses with Space after a click on any control', async () => {
    await visitor.open('scene=free');
    for (const control of ['[aria-label="Kill: n1"]', '.link', '.ring', '#moment']) {
      await page.locator(control).first().click();
      for (const label of ['Pause', 'Play']) {
        await page.keyboard.press('Space');
        await shows('#play', label);
      }
      if (control !== '#moment') await shows('.node .trouble', 'down');
    }
  });

  it('presses a button with Space after the Tab key has led to it', async () => {
    await visitor.open('scene=free');
    await press('Kill: n1');
    await shows('.node .trouble', 'down');
    await page.keyboard.press('Tab');
    await page.keyboard.press('Space');
    await shows('.node .trouble', 'down, cut off');
    assert.equal(await page.textContent('#play'), 'Play');
  });

  it('acts once with a double click', async () => {
    await visitor.open('scene=free');
    await press('Kill: n1');
    await page.getByRole('button', { name: 'Start: n1' }).hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await press('Freeze: n2');
    await page.waitForURL(/freeze/);
    assert.doesNotMatch(page.url(), /start/);
  });

  it('sends a suggested command with each of several quick clicks', async () => {
    await visitor.open('scene=replication&at=60000');
    await page.getByRole('button', { name: 'INCR visits', exact: true }).click({ clickCount: 3 });
    await page.waitForURL(/(INCR.*){3}/);
  });

  it('sees messages across the whole diagram after going back in a long run', async () => {
    await visitor.open('scene=free&at=100000');
    await shows('#clock', '100.000 s');
    await page.selectOption('#speed', '100');
    await visitor.goTo(60_000);
    await shows('#clock', '60.000 s');
    const tenths = await page.locator('#diagram canvas').evaluate(tenthsWithMessages);
    assert.deepEqual(tenths, Array(10).fill(true));
  });

  it('finds a node still cut off after a new one has joined', async () => {
    await visitor.open('scene=free&do=1500~cut-off~n1&do=1600~add~n4&at=4000');
    await page.getByRole('button', { name: 'Open n4' }).waitFor();
    assert.deepEqual(await page.locator('.node .trouble').allTextContents(), [
      'cut off',
      '',
      '',
      '',
    ]);
    await press('Connect: n1');
    await page.getByRole('button', { name: 'Cut off: n1' }).waitFor();
    assert.equal(await page.locator('.link[aria-pressed=true]').count(), 0);
  });

  it('finds each entry that no client has sent in the legend', async () => {
    await visitor.open('scene=free&do=1500~ask~you~SET%20a%201%20PX%20100&at=100000');
    await shows('#clock', '100.000 s');
    const texts = await page.locator('.log .what').allTextContents();
    const own = new Set(texts.filter((text) => text !== '' && text !== 'a=1'));
    assert.ok(own.has('check') && own.has('clock'), `${[...own]}`);
    const legend = await page.innerText('#legend');
    for (const text of own) assert.match(legend, new RegExp(`\\b${text}\\b`));
  });
});
