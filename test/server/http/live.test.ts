import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import { describe, it, type TestContext } from 'node:test';
import type { LiveCluster } from '../../../src/page/live-cluster.ts';
import { LivePage } from '../../../src/server/http/live-page.ts';
import { slow } from '../../amount.ts';
import { type Answer, bulk, FakeServer } from '../../cli/fake-server.ts';
import { pass, until } from '../../nodejs/host.ts';
import { DelayProxy } from '../../nodejs/network/delay-proxy.ts';
import { leads, STATUS, TestSite } from './visitor.ts';

/** Far more than between continents. The first answer takes several of it. */
const ROUND_TRIP_MS = 300;

/** Opens `/live`, and keeps its states. */
async function openPage(site: TestSite, t: TestContext) {
  const states: LiveCluster[] = [];
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`${site.origin}/live`, resolve).on('error', reject);
  });
  response.setEncoding('utf8').on('data', (text: string) => {
    for (const [, data] of text.matchAll(/^data: (.*)$/gm)) states.push(JSON.parse(data!));
  });
  t.after(() => response.destroy());
  return { states, close: () => response.destroy() };
}

describe('an open page', () => {
  it('gets a state whenever it has changed', async (t) => {
    let term = 3;
    const site = await TestSite.open(([name]) => {
      return name === 'STATUS' ? bulk(JSON.stringify({ ...STATUS, term })) : '+OK\r\n';
    });
    t.after(() => site.close());
    const page = await openPage(site, t);
    // The traffic is known from the second sample on.
    await until(() => Boolean(page.states.at(-1)?.nodes[0]?.traffic), 'a state with traffic');
    page.states.splice(0, page.states.length - 1);
    const [node] = page.states[0]!.nodes;
    assert.deepEqual([node!.name, node!.role, node!.term], ['n1', 'leader', 3]);
    assert.deepEqual(node!.log, { first: 1, appended: 10, onDisk: 10, committed: 9, applied: 9 });
    assert.equal(page.states[0]!.canAct, false);
    assert.equal(page.states[0]!.needsToken, undefined, 'a single node has no token');
    await pass(200);
    assert.equal(page.states.length, 1, 'nothing has changed');
    term = 4;
    await until(() => page.states.at(-1)!.nodes[0]!.term === 4, 'the change');
  });

  it('asks a node one question at a time, and none when it is closed', async (t) => {
    const site = await TestSite.open(([name]) => (name === 'STATUS' ? null : '+OK\r\n'));
    t.after(() => site.close());
    const asked = () => site.node.received.filter(([name]) => name === 'STATUS').length;
    // The first question decides whether the visitor may see the state.
    const opening = openPage(site, t);
    await until(() => asked() === 1, 'the question');
    site.node.say(bulk(JSON.stringify(STATUS)));
    const page = await opening;
    await until(() => asked() === 2, 'the next question');
    await pass(150);
    assert.equal(asked(), 2);
    page.close();
    site.node.say(bulk(JSON.stringify(STATUS)));
    await pass(150);
    assert.equal(asked(), 2);
  });

  it('shows a node that does not answer', async (t) => {
    const site = await TestSite.open(leads);
    t.after(() => site.close());
    const page = await openPage(site, t);
    await until(() => page.states.length === 1, 'the first state');
    await site.node.close();
    await until(() => page.states.at(-1)!.nodes[0]!.condition === 'unreachable', 'the loss');
    assert.match(page.states.at(-1)!.nodes[0]!.trouble!, /refused|lost/);
  });

  it('gives a distant node the time that it needs, and waits for none', {
    skip: slow,
  }, async (t) => {
    const answer: Answer = ([name]) =>
      name === 'STATUS' ? bulk(JSON.stringify(status)) : '+OK\r\n';
    const [far, silent] = [await FakeServer.listen(answer), await FakeServer.listen(() => null)];
    const proxy = await DelayProxy.listen(Number(far.address.split(':')[1]), ROUND_TRIP_MS);
    const site = await TestSite.open(answer);
    t.after(() => Promise.all([site.close(), far.close(), silent.close(), proxy.close()]));
    const members = [
      { name: 'n1', address: site.node.address },
      { name: 'n2', address: `127.0.0.1:${proxy.port}` },
      { name: 'n3', address: silent.address },
    ];
    const status = { ...STATUS, members };
    const { states } = await openPage(site, t);
    const seen = (i: number) => states.flatMap(({ nodes }) => nodes[i] ?? []);
    await until(() => seen(1).some(({ role }) => role !== null), 'the distant node');
    assert.ok(seen(1).every(({ condition }) => condition === 'runs'));
    assert.equal(seen(1)[0]!.role, null, 'the page has not waited for it');
    await until(() => seen(2).at(-1)?.condition === 'unreachable', 'the silent node');
  });

  it('gets only the newest state if it reads slowly', () => {
    const written: string[] = [];
    const response = Object.assign(new EventEmitter(), {
      writeHead: () => {},
      flushHeaders: () => {},
      write: (text: string) => written.push(text) !== 1,
    });
    const page = new LivePage(response as unknown as ServerResponse);
    for (const state of ['1', '2', '3']) page.send(state);
    assert.deepEqual(written, ['data: 1\n\n']);
    response.emit('drain');
    page.send('4');
    assert.deepEqual(written, ['data: 1\n\n', 'data: 3\n\n', 'data: 4\n\n']);
    response.emit('close');
  });
});
