import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { fetchWhole, unanswered } from '../../fetch-whole.ts';
import { missingTool } from '../../tools.ts';
import { untilWhile } from '../../until.ts';
import { Operator } from '../operator.ts';
import { DKVS } from '../program.ts';

const EXAMPLES = fileURLToPath(new URL('../../../../examples/', import.meta.url));

/** Runs a program that checks a file. Fails with its output if it finds an error. */
const check = (program: string, ...args: readonly string[]) =>
  execFileSync(program, args, { cwd: EXAMPLES, encoding: 'utf8' });

describe('the examples for operators', () => {
  it('have alert rules that fire when they should', { skip: missingTool('promtool') }, () => {
    check('promtool', 'check', 'config', 'prometheus.yml');
    check('promtool', 'test', 'rules', 'alerts.test.yml');
  });

  it('let Prometheus scrape a node, and a gateway that is added later', {
    skip: missingTool('prometheus'),
  }, async () => {
    const operator = await Operator.create();
    const { directory } = operator;
    const [client, http, monitor, gateway, gatewayHttp] = [0, 1, 2, 3, 4].map((i) =>
      operator.address(i),
    );
    const nodes = `--name n1 --cluster n1=${client} --data n1`;
    await operator.serve(`dkvs serve ${nodes} --http ${http}`);
    const config = readFileSync(join(EXAMPLES, 'prometheus.yml'), 'utf8')
      .replace(/remove the next three lines.(\n.*){3}/, '')
      .replace(/ +- job_name: dkvs-archive.*/s, '')
      .replace(/targets: .*/, `targets: ["${http}"]`)
      .replaceAll('15s', '200ms')
      .replace('alerts.yml', join(EXAMPLES, 'alerts.yml'));
    writeFileSync(join(directory, 'prometheus.yml'), config);
    const args = ['--config.file=prometheus.yml', `--web.listen-address=${monitor}`];
    const prometheus = spawn('prometheus', args, { cwd: directory, stdio: 'ignore' });
    const exited = new Promise((resolve) => prometheus.on('exit', resolve));
    const ask = async (path: string) => {
      const response = await fetchWhole(`http://${monitor}/api/v1/${path}`).catch(unanswered);
      if (!response?.ok) return null;
      const { data } = JSON.parse(response.text);
      return data;
    };
    try {
      const found = async () => {
        const data = await ask('query?query=dkvs_is_leader');
        return data?.result[0]?.value[1] === '1' ? data.result[0].metric : null;
      };
      const { job, node } = await untilWhile(exited, found, () => 'the leader');
      assert.deepEqual([job, node], ['dkvs', 'n1']);
      const { groups } = await ask('rules?type=alert');
      assert.ok(groups[0].rules.length > 5);

      await operator.serve(
        `dkvs gateway --connect ${client} --listen ${gateway} --http ${gatewayHttp}`,
      );
      writeFileSync(join(directory, 'dkvs-gateways.yml'), `- targets: [${gatewayHttp}]\n`);
      const ready = async () => (await ask('query?query=dkvs_gateway_ready==1'))?.result[0] ?? null;
      const { metric } = await untilWhile(exited, ready, () => 'the gateway');
      assert.equal(metric.job, 'dkvs-gateway');
    } finally {
      prometheus.kill('SIGKILL');
      await exited;
      await operator.close();
    }
  });

  it("let HAProxy start although a node's name doesn't resolve", {
    skip: missingTool('haproxy'),
  }, (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'dkvs-haproxy-'));
    t.after(() => rmSync(folder, { recursive: true }));
    // This name is too long for DNS, so it fails without a query.
    const config = readFileSync(join(EXAMPLES, 'haproxy.cfg'), 'utf8')
      .replaceAll('n3.dkvs.internal', 'n'.repeat(64))
      .replaceAll(/n\d\.dkvs\.internal/g, '127.0.0.1')
      .replaceAll(/(user|group) haproxy|check-ssl ca-file \S+/g, '');
    const file = join(folder, 'haproxy.cfg');
    writeFileSync(file, config);
    const { status, stderr } = spawnSync('haproxy', ['-c', '-f', file], { encoding: 'utf8' });
    assert.equal(status, 0, stderr);
    assert.match(stderr, /dkvs\/n3.*falling back to configured address/);
  });

  it('build an image that keeps its health check', () => {
    const file = readFileSync(join(EXAMPLES, 'Containerfile'), 'utf8');
    assert.match(file, /^# podman build --format docker /m);
  });

  it('offer jemalloc with settings that also start a node without it', async (t) => {
    const settingsIn = (name: string) =>
      /LD_PRELOAD=.*/.exec(readFileSync(join(EXAMPLES, name), 'utf8'))![0];
    assert.equal(settingsIn('dkvs.service'), settingsIn('Containerfile'));
    const operator = await Operator.create();
    t.after(() => operator.close());
    const missing = settingsIn('dkvs.service').replace('libjemalloc', 'libmissing');
    await operator.serve(
      `export ${missing}; dkvs serve --name n1 --cluster n1=${operator.address(0)} --data n1`,
    );
  });

  it('create the user of the service', { skip: missingTool('systemd-sysusers') }, () => {
    const unit = readFileSync(join(EXAMPLES, 'dkvs.service'), 'utf8');
    const [, user] = /^User=(.*)$/m.exec(unit) ?? [];
    const root = mkdtempSync(join(tmpdir(), 'dkvs-sysusers-'));
    try {
      mkdirSync(join(root, 'etc'));
      check('systemd-sysusers', `--root=${root}`, join(EXAMPLES, 'dkvs.sysusers'));
      assert.match(readFileSync(join(root, 'etc/passwd'), 'utf8'), new RegExp(`^${user}:`, 'm'));
    } finally {
      rmSync(root, { recursive: true });
    }
  });

  it('limit the wait for NTP, which has no limit otherwise', {
    skip: missingTool('systemd-analyze'),
  }, () => {
    const folder = mkdtempSync(join(tmpdir(), 'dkvs-units-'));
    try {
      const unit = join(folder, 'systemd-time-wait-sync.service');
      writeFileSync(
        unit,
        '[Service]\nType=oneshot\nExecStart=/bin/true\nTimeoutStartSec=infinity\n',
      );
      mkdirSync(`${unit}.d`);
      writeFileSync(join(`${unit}.d`, 'dkvs.conf'), readFileSync(join(EXAMPLES, 'time-wait.conf')));
      const dump = check(
        'env',
        'SYSTEMD_LOG_LEVEL=debug',
        'systemd-analyze',
        'verify',
        '--man=no',
        unit,
      );
      assert.match(dump, /TimeoutStartSec: 1min\n/);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('have units that systemd accepts', { skip: missingTool('systemd-analyze') }, async () => {
    const operator = await Operator.create();
    const files = [
      'dkvs.service',
      'dkvs-gateway.service',
      'dkvs-archive.service',
      'dkvs-backup.service',
      'dkvs-backup.timer',
      'dkvs-offsite.service',
      'dkvs-offsite.timer',
    ].map((name) => {
      const unit = readFileSync(join(EXAMPLES, name), 'utf8');
      const file = join(operator.directory, name);
      // systemd also checks that the program exists.
      writeFileSync(file, unit.replace(/^ExecStart=dkvs/m, `ExecStart=${DKVS[1]}`));
      return file;
    });
    try {
      assert.equal(check('systemd-analyze', 'verify', '--man=no', ...files), '');
    } finally {
      await operator.close();
    }
  });
});
