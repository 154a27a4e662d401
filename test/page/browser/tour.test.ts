import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { USUAL_MS } from '../../real/timing.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { checkAccessibility } from '../accessibility.ts';
import { DataSite } from '../data-site.ts';

/** Long enough for a busy machine, but even two elections end before the gateway refuses commands. */
const ELECTION_MS = 4 * USUAL_MS;

describe("the README's tour of the live page", { skip: missingTool('chromium') }, () => {
  let site: DataSite;
  let page: Page;
  before(async () => {
    site = await DataSite.start(3, `DKVS_ELECTION_TIMEOUT=${ELECTION_MS}ms`);
    page = await site.open(`/#${site.token}`);
  });
  after(() => site?.close());

  const shows = (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText }).waitFor();

  async function countOf(name: string): Promise<number> {
    const text = (await page.textContent('#counts'))!.replaceAll(',', '');
    return Number(new RegExp(`(\\d+)\\s${name}`).exec(text)?.[1]);
  }

  /** Waits until the cluster has taken more writes, and the subscriber has got more messages. */
  async function flows(): Promise<void> {
    for (const name of ['acknowledged', 'received']) {
      const start = (await countOf(name)) || 0;
      await until(
        async () => (await countOf(name)) > start + 3,
        () => `more that are ${name}`,
      );
    }
  }

  /** Presses a button of the leader, and waits until the gateway uses the next leader. */
  async function breakLeader(action: string): Promise<string> {
    const old = (await page.textContent('[data-kind=leader] .opener'))!;
    await page.getByLabel(`${action} ${old}`).click();
    await shows('#gateway-use', new RegExp(`^sends commands to (?!${old})n\\d$`));
    await page.locator('.route-end[data-kind=leader]').waitFor();
    await flows();
    return old;
  }

  async function repair(action: string, name: string): Promise<void> {
    await page.getByLabel(`${action} ${name}`).click();
    await page.locator('[data-kind=follower]').nth(1).waitFor();
    await flows();
  }

  it('shows the gateway with its URL, and the node that it uses', async () => {
    const port = Number(site.address.split(':')[1]) + 98;
    await shows('#gateway', `redis://127.0.0.1:${port}`);
    const leader = await page.textContent('.route-end[data-kind=leader] .opener');
    await shows('#gateway-use', `sends commands to ${leader}`);
  });

  it('reports a killed leader as killed', async () => {
    await page.click('#toggle-traffic');
    await flows();
    const name = await breakLeader('Kill');
    await shows('#summary', `${name} was killed.`);
    await shows('#events', `${name} was killed`);
    await shows('[data-kind=down] .role', 'killed');
    await checkAccessibility(page);
    await repair('Start', name);
  });

  it("receives messages again after the subscriber's node was killed", async () => {
    // The gateway keeps the subscriber at one of the followers.
    for (const name of await page.locator('[data-kind=follower] .opener').allTextContents()) {
      await page.getByLabel(`Kill ${name}`).click();
      await shows('#summary', `${name} was killed.`);
      await flows();
      await repair('Start', name);
    }
  });

  it('has no write lost, doubled, refused or unknown after a cut-off and a freeze', async (t) => {
    await repair('Reconnect', await breakLeader('Cut off'));
    await repair('Continue', await breakLeader('Freeze'));
    await page.click('#toggle-traffic');
    await shows('#toggle-traffic', 'Start traffic');
    t.diagnostic((await page.textContent('#traffic'))!.replace(/\s+/g, ' '));
    for (const name of ['lost', 'doubled', 'refused', 'unknown', 'not checked yet'])
      assert.equal(await countOf(name), 0, name);
    // A frozen leader is replaced only after an election timeout.
    await shows('#wait', /^Longest wait: (\d{3} ms|[\d.]+ s)$/);
    assert.deepEqual(await site.run('KEYS', 'dkvs:*'), []);
  });

  it('counts each published message as received or missed', async () => {
    const counted = (await countOf('received')) + (await countOf('missed'));
    assert.equal(counted, await countOf('published'));
  });

  it('has no message missed or repeated', async () => {
    assert.deepEqual([await countOf('missed'), await countOf('repeated')], [0, 0]);
  });

  it('fits on a phone', async () => {
    await page.setViewportSize({ width: 360, height: 740 });
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 360);
    assert.deepEqual(site.offences, []);
  });

  it('runs traffic in four tabs, of which one subscribes', async () => {
    const tabs = [page];
    while (tabs.length < 4) {
      const opened = page.waitForEvent('popup');
      await page.evaluate(`void open('/#${site.token}')`);
      tabs.push(await opened);
    }
    const writes = { hasText: /Writes: \d\d\sacknowledged/ };
    for (const tab of tabs) {
      await tab.locator('#gateway').waitFor();
      await tab.click('#toggle-traffic');
      await tab.locator('#writes', writes).waitFor();
    }
    const subscribes = await Promise.all(tabs.map((tab) => tab.isVisible('#messages')));
    assert.deepEqual(subscribes, [true, false, false, false]);
    for (const tab of tabs) {
      await tab.click('#toggle-traffic');
      await tab.locator('#toggle-traffic', { hasText: 'Start traffic' }).waitFor();
      if (tab !== page) await tab.close();
    }
  });

  it('counts only writes if the cluster has no gateway', async () => {
    await site.stopCluster();
    await site.startCluster('--gateway-port off');
    await page.locator('#gateway').waitFor({ state: 'hidden' });
    await page.click('#toggle-traffic');
    await page.locator('#messages').waitFor({ state: 'hidden' });
    await until(
      async () => (await countOf('acknowledged')) > 3,
      () => 'writes',
    );
    await page.click('#toggle-traffic');
    await shows('#toggle-traffic', 'Start traffic');
    assert.deepEqual([await countOf('lost'), await countOf('not checked yet')], [0, 0]);
  });
});
