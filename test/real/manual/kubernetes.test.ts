import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { page } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { untilWhile } from '../../until.ts';
import { Operator } from '../operator.ts';
import type { Program } from '../program.ts';

const MANIFEST = fileURLToPath(new URL('../../../../examples/kubernetes.yml', import.meta.url));

/** The arguments of the container. @param isFirstStart false: as the comment in the file says */
function argumentsOf(manifest: string, isFirstStart: boolean): readonly string[] {
  const found = [...manifest.matchAll(/^ +(# )?- (--\S+)$/gm)];
  const joining = /^--(join|address|replace)=/;
  return found.flatMap(([, comment, flag = '']) => {
    assert.equal(comment !== undefined, joining.test(flag), flag);
    const isWanted = isFirstStart ? comment === undefined : !flag.startsWith('--cluster=');
    return isWanted ? flag : [];
  });
}

/** The status of a probe, which doesn't check the certificate, as that of Kubernetes. */
function probe(port: number, path: string): Promise<number> {
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, path, rejectUnauthorized: false };
    const asked = request(options, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    asked.on('error', () => resolve(0)).end();
  });
}

describe('the example for Kubernetes', () => {
  it('never lets an update stop a pod that the majority needs', () => {
    const manifest = readFileSync(MANIFEST, 'utf8');
    assert.match(manifest, /^ {2}updateStrategy: \{ type: OnDelete \}$/m);
    assert.match(manifest, /readinessProbe:\s+httpGet: \{ path: \/health\/voter,/);
  });

  it('has a writable /tmp, and a certificate for the usual names of its Services', async (t) => {
    assert.match(
      readFileSync(MANIFEST, 'utf8'),
      /name: tmp, mountPath: \/tmp }[\s\S]*name: tmp\s+emptyDir/,
    );
    const operator = await Operator.create();
    t.after(() => operator.close());
    const [script] = /pods=dkvs-0[\s\S]*?dkvs certificates .*/.exec(
      page('docs/operating/kubernetes.md').text,
    )!;
    await operator.run(script!);
    const certificate = new X509Certificate(
      readFileSync(join(operator.directory, 'secrets/node.pem')),
    );
    for (const name of ['dkvs-clients', 'dkvs-0.dkvs']) {
      for (const rest of ['', '.default', '.default.svc', '.default.svc.cluster.local'])
        assert.ok(certificate.checkHost(name + rest), name + rest);
    }
  });

  it('starts three nodes together, serves the tools and the archiver, and replaces a node whose volume is lost', {
    skip: missingTool('openssl'),
  }, async () => {
    const operator = await Operator.create();
    const manifest = readFileSync(MANIFEST, 'utf8');
    const httpPort = (pod: number) => Number(operator.address(10 + pod).split(':')[1]);
    const start = (pod: number, isFirstStart: boolean) => {
      const flags = argumentsOf(manifest, isFirstStart).map((flag) =>
        flag
          .replace('.$(POD_NAMESPACE).svc', '')
          .replace('$(POD_NAME)', `dkvs-${pod}`)
          .replace(/dkvs-(\d)\.dkvs:7001/g, (_, other) => operator.address(Number(other)))
          .replace('0.0.0.0:7001', operator.address(pod))
          .replace('0.0.0.0:7100', `127.0.0.1:${httpPort(pod)}`)
          .replace('/data/', `data-${pod}/`)
          .replace('/secrets/', 'secrets/'),
      );
      return operator.type(`dkvs serve ${flags.join(' ')}`);
    };
    const [, readiness] = /readinessProbe:\s+httpGet: \{ path: (\S+),/.exec(manifest)!;
    const isReady = (job: Program, pod: number) =>
      untilWhile(
        job.closed,
        async () => (await probe(httpPort(pod), readiness!)) === 200 || null,
        () => `dkvs-${pod} to be ready:\n${job.output}`,
      );
    try {
      await operator.run('dkvs certificates secrets --hosts 127.0.0.1');
      const jobs = [0, 1, 2].map((pod) => start(pod, true));
      await Promise.all(jobs.map(isReady));
      assert.equal(await probe(httpPort(0), '/health/live'), 200);
      const client =
        `--connect ${operator.address(0)},${operator.address(2)} --tls-ca secrets/ca.pem ` +
        '--user admin --password-file secrets/admin-password --timeout 30s';
      assert.equal(await operator.run(`dkvs set greeting hello ${client}`), 'OK\n');

      const variablesOf = (pod: string) =>
        [
          ...page(`examples/kubernetes-${pod}.yml`).text.matchAll(
            /name: (DKVS_\w+), value: "(.*)"/g,
          ),
        ]
          .map(([, name, value]) => `${name}=${value}`)
          .join(' ')
          .replace(/dkvs-(\d)\.dkvs:7001/g, (_, pod) => operator.address(Number(pod)))
          .replaceAll('/secrets/', 'secrets/');
      // The image sets DKVS_DATA in every container.
      const inTools = (command: string) =>
        operator.run(`export DKVS_DATA=data ${variablesOf('tools')}; ${command}`);
      assert.match(await inTools('dkvs history greeting'), /admin {2}set {2}"greeting"/);
      await inTools('dkvs backup - > monday.backup');
      assert.equal(await operator.type('dkvs snapshot verify monday.backup').ended(), 0);

      const guide = page('docs/operating/kubernetes.md').text;
      await operator.run(/^\(umask .*/m.exec(guide)![0]);
      assert.equal(await inTools(/dkvs <<END.*?^END/ms.exec(guide)![0]), 'OK\nOK\n');
      const [, words] = /command: \[(.*)\]/.exec(page('examples/kubernetes-archive.yml').text)!;
      const follow = words!.replaceAll(',', '').replace('/data/', '');
      await operator
        .type(`export DKVS_DATA=data ${variablesOf('archive')}; ${follow}`)
        .prints(/is up to date/);

      jobs[1]!.process.kill('SIGKILL');
      await jobs[1]!.ended();
      rmSync(`${operator.directory}/data-1`, { recursive: true });
      const again = start(1, false);
      await again.prints(/^ready dkvs-1 /m);
      await isReady(again, 1);
      // Kubernetes may stop the next pod now.
      const list = await operator.run(`dkvs member list ${client}`);
      assert.match(list, /dkvs-1 .*voter/);
    } finally {
      await operator.close();
    }
  });
});
