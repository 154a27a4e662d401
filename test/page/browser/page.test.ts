import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { missingTool } from '../../tools.ts';
import { checkAccessibility } from '../accessibility.ts';
import { Visitor } from '../browser.ts';
import { calm, elected, election, explanation, fullDisk, markupInNames } from '../clusters.ts';

/** Together with the browser's own time, this is less than 300 ms. */
const PAINT_MAX_MS = 200;
/** A browser that needs longer for an empty page runs on a busy machine. */
const EMPTY_MAX_MS = 100;
const MARKUP = '<img src=x onerror=alert(1)>';

const median = (values: readonly number[]) =>
  [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;

describe('the live page in a browser', { skip: missingTool('chromium') }, () => {
  let visitor: Visitor;
  before(async () => {
    visitor = await Visitor.start(calm);
  });
  after(() => visitor?.close());

  it('paints almost as soon as an empty page', async (t) => {
    const { page, server } = visitor;
    const firstPaint = async (path: string) => {
      await page.goto('about:blank');
      await page.goto(server.url + path);
      const paint = await page.waitForFunction(
        () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
      );
      return (await paint.jsonValue())!;
    };
    // By turns, so that other work on the machine delays both alike.
    const paints = { page: [] as number[], empty: [] as number[] };
    for (let i = 0; i < 9; i++) {
      paints.page.push(await firstPaint(''));
      paints.empty.push(await firstPaint('empty'));
    }
    const [ours, least] = [median(paints.page), median(paints.empty)];
    t.diagnostic(`first paint after ${ours.toFixed()} ms, of an empty page ${least.toFixed()} ms`);
    const slowness = Math.max(1, least / EMPTY_MAX_MS);
    const limitMs = PAINT_MAX_MS * slowness;
    assert.ok(ours - least < limitMs, `${ours} ms, and ${least} ms for an empty page`);
  });

  it('shows a new leader within 100 ms', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    await page.evaluate(() => {
      const leader = document.getElementById('leader')!;
      new MutationObserver(() => {
        // The next frame shows the change.
        requestAnimationFrame(() => {
          leader.dataset['seen'] = `${leader.textContent} ${Date.now()}`;
        });
      }).observe(leader, { childList: true, characterData: true, subtree: true });
    });
    const times: number[] = [];
    // By turns, how long the machine needs for an answer of the page after its next frame.
    const frames: number[] = [];
    const frame = async () => {
      const startMs = performance.now();
      await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(resolve)));
      return performance.now() - startMs;
    };
    for (let i = 0; i < 9; i++) {
      frames.push(await frame());
      const [cluster, name] = i % 2 === 0 ? [elected, 'n3'] : [calm, 'n2'];
      const electedMs = Date.now();
      server.show(cluster);
      const seen = page.locator(`#leader[data-seen^="${name} "]`);
      const text = await seen.getAttribute('data-seen');
      times.push(Number(text!.split(' ')[1]) - electedMs);
    }
    const limitMs = Math.max(100, 3 * median(frames));
    assert.ok(median(times) < limitMs, `seen after ${times.join(', ')} ms`);
  });

  it('loads nothing from other hosts, and keeps to its security policy', async () => {
    const { offences, page, server } = visitor;
    await visitor.open(calm);
    server.onCommand = () => JSON.stringify(explanation(41));
    await page.fill('#line', 'SET a 1');
    await page.click('#explain');
    await page.locator('#transcript .waterfall').waitFor();
    for (const cluster of [election, elected, fullDisk, markupInNames]) {
      server.show(cluster);
      await page.locator('.opener').first().click();
    }
    assert.deepEqual(offences, []);
  });

  it('shows markup in names, keys, values and errors as text', async () => {
    const { offences, page, server } = visitor;
    await visitor.open(markupInNames, { slow: [explanation(41, 1, MARKUP)] });
    server.onCommand = (line) => `"${line}"`;
    await page.fill('#line', `SET ${MARKUP} <b>1</b>`);
    await page.press('#line', 'Enter');
    await page.locator('.reply:not(.pending)').waitFor();
    await page.locator('#slow > li').waitFor();
    for (const opener of await page.locator('.opener').all()) await opener.click();
    const text = await page.locator('body').textContent();
    for (const part of [
      `${MARKUP}<b>n1</b> leads`,
      `"SET ${MARKUP} <b>1</b>"`,
      '<i>host</i>:7001',
      '<script>alert(1)</script>',
    ]) {
      assert.ok(text!.includes(part), `${part} in ${text}`);
    }
    assert.equal(await page.locator('main :is(img, b:not(.step-name b), i, script)').count(), 0);
    assert.deepEqual(offences, []);
  });

  it('shows the whole of a long reply only on request', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    const text = 'long '.repeat(20_000);
    server.onCommand = () => text;
    await page.fill('#line', 'GET long');
    await page.press('#line', 'Enter');
    const reply = page.locator('.reply:not(.pending)');
    assert.ok((await reply.textContent())!.length < text.length / 4);
    await reply.getByRole('button', { name: 'Show all' }).click();
    assert.equal(await reply.textContent(), text);
  });

  it('offers to kill a node that hangs', async () => {
    const [first, ...others] = calm.nodes;
    await visitor.open({ ...calm, nodes: [{ ...first!, condition: 'unreachable' }, ...others] });
    await visitor.page.getByRole('button', { name: 'Start n1' }).waitFor();
    assert.equal(await visitor.page.getByRole('button', { name: 'Kill n1' }).count(), 1);
  });

  it('is used with the keyboard alone', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    const focused = () =>
      page.evaluate(() => {
        const { activeElement: element } = document;
        const { outlineStyle } = getComputedStyle(element!);
        const frame = getComputedStyle(element!.closest('form') ?? element!).outlineStyle;
        const isSeen = outlineStyle !== 'none' || frame !== 'none';
        return `${element!.getAttribute('aria-label') ?? element!.textContent}${isSeen ? '' : ' (not seen)'}`;
      });
    await page.keyboard.press('Tab');
    assert.equal(await focused(), 'Data');
    await page.keyboard.press('Tab');
    assert.equal(await focused(), 'Playground');
    for (const name of ['SET greeting hello', '', 'Run', 'Explain', 'Replies']) {
      await page.keyboard.press('Tab');
      assert.equal(await focused(), name);
    }
    await page.keyboard.press('Tab');
    assert.equal(await focused(), 'n1');
    await page.keyboard.press('Enter');
    const opener = page.getByRole('button', { name: 'n1', exact: true });
    assert.equal(await opener.getAttribute('aria-expanded'), 'true');
    assert.ok(await page.getByText('127.0.0.1:7001').isVisible());
    const seen: string[] = [];
    for (let i = 0; i < 4; i++) {
      await page.keyboard.press('Tab');
      seen.push(await focused());
    }
    assert.deepEqual(seen, ['Kill n1', 'Freeze n1', 'Cut off n1', 'n2']);
    await page.keyboard.press('Tab');
    server.onAction = () => server.show(elected);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Start n2' }).waitFor();
    assert.equal(await focused(), 'Start n2', 'the focus stays with the node');
    assert.deepEqual(server.posts, [{ line: 'POST /nodes/n2/kill', token: 'secret', body: '' }]);
  });

  it('runs commands, and remembers them', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    await page.getByRole('button', { name: 'SET greeting hello' }).click();
    await page.keyboard.press('Enter');
    await page.getByText('OK', { exact: true }).waitFor();
    assert.equal(await page.inputValue('#line'), '');
    await page.getByRole('button', { name: 'Kill n2' }).first().waitFor();
    await page.press('#line', 'ArrowUp');
    assert.equal(await page.inputValue('#line'), 'SET greeting hello');
    await page.press('#line', 'ArrowDown');
    assert.equal(await page.inputValue('#line'), '');
    const line = { line: 'POST /command', token: 'secret', body: 'SET greeting hello' };
    assert.deepEqual(server.posts, [line]);
  });

  for (const colorScheme of ['light', 'dark'] as const) {
    it(`fits a phone, and is legible in ${colorScheme} mode`, async () => {
      const { page } = visitor;
      const slow = [explanation(41, 1, 'XGROUP CREATECONSUMER')];
      await visitor.open(markupInNames, { colorScheme, slow, width: 360 });
      await page.fill('#line', `SET ${'long'.repeat(40)} 1`);
      await page.press('#line', 'Enter');
      await page.locator('#slow > li').waitFor();
      for (const opener of await page.locator('.opener, summary').all()) await opener.click();
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(width <= 360, `${width} pixels are needed`);
      for (const [text, ground] of [
        ['--ink', '--ground'],
        ['--muted', '--ground'],
        ['--muted', '--paper'],
        ['--error', '--ground'],
      ] as const) {
        const ratio = await contrast(page, text, ground);
        assert.ok(ratio >= 4.5, `${text} on ${ground} has a contrast of ${ratio}`);
      }
      const isDark = (await luminance(page, '--ground')) < 0.2;
      assert.equal(isDark, colorScheme === 'dark');
    });
  }

  for (const reducedMotion of ['reduce', 'no-preference'] as const) {
    it(`moves the logs only if the visitor likes it: ${reducedMotion}`, async () => {
      const { page, server } = visitor;
      await visitor.open(calm, { reducedMotion });
      await page.evaluate(() => {
        const request = window.requestAnimationFrame.bind(window);
        window.requestAnimationFrame = (callback) => {
          document.documentElement.dataset['moved'] = 'yes';
          return request(callback);
        };
      });
      const log = { first: 1, appended: 43, onDisk: 43, committed: 43, applied: 43 };
      server.show({ ...calm, nodes: calm.nodes.map((node) => ({ ...node, log })) });
      await page.locator('.opener').first().click();
      await page.getByText('43', { exact: true }).first().waitFor();
      const moved = await page.locator('html').getAttribute('data-moved');
      assert.equal(moved, reducedMotion === 'reduce' ? null : 'yes');
    });
  }

  it('announces what matters, once', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    const announcement = page.getByRole('status');
    await announcement.getByText('n2 leads.').waitFor();
    server.show(election);
    server.show(elected);
    await announcement.getByText('n3 leads. n2 is stopped.').waitFor();
    assert.equal(await page.locator('[aria-live], [role=alert], [role=status]').count(), 1);
  });

  it('says that its server is gone, and comes back by itself', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    const { port } = server;
    await server.close();
    await page.getByText('The server of this page doesn’t answer').waitFor();
    server.reset(elected, []);
    await server.listen(port);
    await page.getByRole('heading', { name: 'n3 leads' }).waitFor();
    assert.ok(await page.locator('#lost').isHidden());
  });

  it('works with a login in its address', async () => {
    const { page, server } = visitor;
    await visitor.open(elected);
    await page.goto('about:blank');
    server.reset(calm, []);
    await page.goto(server.url.replace('//', '//reader:secret@'));
    await page.getByRole('heading', { name: 'n2 leads' }).waitFor();
  });

  it('offers no actions to a visitor who may only watch', async () => {
    const { page } = visitor;
    await visitor.open(fullDisk);
    await page.getByText('n1 is out of disk space.').first().waitFor();
    assert.equal(await page.locator('.action').count(), 0);
    assert.ok(await page.locator('#try').isHidden());
    assert.ok(await page.locator('#traffic').isHidden());
    await page.locator('.opener').first().click();
    await checkAccessibility(page);
  });
});

async function contrast(page: Page, text: string, ground: string): Promise<number> {
  const both = [await luminance(page, text), await luminance(page, ground)].sort((a, b) => b - a);
  return (both[0]! + 0.05) / (both[1]! + 0.05);
}

/** The relative luminance of a colour of the style sheet, as WCAG 2 defines it. */
async function luminance(page: Page, property: string): Promise<number> {
  const rgb = await page.evaluate((name) => {
    const context = document.createElement('canvas').getContext('2d')!;
    context.fillStyle = getComputedStyle(document.body).getPropertyValue(name);
    context.fillRect(0, 0, 1, 1);
    return [...context.getImageData(0, 0, 1, 1).data].slice(0, 3);
  }, property);
  const [r, g, b] = rgb.map((value) => {
    const part = value / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * r! + 0.7152 * g! + 0.0722 * b!;
}
