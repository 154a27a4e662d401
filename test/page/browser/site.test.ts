import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { type Browser, chromium, type Page } from 'playwright-core';
import { fetchWhole } from '../../fetch-whole.ts';
import { page as pageOfManual } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool, pathOfTool } from '../../tools.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { QUESTIONS } from './questions.ts';

/** Runs `npm run site` below a base path, as on GitHub Pages. The first run installs the site's tools. */

const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 360, height: 740 };

/** What the crawler has found at an address. */
interface Found {
  readonly status: number;
  readonly anchors: readonly string[];
  readonly links: readonly string[];
}

/** @returns the address that the command prints. @throws with its output if it ends */
function addressFrom(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = '';
    const collect = (chunk: Buffer) => {
      output += chunk;
      const [, address] = /The manual: (\S+) /.exec(output) ?? [];
      if (address !== undefined) resolve(address);
    };
    child.stdout!.on('data', collect);
    child.stderr!.on('data', collect);
    child.on('close', () => reject(new Error(output)));
  });
}

/** Runs in the browser: fetches all that links lead to from the home page, on the same host. */
async function crawl(home: string): Promise<Record<string, Found>> {
  const found: Record<string, Found> = {};
  const reached = new Set([home]);
  for (const address of reached) {
    // biome-ignore lint/style/noRestrictedGlobals: this runs in the browser.
    const response = await fetch(address);
    const isPage = response.ok && response.headers.get('Content-Type')!.startsWith('text/html');
    const body = await response.text();
    const document = new DOMParser().parseFromString(isPage ? body : '', 'text/html');
    const links = [...document.querySelectorAll('[href], [src]')]
      .map((one) => new URL((one.getAttribute('href') ?? one.getAttribute('src'))!, address))
      .filter(({ origin }) => origin === location.origin)
      .map(({ href }) => href);
    for (const link of links) reached.add(link.split('#')[0]!);
    const anchors = [...document.querySelectorAll('[id]')].map(({ id }) => id);
    found[address] = { status: response.status, anchors, links };
  }
  return found;
}

/** The names that a module exports, by the package's declarations for CommonJS. */
function exportsOf(module: string): readonly string[] {
  const text = readFileSync(join(ROOT, 'build', 'bundles', `${module}.d.cts`), 'utf8');
  const types = /^export type \{ (.*?) \}/.exec(text)![1]!.split(', ');
  return [...types, ...[...text.matchAll(/ const (\w+)/g)].map(([, name]) => name!)];
}

describe('the site in a browser', { skip: missingTool('chromium') }, () => {
  let child: ChildProcess;
  let ended: Promise<unknown>;
  let browser: Browser;
  let page: Page;
  let home = '';
  let found: Record<string, Found>;
  /** Requests to other hosts, and errors. */
  const offences: string[] = [];

  before(async () => {
    const args = ['site', '--base', '/dkvs/', '--port', '0'];
    child = spawn(process.execPath, [join(ROOT, 'scripts', 'run.mjs'), ...args]);
    ended = once(child, 'close');
    home = await addressFrom(child);
    const options = { executablePath: pathOfTool('chromium')!, timeout: PATIENCE_MS };
    browser = await chromium.launch(options);
    page = await browser.newPage({ viewport: LAPTOP });
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('request', (request) => {
      if (/^http/.test(request.url()) && !request.url().startsWith(home))
        offences.push(request.url());
    });
    page.on('pageerror', (error) => offences.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') offences.push(message.text());
    });
    await open('');
    found = await page.evaluate(crawl, home);
  });

  afterEach(() => assert.deepEqual(offences.splice(0), []));

  after(async () => {
    await browser?.close();
    child.kill();
    await ended;
  });

  /** Opens a page, and waits until its buttons work. */
  async function open(path: string): Promise<void> {
    await page.goto(home + path);
    await page.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
  }

  /** @returns the addresses of the results, from the home page */
  async function search(words: string): Promise<readonly string[]> {
    await open('');
    // The site would first show the results of the previous search.
    await page.evaluate('sessionStorage.clear()');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.locator('#localsearch-input').fill(words);
    const results = page.locator('a.result');
    await results.first().waitFor();
    const links = await results.evaluateAll((all) =>
      all.map((one) => (one as HTMLAnchorElement).href),
    );
    return links.map((link) => link.slice(home.length));
  }

  it('redirects to a folder, as hosts of static sites do', async () => {
    assert.equal((await fetchWhole(`${home}playground`)).url, `${home}playground/`);
    assert.equal((await fetchWhole(home.slice(0, -1))).url, home);
    assert.equal((await fetchWhole(`${home}nothing`)).status, 404);
  });

  it('leads from the old address of a page or heading to its new one', async () => {
    const target = 'operating/versions.html#upgrade-from-before-016';
    const moves = {
      'operating/older-versions.html': target,
      'operating/versions.html#upgrade-to-015': target,
      'operating/older-versions.html#upgrade-to-09': target,
    };
    for (const [old, now] of Object.entries(moves)) {
      await page.goto(`${home}docs/${old}`, { waitUntil: 'commit' });
      await page.locator(`h2#${now.split('#')[1]}`).waitFor();
      assert.equal(page.url(), `${home}docs/${now}`);
    }
    // One of these pages is gone, so its redirects come from the site's 404 page.
    const statuses = offences.splice(0).map((text) => /status of (\d+)/.exec(text)?.[1] ?? text);
    assert.deepEqual(statuses, ['404', '404']);
  });

  it('has no dead link or anchor', () => {
    const dead = Object.entries(found).flatMap(([address, { links }]) =>
      links
        .filter((link) => {
          const [file, anchor] = link.split('#');
          const { status, anchors } = found[file!]!;
          // In the playground, the fragment chooses a scene.
          const isAnchor = anchor && file !== `${home}playground/`;
          return status !== 200 || (isAnchor && !anchors.includes(decodeURIComponent(anchor)));
        })
        .map((link) => `${address} links to ${link}`),
    );
    assert.deepEqual(dead, []);
  });

  it('has each page of the manual under its path and in the sidebar, and the files that it links to', async () => {
    await open('docs/');
    const sidebar = await page
      .locator('.VPSidebar a')
      .evaluateAll((all) => all.map((one) => (one as HTMLAnchorElement).href));
    const files = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' });
    for (const file of files.filter((one) => /\/.*\.md$/.test(one))) {
      assert.ok(sidebar.includes(`${home}docs/${file.replace(/md$/, 'html')}`), file);
    }
    for (const path of ['SPEC.html', 'CHANGELOG.html', 'src/raft/', 'examples/shop/']) {
      assert.equal(found[home + path]?.status, 200, path);
    }
    for (const path of ['examples/alerts.yml', 'bench/results/peers.txt']) {
      await open(`${path}.html`);
      const shown = await page.locator('main pre').textContent();
      assert.equal(shown, pageOfManual(path).text.trimEnd());
    }
  });

  it('has every export of the library', async () => {
    const folder = `${home}docs/reference/library/`;
    const others = ['client', 'server', 'testing'];
    const moduleAt = (address: string) =>
      others.find((name) => address === `${folder}${name}.html`) ?? 'index';
    for (const module of ['index', ...others]) {
      const anchors = Object.entries(found)
        .filter(([address]) => address.startsWith(folder) && moduleAt(address) === module)
        .flatMap(([, one]) => one.anchors);
      const missing = exportsOf(module).filter((name) => !anchors.includes(name));
      assert.deepEqual(missing, [], module);
    }
    assert.ok(!found[`${folder}locks.html`]!.anchors.includes('Lock.abandon'), 'it is internal');
    const links = found[`${folder}database.html`]!.links;
    assert.ok(links.includes(`${home}docs/building/read-consistency.html`), 'a path is a link');
    await open('docs/reference/library/server.html');
    const text = await page.locator('main').textContent();
    assert.match(
      text!,
      /function startNode\(options: NodeOptions\): Promise<EmbeddedNode>\s*Starts a node/,
    );
  });

  it('searches, and follows a result', async () => {
    const [first] = await search('How do I undo a mistake?');
    assert.match(first!, /^docs\/operating\/undo\.html#/);
    await page.locator('a.result').first().click();
    await page.getByRole('heading', { level: 1, name: 'Undo a mistake' }).waitFor();
    assert.equal(page.url(), home + first);
  });

  it('finds a method by its name, but a topic in the guides first', async () => {
    const method = 'docs/reference/library/server.html#EmbeddedNode.whyNotReady';
    assert.ok((await search('whyNotReady')).includes(method));
    for (const topic of ['lock', 'queue', 'transaction']) {
      const best = (await search(topic)).slice(0, 3);
      assert.ok(!best.some((link) => link.includes('/library/')), `${topic}: ${best.join(' ')}`);
    }
  });

  it('finds a section by everyday words', async () => {
    const guards = 'building/transactions.html#guards-and-compare-and-set';
    const options = 'building/client.html#connect-options-and-the-default-timeout';
    const sections = {
      authentication: 'operating/security.html#users-and-authentication',
      gateway: 'from-redis/gateway.html#gateway',
      ECONNREFUSED: 'reference/errors.html#connection-refused',
      KEYS: 'reference/commands.html#keys',
      CAS: guards,
      'compare and swap': guards,
      'compare-and-set': guards,
      'optimistic locking': guards,
      'disk died': 'operating/cluster.html#replace-a-lost-member',
      'default timeout': options,
      'connect options': options,
      'max value size': 'reference/limits.html#maximum-key-and-value-size',
      'follower lag': 'operating/monitoring.html#follower-lag',
    };
    const firsts: Record<string, string> = {};
    for (const words of Object.keys(sections))
      firsts[words] = (await search(words))[0]!.replace('docs/', '');
    assert.deepEqual(firsts, sections);
  });

  it("puts a topic's main section first, in whatever form the topic is typed", async () => {
    const forms = {
      'operating/production.html#upgrade-without-downtime': [
        'upgrade',
        'how to upgrade',
        'upgrades',
      ],
      'operating/backup.html#backup': ['back up', 'backups', 'backing it up'],
      'operating/monitoring.html#find-the-program': ['hottest key', 'noisiest clients'],
      'start/concepts.html#failover': ['fail over'],
      'from-redis/migrating.html#migrating': ['migrate'],
      'reference/commands.html#migrate': ['MIGRATE'],
    };
    const wrong: string[] = [];
    for (const [section, questions] of Object.entries(forms)) {
      for (const question of questions) {
        const [first] = await search(question);
        if (first !== `docs/${section}`) wrong.push(`${question}: ${first}`);
      }
    }
    assert.deepEqual(wrong, []);
  });

  for (const [question, answer] of Object.entries(QUESTIONS)) {
    it(`answers "${question}" in its first three results`, async () => {
      assert.match((await search(question)).slice(0, 3).join('\n'), answer);
    });
  }

  it('has the two commands and a readable picture of the live page on its first screen', async () => {
    for (const screen of [PHONE, LAPTOP]) {
      await page.setViewportSize(screen);
      await open('');
      assert.deepEqual(await page.locator('.commands code').allTextContents(), [
        'npm start',
        'npm test',
      ]);
      for (const part of ['.commands', '.VPHero img']) {
        const { y, height } = (await page.locator(part).boundingBox())!;
        assert.ok(height > 50 && y + height < screen.height, `${part} at ${y}, ${height} px high`);
      }
      const source = await page
        .locator('.VPHero img')
        .evaluate((image: HTMLImageElement) => image.currentSrc);
      assert.match(source, /live-page/);
      const shrunk = await page
        .locator('.VPHero img')
        .evaluate((image: HTMLImageElement) => image.naturalWidth / image.width);
      assert.ok(shrunk < 2.5, `${shrunk} pixels of the picture share one of the screen`);
    }
  });

  it("shows the chart of replication's cost at nearly its own size on each screen", async () => {
    for (const screen of [PHONE, LAPTOP]) {
      await page.setViewportSize(screen);
      await open('docs/reference/replication-cost.html');
      const [shown, own] = await page
        .locator('main picture img')
        .evaluate(async (image: HTMLImageElement) => {
          await image.decode();
          return [image.width, image.naturalWidth];
        });
      assert.ok(shown! > 0.75 * own! && own! > 0.5 * screen.width, `${shown} of ${own} px`);
    }
  });

  it('leads from the playground to its code, and on to the guide', async () => {
    await page.goto(`${home}playground/`);
    await page.getByRole('link', { name: 'real code' }).click();
    await page.getByRole('link', { name: 'guide to the core' }).click();
    await page.waitForURL(`${home}src/raft/`);
  });

  it('opens the playground from the home page and from its page, and leads back', async () => {
    for (const path of ['', 'docs/start/playground.html']) {
      await open(path);
      await page.getByRole('link', { name: 'Open the playground' }).click();
      await page.locator('#headline').filter({ hasNotText: 'Starting' }).waitFor();
      assert.ok(page.url().startsWith(`${home}playground/`));
    }
    await page.getByRole('link', { name: 'Manual' }).click();
    await page.waitForURL(`${home}docs/start/playground.html`);
  });

  it("shows the playground and its code in the colours of the manual's switch", async () => {
    const isDark = async (tab: Page) => {
      const color = await tab.evaluate(
        'getComputedStyle(document.documentElement).backgroundColor',
      );
      return Number(/\d+/.exec(`${color}`)![0]) < 128;
    };
    for (const colorScheme of ['light', 'dark'] as const) {
      await using context = await browser.newContext({
        colorScheme,
        viewport: LAPTOP,
        reducedMotion: 'reduce',
      });
      const [manual, playground] = [await context.newPage(), await context.newPage()];
      const diagram = () =>
        playground.locator('canvas').evaluate((canvas: HTMLCanvasElement) => canvas.toDataURL());
      const openPlayground = async () => {
        await playground.goto(`${home}playground/`);
        await playground.locator('.node').first().waitFor();
        await playground.evaluate(() => new Promise(requestAnimationFrame));
      };
      await openPlayground();
      assert.equal(await isDark(playground), colorScheme === 'dark');
      const before = await diagram();
      await manual.goto(`${home}docs/`);
      await manual.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
      await manual.locator('.VPNavBarAppearance button').click();
      await until(
        async () => (await isDark(playground)) !== (colorScheme === 'dark'),
        () => 'the other colours in the open playground',
      );
      assert.notEqual(await diagram(), before);
      for (const path of ['playground/code.html', 'playground/']) {
        await playground.goto(home + path);
        assert.equal(await isDark(playground), colorScheme !== 'dark', path);
      }
    }
  });

  it('follows the dark mode of the system, and fits a phone also with wide tables', async () => {
    await page.setViewportSize(PHONE);
    await page.emulateMedia({ colorScheme: 'dark' });
    const wide = ['reference/settings', 'reference/commands', 'reference/library/database'];
    for (const path of ['', ...wide.map((name) => `docs/${name}.html`)]) {
      await open(path);
      assert.equal(await page.locator('html.dark').count(), 1);
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), PHONE.width, path);
    }
  });
});
