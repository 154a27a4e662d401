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
      return (
        /.*"(restart-needed|settings-unusable)".*/.exec(io.stderr.text.slice(length))?.[0] ?? ''
      );
    };
    assert.equal(await reloadWith(first), '');
    assert.equal(
      await reloadWith({ ...first, 'log-level': 'debug' }),
      '',
      'the flag takes precedence',
    );
    const [name, value] = command === 'serve' ? ['tls-ca', 'hunter2'] : ['stop-timeout', '4321ms'];
    const changed = await reloadWith({ [name]: value });
    assert.match(changed, RegExp(`need a restart: (${name}, max-clients|max-clients, ${name})"`));
    assert.ok(!changed.includes(value), changed);
    assert.match(await reloadWith({ 'max-client': 5 }), /next start will fail: unknown setting/);
    assert.equal(await reloadWith(first), '');
  });
}
