import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { slow } from '../amount.ts';
import { GatewayRig } from './gateway/gateway-rig.ts';

for (const command of ['serve', 'gateway'] as const) {
  test(`a reload of dkvs ${command} logs the settings that need a restart`, {
    skip: slow,
  }, async (t) => {
    const rig = await GatewayRig.create(t);
    const file = join(rig.folder, 'settings.json');
    const first = { 'max-clients': 100, 'log-level': 'info' };
    writeFileSync(file, JSON.stringify(first));
    const flags = [`--config=${file}`, '--log-level=info'];
    const { io } = await (command === 'serve'
      ? rig.alone(...flags)
      : rig.gateway(...flags).listens());
    const reloadWith = async (settings: object) => {
      const { length } = io.stderr.text;
      writeFileSync(file, JSON.stringify(settings));
      process.emit('SIGHUP');
      await setImmediate();
      return io.stderr.text.slice(length);
    };
    assert.equal(await reloadWith(first), '');
    assert.equal(
      await reloadWith({ ...first, 'log-level': 'debug' }),
      '',
      'the flag takes precedence',
    );
    const changed = await reloadWith({ http: 'hunter2:1' });
    assert.match(changed, /need a restart: (http, max-clients|max-clients, http)"/);
    assert.doesNotMatch(changed, /hunter2/);
    assert.match(await reloadWith({ 'max-client': 5 }), /next start will fail: unknown setting/);
    assert.equal(await reloadWith(first), '');
  });
}
