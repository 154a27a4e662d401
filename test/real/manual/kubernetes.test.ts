import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { fetchWhole } from '../../fetch-whole.ts';
import { page } from '../../structure/documents.ts';
import { missingTool } from '../../tools.ts';
import { untilWhile } from '../../until.ts';
import { Operator } from '../operator.ts';
import { Program } from '../program.ts';
import { STEADY_MS } from '../timing.ts';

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

/** Starts both containers of kubernetes-app.yml, in their order. @returns the program, once it counts */
async function startApp(operator: Operator): Promise<Program> {
  const manifest = page('examples/kubernetes-app.yml').text;
  const [listen, http] = [operator.address(20), operator.address(21)];
  const flags = argumentsOf(manifest, true)
    .join(' ')
    .replace(/dkvs-(\d)\.dkvs\.default\.svc:7001/g, (_, pod) => operator.address(Number(pod)))
    .replace('/secrets/', 'secrets/')
    .replace('127.0.0.1:6379', listen)
    .replace('0.0.0.0:7101', http);
  // The image sets both variables.
  await operator.serve(`export DKVS_DATA=data DKVS_HTTP=7100; dkvs gateway ${flags}`);
  for (const [, path] of manifest.matchAll(/httpGet: \{ path: (\S+), port: 7101 /g)) {
    const options = { headers: { connection: 'close' } };
    assert.ok((await fetchWhole(`http://${http}${path}`, options)).ok);
  }
  const [writeUrl] = /^\(umask .*app-url\)$/m.exec(page('docs/operating/kubernetes.md').text)!;
  await operator.run(writeUrl.replace('127.0.0.1:6379', listen));
  const url = readFileSync(join(operator.directory, 'secrets/app-url'), 'utf8');
  const [, script] = /command: \[sh, -c, '(.*)'\]/.exec(manifest)!;
  const program = operator.type(`export REDIS_URL='${url}'; ${script}`);
  await program.prints(/^1\n/);
  return program;
}

describe('the example for Kubernetes', () => {
  it('never lets an update stop a pod that the majority needs', () => {
    const manifest = readFileSync(MANIFEST, 'utf8');
    assert.match(manifest, /^ {2}updateStrategy: \{ type: OnDelete \}$/m);
    assert.match(manifest, /readinessProbe:\s+httpGet: \{ path: \/health\/voter,/);
  });

  for (const [shell, ...flags] of [['sh'], ['zsh', '--no-rcs', '--interactive']] as const) {
    it(`has an update loop that ${shell} runs one pod at a time`, {
      skip: missingTool(shell),
    }, async () => {
      const { lines } = page('docs/operating/kubernetes.md').blocks.find(({ lines }) =>
        lines.some((line) => line.includes('until kubectl')),
      )!;
      const program = new Program([shell, ...flags, '-s'], { detached: true });
      const kubectl = `kubectl() { printf '<%s>' "$@"; echo; }`;
      program.process.stdin!.end([kubectl, ...lines, ''].join('\n'));
      await program.ended();
      const pods = [2, 1, 0].map((pod) => `<pod/dkvs-${pod}>`);
      const wait = `<wait><--for=condition=Ready>${pods.join('')}`;
      assert.deepEqual(
        program.stdout.match(/<(wait|delete)>.*/g),
        pods.flatMap((pod) => [wait, `<delete>${pod}`]),
      );
    });
  }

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

  it('starts three nodes together, serves the tools, the archiver and a program with its sidecar, and replaces a node whose volume is lost', {
    skip: missingTool('openssl', 'redis-cli'),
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
      return operator.type(`dkvs serve ${flags.join(' ')} --election-timeout ${STEADY_MS}`);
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

      const program = await startApp(operator);
      await inTools('dkvs transfer dkvs-1');
      assert.match(await inTools('dkvs status'), /dkvs-1 .*leader/);
      jobs[1]!.process.kill('SIGKILL');
      await jobs[1]!.ended();
      const count = program.stdout.split('\n').length + 2;
      await program.prints(new RegExp(`^${count}\n`, 'm'));
      const counted = Array.from({ length: count }, (_, index) => String(index + 1));
      assert.deepEqual(program.output.split('\n').slice(0, count), counted);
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
