import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, linkSync, readFileSync, statSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { UnixNetwork } from '../../../src/nodejs/network/unix-network.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { GatewayRig, typeAt } from './gateway-rig.ts';

describe('the Unix socket of dkvs gateway', { skip: slow }, () => {
  it('has its mode, survives a second start, and is removed by a stop', async (t) => {
    const rig = await GatewayRig.create(t);
    const path = join(rig.folder, 's');
    await rig.alone();
    const first = await rig.ready(rig.gateway(`--listen=${path}`, '--socket-mode=620'));
    assert.equal(statSync(path).mode & 0o777, 0o620);
    const second = rig.gateway(`--listen=${path}`, '--http=off');
    assert.equal(await second.exitCode, 1);
    assert.match(second.log, /the socket is in use/);
    assert.equal(await typeAt(connect(path), 'INCR n'), ':1');
    assert.equal(await first.stop(), 0);
    assert.ok(!existsSync(path));
  });

  it('replaces a socket at which no process listens', async (t) => {
    const rig = await GatewayRig.create(t);
    const [path, stale] = [join(rig.folder, 's'), join(rig.folder, 't')];
    await rig.alone();
    const first = await rig.gateway(`--listen=${path}`).listens();
    linkSync(path, stale);
    await first.stop();
    await assert.rejects(once(connect(stale), 'connect'), { code: 'ECONNREFUSED' });
    await rig.ready(rig.gateway(`--listen=${stale}`));
    assert.equal(await typeAt(connect(stale), 'INCR n'), ':1');
  });

  it("explains a path that can't be used, and deletes no other file", async (t) => {
    const rig = await GatewayRig.create(t);
    const file = rig.file('kept');
    for (const [path, message] of [
      [file, /is not a socket/],
      [join(rig.folder, 'no', 's'), /directory is missing/],
      [join(rig.folder, 's'.repeat(110)), /longer than 103 bytes/],
    ] as const) {
      const gateway = rig.gateway(`--listen=${path}`);
      assert.equal(await gateway.exitCode, 1);
      assert.match(gateway.log, message);
    }
    assert.equal(readFileSync(file, 'utf8'), 'kept');
  });

  it('can destroy a connection, although it has no reset', async (t) => {
    const path = join((await GatewayRig.create(t)).folder, 's');
    const network = new UnixNetwork(assert.ifError);
    const listener = await network.listenAt({ path, mode: 0o600 }, (stream) => {
      stream.destroy();
      return new Recorder();
    });
    t.after(() => listener.close());
    assert.equal(await text(connect(path)), '');
  });
});
