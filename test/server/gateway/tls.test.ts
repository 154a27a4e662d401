import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import { slow } from '../../amount.ts';
import { page } from '../../structure/documents.ts';
import { ask, GatewayRig, HTTP, LISTEN, typeAt } from './gateway-rig.ts';

const dialSecurely = (rig: GatewayRig, options: ConnectionOptions) =>
  connect(rig.port(LISTEN), '127.0.0.1', options).on('error', () => {});

describe('TLS of dkvs gateway', { skip: slow }, () => {
  it("works with the manual's command", async (t) => {
    const rig = await GatewayRig.create(t);
    const { authority, nodeFlags } = rig.certificates('tls');
    await rig.alone(...nodeFlags);
    const { blocks } = page('docs/from-redis/gateway.md');
    const words = blocks
      .find(({ language }) => language === 'sh')!
      .lines.join(' ')
      .replace(/db(\d):7001/g, (_, number) => rig.address(Number(number)))
      .replace('127.0.0.1:6379', rig.address(LISTEN))
      .split(' ');
    const flags = words.slice(2).map((word) => (word === 'ca.pem' ? authority.cert : word));
    await rig.ready(rig.run([...flags, `--http=${rig.port(HTTP)}`]));
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
  });

  it("shows its certificate to the nodes, while programs don't use TLS", async (t) => {
    const rig = await GatewayRig.create(t);
    const { authority, client, nodeFlags } = rig.certificates('tls');
    await rig.alone(...nodeFlags, '--tls-client-auth');
    const own = [`--tls-cert=${client.cert}`, `--tls-key=${client.key}`];
    await rig.ready(rig.gateway(`--tls-ca=${authority.cert}`, ...own));
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
  });

  it('refuses a node of an unknown authority, until its file has that authority', async (t) => {
    const rig = await GatewayRig.create(t);
    const [old, renewed] = [rig.certificates('old'), rig.certificates('new')];
    await rig.alone(...renewed.nodeFlags);
    const gateway = await rig.gateway(`--tls-ca=${old.authority.cert}`).logs(/unknown-authority/);
    assert.match(await rig.get('/health/ready'), /^503 /);
    copyFileSync(renewed.authority.cert, old.authority.cert);
    process.emit('SIGHUP');
    await rig.ready(gateway);
    assert.equal(await typeAt(rig.dial(), 'INCR n'), ':1');
  });

  for (const problem of ['wrong-host', 'not-tls']) {
    it(`refuses a node with the problem ${problem}`, async (t) => {
      const rig = await GatewayRig.create(t);
      const { authority, nodeFlags } = rig.certificates('tls', 'elsewhere');
      await rig.alone(...(problem === 'not-tls' ? [] : nodeFlags));
      await rig.gateway(`--tls-ca=${authority.cert}`).logs(new RegExp(problem));
      assert.match(await rig.get('/health/ready'), /^503 /);
    });
  }

  it('checks the certificates of programs, and renews its own without closing them', async (t) => {
    const rig = await GatewayRig.create(t);
    const { authority, ca, identity, node } = rig.certificates('tls');
    await rig.alone();
    const own = [`--listen-cert=${node.cert}`, `--listen-key=${node.key}`];
    const gateway = await rig.ready(rig.gateway(...own, `--listen-ca=${authority.cert}`));
    assert.match(await typeAt(rig.dial(), 'INCR n'), /^-ERR .*TLS/);
    assert.match(await typeAt(dialSecurely(rig, { ca }), 'INCR n'), /^-ERR .*certificate/);
    const first = dialSecurely(rig, { ca, ...identity });
    assert.equal(await ask(first, 'INCR n'), ':1');
    rig.certificates('tls');
    process.emit('SIGHUP');
    await gateway.logs(/Loaded new TLS certificates/);
    const second = dialSecurely(rig, { ca, ...identity });
    await once(second, 'secureConnect');
    const [before, after] = [first, second].map((one) => one.getPeerCertificate().fingerprint256);
    assert.notEqual(after, before);
    assert.deepEqual([await typeAt(first, 'INCR n'), await typeAt(second, 'INCR n')], [':2', ':3']);
  });

  it("doesn't start with a key of a different certificate", async (t) => {
    const rig = await GatewayRig.create(t);
    const { client, node } = rig.certificates('tls');
    const gateway = rig.gateway(`--listen-cert=${node.cert}`, `--listen-key=${client.key}`);
    assert.equal(await gateway.exitCode, 2);
    assert.match(gateway.log, /key doesn't belong to the certificate/);
  });
});
