import { after, before, describe, it } from 'node:test';
import type { Page } from 'playwright-core';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { Visitor } from '../browser.ts';
import { calm, elected } from '../clusters.ts';

/** A browser has six connections to a server. */
const TABS = 7;

describe('the live page in more tabs than a browser has connections', {
  skip: missingTool('chromium'),
}, () => {
  let visitor: Visitor;
  const tabs: Page[] = [];
  before(async () => {
    visitor = await Visitor.start(calm);
    await visitor.open(calm, { reducedMotion: 'reduce' });
    tabs.push(visitor.page);
  });
  after(() => visitor?.close());

  const inAll = (selector: string, hasText: string) =>
    Promise.all(tabs.map((tab) => tab.locator(selector, { hasText }).first().waitFor()));
  const hasPosted = (line: string) =>
    until(
      () => visitor.server.posts.some((post) => post.line === line),
      () => line,
    );

  it('shows the cluster in each', async () => {
    while (tabs.length < TABS) {
      const opened = visitor.page.waitForEvent('popup');
      await visitor.page.evaluate(`void open('/#secret')`);
      tabs.push(await opened);
    }
    await inAll('#connection', 'Live');
  });

  it("keeps the nodes' buttons working while each tab's traffic waits for a majority", async () => {
    visitor.server.answersCommands = false;
    for (const tab of tabs) await tab.dispatchEvent('#toggle-traffic', 'click');
    await inAll('#toggle-traffic', 'Stop traffic');
    await hasPosted('POST /command');
    await visitor.page.getByLabel('Kill n1').dispatchEvent('click');
    await hasPosted('POST /nodes/n1/kill');
  });

  it('follows the cluster after the newest tab, which read it for all, is closed', async () => {
    await tabs.pop()!.close();
    visitor.server.show(elected);
    await inAll(
      '[data-kind=leader] .opener',
      elected.nodes.find(({ role }) => role === 'leader')!.name,
    );
  });
});
