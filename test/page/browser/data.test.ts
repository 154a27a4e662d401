import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { missingTool } from '../../tools.ts';
import { PATIENCE_MS } from '../../until.ts';
import { checkAccessibility } from '../accessibility.ts';
import { clickAtOnce, DataSite } from '../data-site.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
/** The names and values in the table of a collection. */
const CELLS = '.elements > tbody > tr:not(.opened) .bytes';
const LABELS = '#tree .bytes';
const PROBLEM = 'dialog .problem';
const CHANGED = 'Another client has changed this meanwhile, so nothing was saved.';
const LIST_CHANGED =
  'Another client has changed the list meanwhile, so nothing was saved. Its elements may have moved: choose the element again.';
const BUTTONS = 'dialog .toolbar button:visible';

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

describe('the data page in a browser', { skip: missingTool('chromium') }, () => {
  let site: DataSite;
  before(async () => {
    site = await DataSite.start();
    await site.open();
  });
  after(() => site?.close());
  beforeEach(async () => {
    const keys = (await site.run('KEYS', '*')) as string[];
    if (keys.length > 0) await site.run('DEL', ...keys);
  });
  afterEach(() => assert.deepEqual(site.offences.splice(0), []));

  const run = (line: string) => site.run(...line.split(' '));
  const hasTtl = async (key: string) => assert.ok(Number(await site.run('TTL', key)) > 5000);
  /** Creates a key with a TTL, and opens it. */
  async function opened(line: string): Promise<void> {
    const key = line.split(' ')[1]!;
    await run(line);
    await site.run('EXPIRE', key, '9000');
    await site.choose(key);
  }

  it('shows keys as a tree, follows them, and searches', async () => {
    await run('MSET user:10:name a user:10:mail b user:9 c other d');
    await run('HSET user:2 a 1');
    await site.shows(LABELS, ['user:', '10:', 'mail', 'name', '2', '9', 'other']);
    await run('EXPIRE user:2 36000');
    await site.row('2').getByText('TTL 10 h').waitFor();
    assert.match((await site.row('2').textContent())!, /^hash2TTL 10 h\d+ B$/);
    await site.choose('10:');
    await run('DEL other');
    await site.shows(LABELS, ['user:', '10:', '2', '9']);
    await site.page.fill('#pattern', 'name');
    await site.shows(LABELS, ['user:10:name']);
    await site.page.fill('#pattern', 'user:?*');
    await site.page.selectOption('#type', 'hash');
    await site.shows(LABELS, ['user:2']);
    await site.page.fill('#pattern', '');
    await site.page.selectOption('#type', '');
  });

  it('shows and edits another database', async () => {
    for (const line of ['SET k three', 'MOVE k 3', 'MSET k zero other zero']) await run(line);
    await site.page.focus('#database');
    await site.page.selectOption('#database', 'Database 3 · has keys');
    await site.page.waitForURL(/database=3#/);
    await site.shows(LABELS, ['k']);
    await site.choose('k');
    await site.shows('pre', ['three']);
    await site.click('Edit');
    await site.send({ Value: 'changed' });
    await site.shows('pre', ['changed']);
    assert.equal(await run('GET k'), 'zero');
    await site.open();
  });

  it('formats, follows and edits a string, and notices a newer value', async () => {
    await opened('SET config {"id":12345678901234567890,"tags":[]}');
    await site.shows('pre', ['{\n  "id": 12345678901234567890,\n  "tags": []\n}']);
    await site.run('SET', 'config', 'a\r\nb', 'KEEPTTL');
    await site.shows('pre', ['a\r\nb']);
    await site.click('Edit');
    await run('SET config newer KEEPTTL');
    await site.send({ Value: 'ä\nc' });
    await site.shows(PROBLEM, [`${CHANGED}It is now: newer`]);
    assert.equal(await run('GET config'), 'newer');
    await site.save();
    assert.equal(await run('GET config'), '\xc3\xa4\r\nc');
    await hasTtl('config');
  });

  it('warns before it saves broken JSON', async () => {
    await opened('SET json {"a":1}');
    await site.click('Edit');
    for (const Value of ['{"a":', '{"a":2']) {
      await site.send({ Value });
      await site.shows(BUTTONS, ['Cancel', 'Save anyway']);
    }
    assert.match((await site.page.textContent(PROBLEM))!, /^Value isn’t valid JSON/);
    assert.equal(await run('GET json'), '{"a":1}');
    await checkAccessibility(site.page);
    await site.save();
    assert.equal(await run('GET json'), '{"a":2');
  });

  it('has a value one Tab from its key', async () => {
    const { keyboard } = site.page;
    await run('MSET a 1 b 2 c 3 d 4');
    await site.shows(LABELS, ['a', 'b', 'c', 'd']);
    await site.page.focus('#new-key');
    for (const key of ['Tab', 'ArrowDown', 'Enter', 'Tab']) await keyboard.press(key);
    await site.shows('#detail:focus pre', ['2']);
    await keyboard.press('Shift+Tab');
    await site.shows('#tree :focus .bytes', ['b']);
  });

  it('creates, renames and deletes a key, and sets its TTL', async () => {
    await run('SET taken 1');
    await site.page.click('#new-key');
    await site.page.selectOption('dialog select', 'zset');
    await site.send({ Key: 'taken', Member: 'ann', Score: '2' });
    await site.shows(PROBLEM, ['A key with this name exists already.']);
    await site.save({ Key: 'new' });
    await site.shows(CELLS, ['ann', '2']);
    await site.click('Set TTL');
    await site.send({ Seconds: '0' });
    await site.shows(PROBLEM, ['The TTL must be a whole number above 0.']);
    await site.save({ Seconds: '9000' });
    await site.click('Rename');
    await site.save({ 'New name': 'renamed' });
    await site.shows(LABELS, ['renamed', 'taken']);
    await hasTtl('renamed');
    await site.click('Delete key');
    await site.save();
    await site.page.getByText('This key doesn’t exist.').waitFor();
    assert.deepEqual(await run('KEYS *'), ['taken']);
  });

  it('follows and edits a hash, and keeps the TTL of a field', async () => {
    await opened('HSET hash a 1 b 2');
    await run('HEXPIRE hash 36000 FIELDS 1 a');
    await site.shows('.field-ttl', ['TTL 10 h']);
    await site.click('Edit', 'TTL');
    await run('HSET hash b changed');
    await site.save({ Value: '[1]' });
    await site.shows(CELLS, ['a', '[1]', 'b', 'changed']);
    assert.ok(Number((await run('HTTL hash FIELDS 1 a'))![0]) > 5000);
    await site.click('a');
    await site.shows('pre', ['[\n  1\n]']);
    await site.click('New field');
    await site.send({ Field: 'b', Value: '3' });
    await site.shows(PROBLEM, ['This field exists already.']);
    await site.save({ Field: 'c' });
    await site.click('Delete', 'changed');
    await site.save();
    await site.shows(CELLS, ['a', '[1]', 'c', '3']);
    await site.page.getByLabel('Search fields').fill('c');
    await site.shows(CELLS, ['c', '3']);
    await hasTtl('hash');
  });

  it('pages, follows and edits a list, and never changes an element that has moved', async () => {
    await opened(`RPUSH list ${numbers(49).join(' ')} same x same`);
    await site.click('Next ›');
    await site.shows(CELLS, ['50', 'x', '51', 'same']);
    await site.click('Delete', '51');
    await site.save();
    assert.deepEqual(await run('LRANGE list 49 -1'), ['same', 'x']);
    await site.shows(CELLS, ['50', 'x']);
    await site.click('Edit', '50');
    await run('LPUSH list first');
    await site.send({ Element: 'y' });
    await site.shows(PROBLEM, [`${LIST_CHANGED} Your input is kept.`]);
    await site.page.keyboard.press('Escape');
    await site.shows(CELLS, ['50', 'same', '51', 'x']);
    await site.click('Edit', '51');
    await site.save({ Element: 'y' });
    await site.click('New element');
    await site.save({ Element: 'z' });
    await site.click('From the end');
    await site.shows('.elements tbody tr:nth-child(-n+2) .bytes', ['52', 'z', '51', 'y']);
    await hasTtl('list');
  });

  it('after a conflict, changes no equal element of a list, and keeps the input', async () => {
    await opened('RPUSH dup a b a c');
    await site.click('Edit', '2');
    await run('LPUSH dup x y');
    await site.send({ Element: 'EDIT' });
    await site.shows(PROBLEM, [`${LIST_CHANGED} Your input is kept.`]);
    await site.shows(BUTTONS, ['Close']);
    await site.page.click(BUTTONS);
    await site.click('Edit', '4');
    await site.save();
    await site.shows('.elements td:nth-child(2)', ['y', 'x', 'a', 'b', 'EDIT', 'c']);

    await site.click('Delete', '2');
    // The length and the element at the index stay the same.
    await run('LPUSH dup a z z');
    await run('RPOP dup 3');
    await site.send();
    await site.shows(PROBLEM, [LIST_CHANGED]);
    await site.page.click(BUTTONS);
    assert.deepEqual(await run('LRANGE dup 0 -1'), ['z', 'z', 'a', 'y', 'x', 'a']);
  });

  it('after a conflict, overwrites a value that has changed again', async () => {
    await opened('SET counter 1');
    await site.click('Edit');
    await run('INCR counter');
    await site.send({ Value: '-1000000' });
    await site.shows(BUTTONS, ['Cancel', 'Overwrite']);
    await run('INCR counter');
    let isBusy = true;
    const busy = (async () => {
      while (isBusy) await run('INCR counter');
    })();
    await site.save().finally(() => {
      isBusy = false;
    });
    await busy;
    assert.ok(Number(await run('GET counter')) < 0);
    await hasTtl('counter');
  });

  it('after a conflict, creates a deleted value again', async () => {
    for (const [line, label, read, expected] of [
      ['SET s old', 'Value', 'MGET s', ['7']],
      ['HSET h f old', 'Value', 'HVALS h', ['7']],
      ['RPUSH l old', 'Element', 'LRANGE l 0 -1', ['7']],
      ['SADD m old', 'Member', 'SMEMBERS m', ['7']],
      ['ZADD z 1 old', 'Score', 'ZRANGEBYSCORE z 7 7', ['old']],
    ] as const) {
      await opened(line);
      await site.click('Edit');
      await site.run('DEL', line.split(' ')[1]!);
      await site.send({ [label]: '7' });
      await site.shows(BUTTONS, ['Cancel', 'Create again']);
      await site.save();
      assert.deepEqual(await run(read), expected);
    }
  });

  it('after a conflict, merges no members of a set', async () => {
    await opened('SADD pair ann bob');
    await site.click('Edit', 'ann');
    await site.send({ Member: 'bob' });
    await site.shows(PROBLEM, ['This member exists already.']);
    await site.save({ Member: 'eve' });
    assert.deepEqual(((await run('SMEMBERS pair')) as string[]).toSorted(), ['bob', 'eve']);
  });

  it('follows and edits a set', async () => {
    await opened('SADD set only');
    await site.click('Edit', 'only');
    await site.save({ Member: 'ann' });
    await hasTtl('set');
    await run('SADD set bob');
    await site.click('Delete', 'bob');
    await site.save();
    await site.click('New member');
    await site.save({ Member: 'eve' });
    await site.shows(CELLS, ['ann', 'eve']);
  });

  it('follows and edits a sorted set', async () => {
    await opened('ZADD board 1.5 ann 2 bob');
    await site.click('Highest');
    await site.shows(CELLS, ['bob', '2', 'ann', '1.5']);
    await site.click('Edit', 'ann');
    await site.send({ Score: 'many' });
    await site.page.getByText('not a valid float').waitFor();
    await site.save({ Score: 'inf' });
    await run('ZADD board 3 eve');
    await site.click('Delete', 'bob');
    await site.save();
    await site.shows(CELLS, ['ann', 'inf', 'eve', '3']);
  });

  it('follows and edits a stream and its groups', async () => {
    await opened('XADD orders 1-1 item mug');
    await site.click('New group');
    await site.save({ Name: 'billing', 'Start after': '0' });
    await site.click('billing');
    await run('XREADGROUP GROUP billing worker STREAMS orders >');
    await site.shows('.pending tbody td:nth-child(-n+2)', ['1-1', 'worker']);
    await checkAccessibility(site.page);
    await site.click('Acknowledge');
    await site.save();
    await site.shows('.consumers tbody td:nth-child(-n+2)', ['worker', '0']);
    await run('XADD orders 2-1 item lamp');
    await site.shows(CELLS, ['2-1', 'item', 'lamp', '1-1', 'item', 'mug']);
    await site.click('Delete', 'mug');
    await site.save();
    await site.click('New entry');
    await site.save({ Field: 'item', Value: 'chair' });
    await site.shows('.elements dd', ['chair', 'lamp']);
  });

  it('follows a queue, and retries and deletes its failed jobs', async (t) => {
    const db = connect([site.address], { timeout: PATIENCE_MS });
    t.after(() => db.close());
    const mails = db.queue<{ to: string }>('mäils', { attempts: 1 });
    await mails.add({ to: 'ann' }, { id: 'first' });
    await mails.add({ to: 'bob' }, { id: 'second' });
    await mails.add({ to: 'eve' }, { delay: '1h' });
    await site.choose('mäils');
    await site.shows('.count', ['2', '1', '0', '0']);
    await site.shows('.jobs .bytes', ['first', '{"to":"ann"}', 'second', '{"to":"bob"}']);
    await site.page.click('.counts .delayed');
    await site.shows('.jobs td:nth-child(4)', ['{"to":"eve"}']);
    await site.page.click('.counts .failed');
    const worker = mails.work(() => Promise.reject(new Error(`${MARKUP} ✗`)));
    await site.shows('.count', ['0', '1', '0', '2']);
    await worker.close();
    await site.shows('.jobs .bytes', [
      'second',
      '{"to":"bob"}',
      `${MARKUP} ✗`,
      'first',
      '{"to":"ann"}',
      `${MARKUP} ✗`,
    ]);
    await site.click('first');
    await site.shows('pre', ['{\n  "to": "ann"\n}']);
    await checkAccessibility(site.page);
    await site.click('Retry', 'first');
    await site.save();
    await site.click('Delete', 'second');
    await site.save();
    await site.shows('.count', ['1', '1', '0', '0']);
    assert.deepEqual(await mails.counts(), { waiting: 1, delayed: 1, running: 0, failed: 0 });
  });

  it('shows hostile keys and values as text, and edits exactly the chosen key', async () => {
    const long = 'L'.repeat(8000);
    const labels = new Map([
      ['k:', 'k:'],
      ['k::', ':'],
      [`k:${MARKUP}`, MARKUP],
      ['k:\x00\xff\n', '\\x00\\xff\\n'],
      ['k:\xe2\x80\xaeabc', '\\xe2\\x80\\xaeabc'],
      ['k:__proto__', '__proto__'],
      ['k:[a]?', '[a]?'],
      ['k:*', '*'],
      [`k:${long}`, `${long.slice(0, 200)}…`],
    ]);
    await site.run('MSET', ...[...labels.keys()].flatMap((key, i) => [key, `${MARKUP}${i}`]));
    for (const [i, label] of [...labels.values()].entries()) {
      await clickAtOnce(site.row(label).and(site.page.locator('.key')));
      await site.shows('pre', [`${MARKUP}${i}`]);
    }
    await site.choose('\\x00\\xff\\n');
    await site.click('Edit');
    await site.page.getByText('Edit as hex').click();
    await site.save({ Value: '00 FF41' });
    assert.equal(await site.run('GET', 'k:\x00\xff\n'), '\x00\xffA');
    await site.page.locator('pre', { hasText: /^000000 {2}00 ff 41 +\.\.A$/ }).waitFor();
    await site.choose('*');
    await site.click('Delete key');
    await site.save();
    assert.equal(await run('DBSIZE'), String(labels.size - 1));
    await site.page.fill('#pattern', '[a]?');
    await site.shows(LABELS, ['k:[a]?']);
    await site.page.fill('#pattern', '\\xff');
    await site.shows(LABELS, ['k:\\x00\\xff\\n']);
    await site.page.fill('#pattern', '');
    await site.run('HSET', 'empty', '', '', MARKUP, MARKUP);
    await site.choose('empty');
    await site.shows(CELLS, ['(empty)', '(empty)', MARKUP, MARKUP]);
    assert.equal(await site.page.locator('main img').count(), 0);

    await site.page.setViewportSize({ width: 360, height: 700 });
    await site.page.click('#back');
    await site.choose(labels.get(`k:${long}`)!);
    await site.shows('pre', [`${MARKUP}8`]);
    const isTooWide = (one: Element) => one.scrollWidth > one.clientWidth;
    for (const part of ['html', '#detail']) {
      assert.equal(await site.page.locator(part).evaluate(isTooWide), false, part);
    }
  });

  it('shows no data without the token or a login', async () => {
    await run('SET secret 1');
    const page = await site.open('/data');
    await page.getByText('Log in to see the data').waitFor();
    assert.doesNotMatch(await page.content(), /secret/);
  });

  it('hides the data and the name of a user that gets disabled', async () => {
    await run('ACL SETUSER dora on >pw ~* +@read');
    const page = await site.open('/data', {
      extraHTTPHeaders: { Authorization: `Basic ${btoa('dora:pw')}` },
    });
    await site.shows('#visitor', ['dora · read-only']);
    await run('ACL SETUSER dora off');
    await page.getByText('Log in to see the data').waitFor();
    assert.doesNotMatch(await page.innerText('body'), /dora/);
  });

  it('shows a restricted user only its keys, and lets it change only what it may', async () => {
    await run('ACL SETUSER ann on >pw ~app:* %R~shared:* +@read +@write -@dangerous');
    await run('MSET app:a 1 shared:b 2 secret:c 3');
    const httpCredentials = { username: 'ann', password: 'pw' };
    const page = await site.open('/data', { httpCredentials });
    await page.click('#log-in');
    await page.locator('#tree').waitFor();
    await site.shows(LABELS, ['app:a', 'shared:b']);
    await site.shows('#visitor, #found', ['ann · read-only', '2 keys']);
    await site.choose('app:a');
    await site.shows('pre', ['1']);
    assert.equal(await page.locator('#new-key:visible, .edit, .key-actions button').count(), 0);
    await page.fill('#pattern', 'secret:c');
    await site.shows('#found', ['0 matches']);

    await page.goto('about:blank');
    await page.goto(`${site.origin}/data#${site.token}`);
    await site.choose('shared:b');
    await site.click('Edit');
    await site.send({ Value: 'mine' });
    await site.shows(PROBLEM, ['NOPERM No permissions to access a key']);
    await page.keyboard.press('Escape');
    await site.choose('app:a');
    await site.click('Edit');
    await site.save({ Value: 'mine' });
    assert.deepEqual(await run('MGET app:a shared:b'), ['mine', '2']);

    await run('ACL SETUSER ann resetkeys ~shared:*');
    await site.shows('#opened .body', ['NOPERM No permissions to access a key']);
    await site.shows(LABELS, ['shared:b']);
  });

  it('shows a new tab what happened before, at the time when it happened', async () => {
    const { events } = JSON.parse((await run('STATUS')) as string);
    const { atMs, term } = events.findLast(({ event }: { event: string }) => event === 'leader');
    const page = await site.open(`/#${site.token}`);
    await site.shows('#events span', [`n1 was elected in term ${term}`, 'n1 started']);
    const time = await page.locator('#events time').first().textContent();
    assert.ok(time!.endsWith(new Date(atMs).toTimeString().slice(0, 8)), time!);
    await page.click('#to-data');
    await page.locator('#new-key').waitFor();
  });

  // This test is the last one, because it locks out the client of the tests.
  it('asks for a login once the nodes need one, and leads a user without STATUS to the data', async () => {
    await run('SET app:a 1');
    await run('ACL SETUSER admin on >pw allkeys allchannels allcommands');
    await run('ACL SETUSER bob on >pw ~app:* +@read');
    const httpCredentials = { username: 'bob', password: 'pw' };
    const cluster = await site.open(`/#${site.token}`, { httpCredentials });
    await cluster.locator('.node').waitFor();
    await run('ACL SETUSER default off');
    await cluster.locator('#refused').waitFor();

    await cluster.click('#see-data');
    await cluster.click('#log-in');
    await site.row('app:a').waitFor();
    await cluster.click('#to-cluster');
    await cluster.locator('#refused').waitFor();
    assert.ok(await cluster.locator('#headline').isHidden());
    await cluster.click('#see-data');
    // A browser forgets a login that was refused, so the visitor has to enter it again.
    await cluster.click('#log-in');
    await site.row('app:a').waitFor();
  });
});
