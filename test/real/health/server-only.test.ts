import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';

test('dkvs status blames a certificate for servers only, and a new one needs no restart', {
  skip: missingTool('openssl'),
}, async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  await operator.run('dkvs certificates .');
  await operator.run(`openssl req -x509 -key node-key.pem -subj /CN=node -CA ca.pem -CAkey ca-key.pem \
    -addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth -out used.pem`);
  const flags = `--cluster n1=${operator.address(1)},n2=${operator.address(2)} \
    --tls-ca ca.pem --tls-cert used.pem --tls-key node-key.pem --tls-client-auth`;
  for (const name of ['n1', 'n2'])
    await operator
      .type(`dkvs serve --name ${name} --data ${name} ${flags}`)
      .prints(/permits no clientAuth/);
  let status = '';
  const bothAre = (health: string) =>
    until(
      async () => {
        status = await operator.run(`dkvs status --connect ${operator.address(1)} --timeout 5s \
          --tls-ca ca.pem --tls-cert client.pem --tls-key client-key.pem`);
        return status.split(`  ${health}\n`).length === 3;
      },
      () => `${health} in:\n${status}`,
    );
  await bothAre('certificate server only');
  assert.match(status, /Replace the certificates/);
  assert.doesNotMatch(status, /firewall/);
  await operator.run('cp node.pem used.pem');
  await bothAre('ok');
});
