import assert from 'node:assert/strict';
import { get } from 'node:http';
import { after, before, describe, it } from 'node:test';
import { TOKEN_HEADER } from '../../../src/page/delivery.ts';
import type { LiveCluster, LiveNode } from '../../../src/page/live-cluster.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

describe('the live page of a local cluster', () => {
  let operator: Operator;
  let origin: string;
  let headers: Record<string, string>;
  let latest: LiveCluster | null = null;
  let closePage = () => {};

  before(async () => {
    operator = await Operator.create();
    const port = Number(operator.address(0).split(':')[1]);
    const cluster = operator.type(`dkvs cluster --port ${port} --http=${port + 5}`);
    await cluster.prints(/Ctrl-C stops/);
    const [, base, token] = /(http:\/\/127\.0\.0\.1:\d+)\/#(\S+)/.exec(cluster.output)!;
    origin = base!;
    headers = { Origin: origin, [TOKEN_HEADER]: token! };
    const page = get(`${origin}/live`, { headers }, (response) => {
      let rest = '';
      response.setEncoding('utf8').on('data', (text: string) => {
        const events = (rest + text).split('\n\n');
        rest = events.pop()!;
        const data = events.findLast((event) => event.startsWith('data: '));
        if (data !== undefined) latest = JSON.parse(data.slice('data: '.length));
      });
    });
    closePage = () => page.destroy();
    await until(
      () => latest,
      () => 'the first event of the page',
    );
  });
  after(async () => {
    closePage();
    await operator?.close();
  });

  async function post(path: string, body = ''): Promise<string> {
    const response = await fetchWhole(`${origin}/${path}`, { method: 'POST', headers, body });
    const text = response.text;
    assert.ok(response.ok, `${path}: ${text}`);
    return text;
  }

  const command = async (line: string) => JSON.parse(await post('command', line)).text;
  const node = (name: string) => latest?.nodes.find((one) => one.name === name);
  const shows = (
    what: string,
    test: (nodes: readonly LiveNode[]) => LiveNode | boolean | undefined,
  ) =>
    until(
      () => test(latest?.nodes ?? []) || null,
      () => `${what}, not ${JSON.stringify(latest, null, 1)}`,
    );
  /** A leader whom another node follows. */
  const leader = async (except = ''): Promise<string> => {
    const found = await shows(`a leader besides ${except}`, (nodes) =>
      nodes.find(({ name, role }) => {
        return (
          role === 'leader' &&
          name !== except &&
          nodes.some((one) => one !== node(name) && one.leader === name)
        );
      }),
    );
    return (found as LiveNode).name;
  };

  it('shows a failover that a visitor plays, and keeps the data', async () => {
    assert.equal(await command('SET greeting hello'), 'OK');
    assert.equal(latest!.canAct, true);
    const first = await leader();
    await post(`nodes/${first}/kill`);
    await shows('a stopped node', () => node(first)?.condition === 'stopped');
    assert.equal(node(first)?.wasKilled, true);
    const next = await leader(first);
    await shows('the gateway at the new leader', () => latest?.gateway?.leader === next);
    assert.match(await post('gateway/command', 'SELECT 1'), /takes only the commands/);
    assert.deepEqual(JSON.parse(await post('gateway/command', 'GET greeting')).strings, ['hello']);
    assert.equal(await command('GET greeting'), '"hello"');
    await post(`nodes/${first}/start`);
    await shows('all nodes', (nodes) =>
      nodes.every(({ condition, leader: known }) => condition === 'runs' && known !== null),
    );
  });

  it('cuts a leader off, and the others elect another one', async () => {
    const first = await leader();
    await post(`nodes/${first}/cut-off`);
    await shows('a node that is cut off', () => node(first)?.condition === 'cut-off');
    await leader(first);
    assert.equal(node(first)?.condition, 'cut-off');
    await post(`nodes/${first}/connect`);
    await shows(
      'a member',
      () => node(first)?.condition === 'runs' && node(first)?.leader !== null,
    );
  });

  it('suspends a node and continues it', async () => {
    const name = await leader();
    await post(`nodes/${name}/freeze`);
    await shows('a frozen node', () => node(name)?.condition === 'frozen');
    await leader(name);
    await post(`nodes/${name}/continue`);
    await shows('a follower', () => node(name)?.role === 'follower');
  });

  it("doesn't report a clean stop as a kill", async () => {
    await operator.run('dkvs cluster stop n3');
    await shows('a stopped node', () => node('n3')?.condition === 'stopped');
    assert.equal(node('n3')?.wasKilled, undefined);
  });

  it("uses the visitor's login at the gateway", async () => {
    assert.equal(await command('ACL SETUSER reader on >secret ~* +@read'), 'OK');
    headers = { ...headers, Authorization: `Basic ${btoa('reader:secret')}` };
    assert.equal(JSON.parse(await post('gateway/command', 'GET greeting')).outcome, 'ok');
    assert.match(await post('gateway/command', 'SET greeting again'), /"error".*NOPERM/);
    assert.match(await post('gateway/subscribe', 'news'), /"error".*NOPERM/);
  });
});
