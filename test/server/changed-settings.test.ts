import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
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
    const reloadWith = (settings: object) => {
      const { length } = io.stderr.text;
      writeFileSync(file, JSON.stringify(settings));
      process.emit('SIGHUP');
      return io.stderr.text.slice(length);
    };
    assert.equal(reloadWith(first), '');
    assert.equal(reloadWith({ ...first, 'log-level': 'debug' }), '', 'the flag takes precedence');
    const changed = reloadWith({ 'tls-ca': 'hunter2' });
    assert.match(changed, /need a restart: (tls-ca, max-clients|max-clients, tls-ca)"/);
    assert.doesNotMatch(changed, /hunter2/);
    assert.match(reloadWith({ 'max-client': 5 }), /next start will fail: unknown setting/);
    assert.equal(reloadWith(first), '');
  });
}
