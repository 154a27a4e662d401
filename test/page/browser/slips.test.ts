import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { connect } from '../../../src/api/index.ts';
import { missingTool } from '../../tools.ts';
import { PATIENCE_MS, sleep, until } from '../../until.ts';
import { Visitor } from '../browser.ts';
import { calm, down } from '../clusters.ts';
import { DataSite } from '../data-site.ts';

/** What new users do without thinking. The page must do what it shows, and say what it does. */

const needsBrowser = { skip: missingTool('chromium') };
const shows = (page: Page, selector: string, hasText: string | RegExp) =>
  page.locator(selector, { hasText }).waitFor();

describe('a careless visitor of a real node', needsBrowser, () => {
  let site: DataSite;
  before(async () => {
    site = await DataSite.start();
  });
  after(() => site?.close());
  const run = (line: string) => site.run(...line.split(' '));

  it('deletes in the database that the menu and the dialog name', async () => {
    for (const line of ['SET k one', 'MOVE k 1', 'SET k zero']) await run(line);
    const page = await site.open();
    // With this status the browser stays, so the page is as its Back button would restore it.
    await page.route(/\/data\?database=1/, (route) => route.fulfill({ status: 204 }), { times: 1 });
    const leaving = page.waitForResponse(/database=1/);
    await page.selectOption('#database', 'Database 1 · has keys');
    await leaving;
    assert.equal(await page.textContent('#database :checked'), 'Database 0');
    await page.selectOption('#database', 'Database 1 · has keys');
    await page.waitForURL(/database=1/);
    await page.click('#to-cluster');
    await page.goBack();
    await site.choose('k');
    await site.click('Delete key');
    await site.shows('#database :checked, dialog .place', ['Database 1', 'In database 1']);
    await site.save();
    assert.deepEqual([await run('GET k'), await run('INDB 1 GET k')], ['zero', null]);
  });

  for (const how of ['closes the tab', 'follows a link'])
    it(`loses no element to a BLPOP after it ${how}`, async () => {
      const blocked = (count: number) =>
        until(
          async () => `${await run('INFO clients')}`.includes(`blocked_clients:${count}\r`),
          () => `${count} blocked clients`,
        );
      const page = await site.open(`/#${site.token}`);
      await page.fill('#line', 'BLPOP q 0');
      await page.press('#line', 'Enter');
      await blocked(1);
      await (how === 'closes the tab' ? page.close() : page.click('#to-data'));
      await blocked(0);
      await run('RPUSH q job');
      assert.equal(await run('LPOP q'), 'job');
    });

  it('keeps the value of a new key when its type changes', async () => {
    const page = await site.open();
    const inputs = async (type: string) => {
      await page.selectOption('dialog select', type);
      return Promise.all(
        (await page.locator('dialog :is(input, textarea)').all()).map((one) => one.inputValue()),
      );
    };
    await page.click('#new-key');
    await page.fill('dialog [aria-label=Key]', 'new');
    await page.fill('dialog [aria-label=Value]', 'typed');
    assert.deepEqual(await inputs('zset'), ['new', 'typed', '0']);
    assert.deepEqual(await inputs('stream'), ['new', '', 'typed']);
    await page.getByText('Another field').click();
    await page.locator('dialog [aria-label=Field]').last().fill('second');
    assert.deepEqual(await inputs('list'), ['new', 'typed']);
    assert.deepEqual(await inputs('stream'), ['new', '', 'typed', 'second', '']);
    await inputs('set');
    await site.save();
    assert.deepEqual(await run('SMEMBERS new'), ['typed']);
  });

  it("doesn't delete a job that has begun to run since the dialog opened", async (t) => {
    const db = connect([site.address], { timeout: PATIENCE_MS });
    t.after(() => db.close());
    const mails = db.queue('mails');
    await mails.add('hello', { id: 'first' });
    await site.open();
    await site.choose('mails');
    await site.click('Delete', 'first');
    await site.shows('dialog h2', ['Delete this waiting job?']);
    const done = Promise.withResolvers<void>();
    const worker = mails.work(() => done.promise);
    try {
      await site.shows('.count', ['0', '0', '1', '0']);
      await site.send();
      await site.shows('dialog .problem', [
        'This job is no longer waiting, so nothing was deleted.',
      ]);
      assert.equal((await mails.counts()).running, 1);
    } finally {
      done.resolve();
      await worker.close();
    }
  });

  it('is told which of many keys a search shows', async () => {
    await site.run('MSET', ...Array.from({ length: 7000 }, (_, i) => [`user:${i}`, '']).flat());
    const page = await site.open();
    await shows(page, '#found', /^The newest 5,0\d\d of/);
    await page.fill('#pattern', 'user:*');
    await site.shows('#found', ['The first 5,000 matches, by name']);
  });

  it('is asked before a link ends the traffic', async () => {
    const page = await site.open(`/#${site.token}`);
    await page.click('#toggle-traffic');
    await page.click('#to-data');
    await shows(page, '#warning', 'ends the traffic');
    await page.click('#cancel');
    await shows(page, '#toggle-traffic', 'Stop traffic');
    await page.click('#to-data');
    await page.click('#anyway');
    await page.waitForURL(/\/data#/);
  });

  it('is never told "No leader" once its user is disabled', async () => {
    await run('ACL SETUSER ann on >secret +@all ~*');
    const page = await site.open('/', {
      extraHTTPHeaders: { Authorization: `Basic ${btoa('ann:secret')}` },
    });
    await shows(page, 'h1', 'leads');
    await run('ACL SETUSER admin on >secret +@all ~*');
    await run('ACL SETUSER ann off');
    await run('ACL SETUSER default off').catch(() => {});
    const headlines = new Set<string>();
    const isRefused = async () => {
      headlines.add(await page.title());
      return page.isVisible('#refused');
    };
    await until(isRefused, () => `the refusal, after ${[...headlines]}`);
    assert.doesNotMatch(`${[...headlines]} ${await page.innerText('body')}`, /No leader/);
  });
});

describe('a careless visitor of the cluster page', needsBrowser, () => {
  let visitor: Visitor;
  before(async () => {
    visitor = await Visitor.start(calm);
  });
  after(() => visitor?.close());

  const withN3 = (condition: 'runs' | 'stopped' | 'cut-off') => ({
    ...calm,
    nodes: calm.nodes.map((one) =>
      one.name === 'n3' && condition !== 'runs' ? down('n3', condition) : one,
    ),
  });

  for (const [label, action, from, to, replacement] of [
    ['Start', 'start', 'stopped', 'runs', 'Kill'],
    ['Cut off', 'cut-off', 'runs', 'cut-off', 'Reconnect'],
    ['Reconnect', 'connect', 'cut-off', 'runs', 'Cut off'],
  ] as const) {
    it(`acts once with a double click on ${label}, even if it is replaced in between`, async () => {
      const { page, server } = visitor;
      await visitor.open(withN3(from));
      server.onAction = () => server.show(withN3(to));
      await page.getByLabel(`${label} n3`).click();
      await page.getByLabel(`${replacement} n3`).hover();
      await page.mouse.down({ clickCount: 2 });
      await page.mouse.up({ clickCount: 2 });
      await sleep(100);
      await page.fill('#line', 'GET a');
      await page.press('#line', 'Enter');
      await page.locator('.reply').waitFor();
      const lines = () => server.posts.map(({ line }) => line);
      await until(
        () => lines().includes('POST /command'),
        () => 'the command after the clicks',
      );
      assert.deepEqual(lines(), [`POST /nodes/n3/${action}`, 'POST /command']);
    });
  }

  it('sees that a command of the traffic waits', async () => {
    const { page, server } = visitor;
    await visitor.open(calm);
    server.answersCommands = false;
    await page.click('#toggle-traffic');
    await shows(page, '#writes', /1\swaiting/);
  });
});

it('the page of a local cluster with --tls uses TLS', needsBrowser, async (t) => {
  const site = await DataSite.start(1, '', '--tls');
  t.after(() => site.close());
  assert.match(site.origin, /^https:/);
  const page = await site.open(`/#${site.token}`, { ignoreHTTPSErrors: true });
  await page.fill('#line', 'SET a 1');
  await page.press('#line', 'Enter');
  await site.shows('.reply', ['OK']);
});
