import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { Operator } from '../operator.ts';
import { untilSlowly } from './until-slowly.ts';

// kubectl takes its schemas from an API server. This one is on loopback, and has no nodes to run a pod.

test('Kubernetes accepts the example manifests, and refuses a misspelled field', {
  skip: missingTool('kube-apiserver', 'kubectl', 'etcd'),
}, async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const [api, store, peer] = [0, 1, 2].map((n) => operator.address(n));
  await operator.run('touch empty; echo test,test,1,system:masters > tokens; dkvs certificates .');
  operator.type(`exec etcd --listen-client-urls http://${store} --advertise-client-urls http://${store} \
    --listen-peer-urls http://${peer}`);
  const server = operator.type(`exec kube-apiserver --etcd-servers http://${store} --cert-dir . \
    --bind-address 127.0.0.1 --secure-port ${api!.split(':')[1]} --advertise-address 127.0.0.1 \
    --endpoint-reconciler-type none --token-auth-file tokens --anonymous-auth=false \
    --tls-cert-file node.pem --tls-private-key-file node-key.pem --service-account-issuer test \
    --service-account-key-file node.pem --service-account-signing-key-file node-key.pem`);
  async function kubectl(words: string) {
    const program =
      operator.type(`kubectl --kubeconfig empty --cache-dir cache --server https://${api} \
      --certificate-authority ca.pem --token test ${words}`);
    await program.ended();
    return program;
  }
  await untilSlowly(
    async () => {
      assert.ok(!server.hasEnded, server.output);
      return (
        (await kubectl('get --raw /readyz')).code === 0 &&
        (await kubectl('create serviceaccount default')).code === 0
      );
    },
    () => 'the API server',
  );
  const validate = (manifest: string) => {
    writeFileSync(join(operator.directory, 'manifest.yml'), manifest);
    return kubectl('apply --dry-run=server --validate=strict -f manifest.yml');
  };

  const names = readdirSync(join(ROOT, 'examples')).filter((name) => name.startsWith('kubernetes'));
  assert.ok(names.length >= 4);
  for (const name of names) {
    const { text } = page(`examples/${name}`);
    const { code, output } = await validate(text);
    assert.equal(code, 0, output);
    assert.match((await validate(text.replace('fsGroup', 'fsGruop'))).output, /unknown field/);
  }
});
