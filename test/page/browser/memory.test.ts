import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import { checkAccessibility } from '../accessibility.ts';
import { DataSite } from '../data-site.ts';

const MARKUP = '<img/src=x/onerror=alert(1)>';

describe('what fills the memory, in a browser', { skip: missingTool('chromium') }, () => {
  let site: DataSite;
  before(async () => {
    site = await DataSite.start();
    for (let i = 0; i < 30; i++)
      await site.run('SET', `cache:${i}`, 'x'.repeat(3000), 'EX', '9000');
    await site.run('SET', MARKUP, 'x'.repeat(30_000));
    await site.open();
  });
  after(() => site?.close());

  const surveys = async (count: number) => {
    const isReached = async () =>
      `${await site.run('INFO')}`.includes(`blocked_clients:${count}\r`);
    await until(isReached, () => `${count} surveys`);
  };

  it('is a picture, with the growing prefix and its program', async () => {
    const { page } = site;
    let isOver = false;
    const writing = (async () => {
      for (let i = 0; !isOver; i++, await sleep(200))
        await site.run('INDB', '2', 'SET', `myapp:idempotency:${i}`, 'x');
    })();
    await page.getByText('What fills the memory?').click();
    await site.shows('.growing .bytes', ['myapp:idempotency:*']).finally(() => (isOver = true));
    await writing;
    assert.match(
      (await page.textContent('.growing li'))!,
      /database 2.*without a TTL\d+ writes by/,
    );
    await site.shows('.prefixes .bytes', ['cache:*', MARKUP, 'myapp:idempotency:*']);
    const tiles = await Promise.all(
      (await page.locator('.tile').all()).map((one) => one.boundingBox()),
    );
    const [cache, markup] = tiles.map((box) => box!.width * box!.height);
    assert.equal(Math.round((10 * cache!) / markup!), 31);
    assert.equal(await page.locator('.tile.grows').count(), 1);
    assert.equal(await page.locator('#detail img').count(), 0);
    await checkAccessibility(page);
    assert.deepEqual(site.offences, []);
  });

  it('is no longer measured once the visitor has left it', async () => {
    await site.click('Watch for a minute');
    await surveys(1);
    const startedMs = performance.now();
    await site.choose(MARKUP);
    await surveys(0);
    assert.ok(performance.now() - startedMs < 50_000);
  });
});
