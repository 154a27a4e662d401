import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { checkAccessibility } from '../accessibility.ts';
import { DataSite } from '../data-site.ts';

/** What a browser leaves of a screen of 1366×768. */
const LAPTOP = { width: 1366, height: 650 };

describe('a first visit to the live page of real nodes', { skip: missingTool('chromium') }, () => {
  let site: DataSite;
  let page: Page;
  before(async () => {
    site = await DataSite.start(3);
    page = await site.open(`/#${site.token}`, { viewport: LAPTOP });
  });
  after(() => site?.close());
  afterEach(() => assert.deepEqual(site.offences.splice(0), []));

  const shows = (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText }).waitFor();
  const accept = (hasText: string) => page.locator('#hint button', { hasText }).click();
  const killLeader = () => page.click('[data-kind=leader] .kill');
  const hasNoTraffic = async () => (await site.run('KEYS', 'dkvs:*'))!.length === 0;

  /** Runs this line, or the one in the prompt. @returns the reply */
  async function send(line?: string): Promise<string> {
    if (line !== undefined) await page.fill('#line', line);
    await page.press('#line', 'Enter');
    return (await page.textContent('.exchange:first-child .reply:not(.pending)'))!;
  }

  async function countOf(name: string): Promise<number> {
    const text = (await page.textContent('#writes'))!.replaceAll(',', '');
    return Number(new RegExp(`(\\d+)\\s${name}`).exec(text)![1]);
  }

  async function rises(name: string): Promise<void> {
    const start = await countOf(name);
    await until(
      async () => (await countOf(name)) > start,
      () => `more writes that are ${name}`,
    );
  }

  it('shows a refused command on the first screen, and promises nothing', async () => {
    assert.match(await send('SET name Ada Lovelace'), /^ERR syntax/);
    await shows('#hint', 'Nothing was written.');
    assert.equal(await page.evaluate(() => scrollY), 0);
    for (const part of ['#hint', '.reply.failure', '#nodes', '#traffic']) {
      const { height, y } = (await page.locator(part).boundingBox())!;
      assert.ok(y + height <= LAPTOP.height, part);
    }
  });

  it('follows a write through the death of two nodes', async () => {
    await accept('SET name "Ada Lovelace"');
    assert.equal(await send(), 'OK');
    await accept('Kill');
    await shows('#hint', 'GET name');
    await killLeader();
    await shows('#warning', 'bring back n1 first');
    await checkAccessibility(page);
    await page.click('#cancel');
    assert.equal(await send('EXISTS name'), '(integer) 1');
    await killLeader();
    await page.click('#anyway');
    await shows('#hint', 'Without a majority');
    await send('GET name');
    await page.locator('.exchange:first-child .failure').waitFor();
    await checkAccessibility(page);
    await accept('Start');
    await accept('GET name');
    assert.equal(await send(), '"Ada Lovelace"');
    await shows('#hint', 'Your value has survived.');
    await accept('Start');
    await shows('#summary', 'All 3 nodes work.');
    await accept('EXPLAIN');
    await send();
    await checkAccessibility(page);
  });

  it('counts writes through kills, and deletes them', async () => {
    await page.click('#toggle-traffic');
    await rises('acknowledged');
    await killLeader();
    await shows('#summary', 'Writes go on');
    await rises('acknowledged');
    await killLeader();
    await page.click('#anyway');
    // The gateway refuses writes, unless one may have been applied. That write waits for a majority.
    await shows('#wait', /: [\d.]+ s$/);
    await page.click('#toggle-traffic');
    await accept('Start');
    await shows('#toggle-traffic', 'Start traffic');
    assert.equal(await countOf('lost'), 0);
    assert.equal(await countOf('not checked yet'), 0);
  });

  it('keeps its controls through a second start', async () => {
    await site.stopCluster();
    await shows('#connection', 'Disconnected');
    await checkAccessibility(page);
    await site.startCluster();
    await shows('#summary', 'All 3 nodes work.');
    assert.equal(await send('GET name'), '"Ada Lovelace"');
    assert.equal(await page.locator('.kill').count(), 3);
    assert.ok(await hasNoTraffic());
  });

  it('replaces a node whose data directory was deleted', async () => {
    rmSync(join(site.operator.directory, 'dkvs-data', 'n3'), { recursive: true });
    await shows('#summary', 'n3 is without data.');
    await checkAccessibility(page);
    await page.click('.action.replace');
    await shows('#summary', 'All 3 nodes work.');
  });

  it('says to open the printed link if it has no token', async () => {
    assert.ok(await page.locator('#watching').isHidden());
    await page.goto(site.origin);
    await shows('#watching', 'open the whole link');
    await checkAccessibility(page);
    await page.goto(`${site.origin}/#${site.token}`);
    await page.locator('#try').waitFor();
    assert.ok(await page.locator('#watching').isHidden());
  });

  it('says that its link is outdated, and takes the new one without a reload', async () => {
    const { origin, token: old } = site;
    await site.stopCluster();
    await site.startCluster('--nodes 1 --data other');
    await page.locator('#outdated').waitFor();
    await page.goto(`${origin}/#${site.token}`);
    assert.equal(await send('GET name'), '(nil)');
    await page.goto(`${origin}/data#${old}`);
    await page.locator('#login').waitFor();
    await checkAccessibility(page);
    await page.goto(`${origin}/data#${site.token}`);
    await page.locator('#new-key').waitFor();
  });

  it('deletes its traffic when the visitor leaves', async () => {
    await page.click('#to-cluster');
    await page.click('#toggle-traffic');
    await rises('acknowledged');
    await page.click('#to-data');
    await page.click('#anyway');
    await shows('#found', 'No keys yet');
  });
});
