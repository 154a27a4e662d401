import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { httpLimits } from '../../../src/server/http/limits.ts';
import type { LocalCluster } from '../../../src/server/http/site.ts';
import { leads, TestSite } from './visitor.ts';

const TOKEN = 'secret-token';

describe('the HTTP server of a node', () => {
  let site: TestSite;
  before(async () => {
    site = await TestSite.open(leads);
  });
  after(() => site.close());

  it('sends the page, and says that it has not changed', async () => {
    const page = await site.ask('/');
    assert.equal(page.status, 200);
    assert.match(page.text, /<title>DKVS/);
    const again = await site.ask('/', { headers: { 'If-None-Match': page.headers.etag } });
    assert.deepEqual([again.status, again.text], [304, '']);
  });

  it('protects every reply, errors included', async () => {
    for (const path of ['/', '/health/live', '/metrics', '/nothing']) {
      const { headers } = await site.ask(path);
      assert.match(
        String(headers['content-security-policy']),
        /^default-src 'none'; script-src 'self'/,
      );
      assert.equal(headers['x-content-type-options'], 'nosniff');
      assert.equal(headers['referrer-policy'], 'no-referrer');
      assert.ok(headers['cache-control']);
      assert.equal(headers['x-powered-by'], undefined);
    }
  });

  it('has the playground, which may run workers, but ask nobody', async () => {
    const { headers, status, text: html } = await site.ask('/playground/');
    assert.equal(status, 200);
    const policy = String(headers['content-security-policy']);
    assert.match(policy, /^default-src 'none'; script-src 'self'; worker-src 'self'/);
    assert.doesNotMatch(policy, /connect-src/);
    for (const [, name] of html.matchAll(/(?:src|href)="([^"]+)"/g)) {
      const file = await site.ask(`/playground/${name}`);
      assert.equal(file.status, 200, name);
      assert.equal(file.headers['content-security-policy'], policy);
    }
    for (const name of ['nothing.js', '..%2fbundles%2fdkvs.cjs', 'main']) {
      assert.equal((await site.ask(`/playground/${name}`)).status, 404, name);
    }
  });

  it('answers unknown paths with 404, and other methods with 405', async () => {
    for (const path of ['/nothing', '/..%2fpackage.json', '/src/page/index.html', '/command']) {
      assert.equal((await site.ask(path)).status, 404, path);
    }
    const { status, headers } = await site.ask('/metrics', { method: 'DELETE' });
    assert.deepEqual([status, headers.allow], [405, 'GET, HEAD, OPTIONS']);
  });

  it('answers HEAD like GET, without the body', async () => {
    const [get, head] = await Promise.all([site.ask('/'), site.ask('/', { method: 'HEAD' })]);
    assert.deepEqual([head.status, head.text], [200, '']);
    assert.equal(head.headers['content-length'], get.headers['content-length']);
  });

  it('refuses a host name that another site could have', async () => {
    const statusFor = async (host: string) => {
      return (await site.ask('/metrics', { headers: { Host: host } })).status;
    };
    for (const host of ['localhost:80', '10.1.2.3', '[::1]:7100', 'DB1.example.org:7100']) {
      assert.equal(await statusFor(host), 200, host);
    }
    for (const host of ['example.org', 'localhost.example.org', 'db1.example.org.evil.test:7100']) {
      assert.equal(await statusFor(host), 421, host);
    }
  });

  it('answers health checks of whoever asks', async () => {
    const statusLine = async (head: string) => {
      const socket = connect(site.server.address.port, '127.0.0.1');
      socket.end(`${head}\r\nConnection: close\r\n\r\n`);
      return (await text(socket)).split('\r\n')[0];
    };
    // HAProxy: `option httpchk`, and the same with a path.
    assert.equal(await statusLine('OPTIONS / HTTP/1.0'), 'HTTP/1.1 204 No Content');
    assert.equal(await statusLine('GET /health/live HTTP/1.0'), 'HTTP/1.1 200 OK');
    assert.equal(await statusLine('GET /health/live HTTP/1.1'), 'HTTP/1.1 200 OK');
    assert.equal(
      await statusLine('HEAD /health/live?a=b HTTP/1.1\r\nHost: dkvs'),
      'HTTP/1.1 200 OK',
    );
    const whole =
      'GET http://dkvs.default.svc:7100/health/live HTTP/1.1\r\nHost: dkvs.default.svc:7100';
    assert.equal(await statusLine(whole), 'HTTP/1.1 200 OK');
    for (const path of ['/', '/metrics', '/live', '/nothing']) {
      assert.match((await statusLine(`GET ${path} HTTP/1.1`))!, / 421 /, path);
      assert.match((await statusLine(`GET ${path} HTTP/1.1\r\nHost: dkvs`))!, / 421 /, path);
    }
  });

  it('says why the node is not ready', async () => {
    for (const path of ['/health/ready', '/health/voter']) {
      const { status, text } = await site.ask(path);
      assert.deepEqual([status, text], [503, 'n1 is starting.\n']);
    }
  });

  it('never acts on nodes', async () => {
    const headers = { Origin: site.origin, 'DKVS-Token': TOKEN };
    assert.equal((await site.ask('/nodes/n1/kill', { method: 'POST', headers })).status, 404);
  });
});

describe('the login of a visitor', () => {
  const basic = (text: string) => ({
    Authorization: `Basic ${Buffer.from(text).toString('base64')}`,
  });
  let isLoggedIn = false;
  let site: TestSite;
  before(async () => {
    site = await TestSite.open((args) => {
      if (args[0] === 'AUTH') {
        isLoggedIn = args[1] === 'ann' && args[2] === 'pass:word';
        return isLoggedIn ? '+OK\r\n' : '-WRONGPASS invalid username-password pair\r\n';
      }
      return isLoggedIn ? leads(args) : '-NOAUTH Authentication required.\r\n';
    });
  });
  after(() => site.close());

  it('is needed for everything that the nodes say', async () => {
    for (const path of ['/', '/live', '/metrics']) {
      const { status, headers } = await site.ask(path);
      assert.equal(status, 401, path);
      assert.match(String(headers['www-authenticate']), /^Basic /);
    }
  });

  it('is not needed for health checks', async () => {
    assert.equal((await site.ask('/health/live')).status, 200);
  });

  it('is checked by the nodes', async () => {
    assert.equal((await site.ask('/metrics', { headers: basic('ann:wrong') })).status, 401);
    assert.equal((await site.ask('/metrics', { headers: basic('ann:pass:word') })).status, 200);
    assert.equal((await site.ask('/', { headers: basic('ann:pass:word') })).status, 200);
    assert.equal((await site.ask('/', { headers: { Authorization: 'Bearer x' } })).status, 401);
  });
});

describe('a wrong login', () => {
  it('is refused, too, if a node needs more time for a password than for a question', async (t) => {
    const noAuth = '-NOAUTH Authentication required.\r\n';
    let isChecking = false;
    const site = await TestSite.open((args) => {
      if (args[0] !== 'AUTH') return isChecking ? null : noAuth;
      isChecking = true;
      setTimeout(() => {
        isChecking = false;
        // The client sends its first command without waiting for the reply to AUTH.
        site.node.say(`-WRONGPASS invalid username-password pair\r\n${noAuth}`);
      }, httpLimits.askMs + 200);
      return null;
    });
    t.after(() => site.close());
    const headers = { Authorization: `Basic ${Buffer.from('ann:wrong').toString('base64')}` };
    assert.equal((await site.ask('/', { headers })).status, 401);
  });
});

describe('a proxy with a login of its own', () => {
  it('may pass its login on to a cluster without users', async (t) => {
    const site = await TestSite.open((args) => {
      return args[0] === 'AUTH' ? '-WRONGPASS invalid username-password pair\r\n' : leads(args);
    });
    t.after(() => site.close());
    const headers = { Authorization: `Basic ${Buffer.from('proxy:secret').toString('base64')}` };
    for (const path of ['/', '/metrics']) {
      assert.equal((await site.ask(path, { headers })).status, 200, path);
    }
  });
});

describe('the HTTP server of a local cluster', () => {
  const done: string[] = [];
  const reply = { outcome: 'ok', words: [], strings: [], isWrite: false } as const;
  const local: LocalCluster = {
    token: TOKEN,
    conditionOf: () => null,
    gateway: {
      // No test passes the guard of these routes, so nothing connects to this address.
      address: { host: '127.0.0.1', port: 0 },
      state: () => ({ url: 'redis://127.0.0.1:0', leader: null, isForwarded: false }),
    },
    act: async (name, action) => {
      if (action === 'start') throw new Error('n1 runs already.');
      done.push(`${action} ${name}`);
    },
    command: async (_, line) => ({ ...reply, text: `ran ${line}` }),
  };
  let site: TestSite;
  before(async () => {
    site = await TestSite.open(leads, local);
  });
  after(() => site.close());

  const post = (path: string, headers: Record<string, string>, body = '') =>
    site.ask(path, { method: 'POST', headers, body });

  it('acts for its own page with the token', async () => {
    const headers = { Origin: site.origin, 'DKVS-Token': TOKEN };
    assert.equal((await post('/nodes/n1/cut-off', headers)).status, 204);
    assert.deepEqual(done.splice(0), ['cut-off n1']);
    assert.deepEqual(JSON.parse((await post('/command', headers, 'GET a')).text), {
      ...reply,
      text: 'ran GET a',
    });
    const refused = await post('/nodes/n1/start', headers);
    assert.deepEqual([refused.status, refused.text], [409, 'n1 runs already.\n']);
    assert.equal((await post('/nodes/n9/kill', headers)).status, 404);
    assert.equal((await post('/nodes/n1/toString', headers)).status, 404);
    assert.equal((await post('/command', headers, 'x'.repeat(70_000))).status, 413);
  });

  it('refuses everyone else', async () => {
    const wrong = [
      {},
      { Origin: site.origin },
      { Origin: site.origin, 'DKVS-Token': 'guess' },
      { 'DKVS-Token': TOKEN },
      { Origin: 'http://example.org', 'DKVS-Token': TOKEN },
      { Origin: site.origin.replace('http:', 'https:'), 'DKVS-Token': TOKEN },
    ];
    for (const headers of wrong) {
      assert.equal((await post('/nodes/n1/kill', headers as Record<string, string>)).status, 403);
      for (const path of ['/command', '/gateway/command', '/gateway/subscribe'])
        assert.equal((await post(path, headers as Record<string, string>, 'GET a')).status, 403);
    }
    assert.deepEqual(done, []);
  });
});
